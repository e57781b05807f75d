/** Given the same random numbers, Picket sends the same bytes as ipmitool and decodes the responses identically. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  chassisControl,
  closeSession,
  GET_CHASSIS_STATUS,
  readPowerState,
  setSessionPrivilege,
} from '#src/fencing/drivers/ipmi/lan/commands.ts';
import { decodeResponse, encodeRequest } from '#src/fencing/drivers/ipmi/lan/message.ts';
import {
  agreedSession,
  type Offer,
  OPEN_SESSION_RESPONSE,
  openSessionRequest,
  RAKP_2,
  RAKP_4,
  rakp1,
  readRakp2,
  readReply,
} from '#src/fencing/drivers/ipmi/lan/rakp.ts';
import { AUTH_TYPES, type Framing, framingV15 } from '#src/fencing/drivers/ipmi/lan/rmcp.ts';
import { CIPHER_SUITES, framingV20 } from '#src/fencing/drivers/ipmi/lan/rmcp-plus.ts';
import { BMC_PASSWORD } from '#test/fencing/support/bmc.ts';

const EXCHANGES = JSON.parse(
  readFileSync(`${import.meta.dirname}/recorded/exchanges.json`, 'utf8'),
) as Record<string, string[]>;
const password = Buffer.from(BMC_PASSWORD);

function there<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('it is not there');
  return value;
}

function datagrams(name: string, way: '<' | '>'): readonly Buffer[] {
  const lines = there(EXCHANGES[name]).filter((line) => line.startsWith(way));
  return lines.map((line) => Buffer.from(line.slice(2), 'hex'));
}

/** `own` returns Picket's framing for a datagram from ipmitool. `asBmc` decodes those datagrams. */
function expectSameSession(name: string, id: number, own: (sent: Buffer) => Framing, asBmc: Framing): void {
  const sent = datagrams(name, '>').flatMap((packet) => {
    const opened = asBmc.unwrap(packet);
    return opened === undefined ? [] : [{ packet, ...opened }];
  });
  const responses = [setSessionPrivilege(4), chassisControl('off'), GET_CHASSIS_STATUS, closeSession(id)].map(
    (request) => {
      const { packet, sequence, message } = there(
        sent.find(({ message: one }) => one[1] === request.netFn << 2 && one[5] === request.command),
      );
      const number = message.readUInt8(4) >> 2;
      const framing = own(packet);
      expect(framing.wrap({ sequence, message: encodeRequest(request, number) })).toEqual(packet);
      const heard = datagrams(name, '<').flatMap((one) => framing.unwrap(one) ?? []);
      const matching = heard.flatMap((one) => decodeResponse(one.message, request, number) ?? []);
      expect(matching.map(({ code }) => code)).toEqual([0]);
      return there(matching[0]);
    },
  );
  expect(readPowerState(there(responses[2]))).toBe(false);
}

test.each([
  ['suite 3, ipmi_sim', '3', undefined],
  ['suite 17 with a key, the small BMC', '17', Buffer.from('abc')],
])('%s', (name, suite, kg) => {
  const ofType = (way: '<' | '>', type: number): Buffer =>
    there(datagrams(name, way).find((packet) => packet[4] === 6 && packet[5] === type));
  const consoleId = ofType('>', 0x10).readUInt32LE(20);
  const nonce = ofType('>', 0x12).subarray(24, 40);
  const offer: Offer = {
    suite: there(CIPHER_SUITES.get(suite)),
    user: Buffer.from('admin'),
    password,
    kg,
    level: 4,
    consoleId,
    nonce,
  };
  const reply = (type: number) => there(readReply(ofType('<', type), type, consoleId));

  expect(openSessionRequest(offer)).toEqual(ofType('>', 0x10));
  const bmcId = there(agreedSession(offer, reply(OPEN_SESSION_RESPONSE)));
  expect(rakp1(offer, bmcId, 0)).toEqual(ofType('>', 0x12));
  expect(readRakp2({ ...offer, password: Buffer.from('wrong') }, bmcId, reply(RAKP_2))).toBeUndefined();
  const { keys, rakp3, confirms } = there(readRakp2(offer, bmcId, reply(RAKP_2)));
  expect(rakp3).toEqual(ofType('>', 0x14));
  expect(confirms(reply(RAKP_4))).toBe(true);

  const ivOf = (packet: Buffer) => ({ bytes: () => packet.subarray(16, 32), below: () => 0 });
  const asBmc = framingV20({ ...keys, consoleId: bmcId }, ivOf(Buffer.alloc(0)));
  expectSameSession(name, bmcId, (sent) => framingV20(keys, ivOf(sent)), asBmc);
});

test('IPMI 1.5 with MD5, ipmi_sim', () => {
  const name = 'IPMI 1.5 with MD5, ipmi_sim';
  const id = there(datagrams(name, '>').at(-1)).readUInt32LE(9);
  const framing = framingV15(AUTH_TYPES.MD5, id, password);
  expectSameSession(name, id, () => framing, framing);
});
