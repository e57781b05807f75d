/** A BMC datagram that is damaged, forged, replayed or meant for another request is never accepted as a response. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { startSession } from '#src/fencing/drivers/ipmi/lan/bmc-session.ts';
import {
  GET_CHASSIS_STATUS,
  readPowerState,
  readWatchdogTimer,
} from '#src/fencing/drivers/ipmi/lan/commands.ts';
import { askAbout, fieldOf } from '#src/fencing/drivers/ipmi/lan/inventory.ts';
import type { Link } from '#src/fencing/drivers/ipmi/lan/link.ts';
import { decodeResponse, encodeRequest, type Request } from '#src/fencing/drivers/ipmi/lan/message.ts';
import {
  agreedSession,
  type Offer,
  RAKP_2,
  readRakp2,
  readReply,
} from '#src/fencing/drivers/ipmi/lan/rakp.ts';
import { AUTH_TYPES, type Framing, framingV15, SESSIONLESS } from '#src/fencing/drivers/ipmi/lan/rmcp.ts';
import {
  CIPHER_SUITES,
  type CipherSuite,
  framingV20,
  hmac,
  wrapPayload,
} from '#src/fencing/drivers/ipmi/lan/rmcp-plus.ts';
import { response } from '#test/lab/small-bmc/commands.ts';
import { damagedBytes, forAll } from './damaged.ts';

const ID = 0x1234;
const random = { bytes: (count: number) => new Uint8Array(count).fill(7), below: () => 0 };
const bytes = (maxLength: number) =>
  fc.uint8Array({ maxLength, size: 'max' }).map((some) => Buffer.from(some));
const suiteOf = (name: string) => CIPHER_SUITES.get(name) as CipherSuite;
const plus = (name: string) => (id: number, key: string) =>
  framingV20({ suite: suiteOf(name), sik: Buffer.from(key), consoleId: id, bmcId: id }, random);

const FRAMINGS: readonly (readonly [string, (id: number, key: string) => Framing])[] = [
  ['suite 3', plus('3')],
  ['suite 17', plus('17')],
  ['IPMI 1.5 with MD5', (id, key) => framingV15(AUTH_TYPES.MD5, id, Buffer.from(key))],
];

/** A response that means "off" if it is accepted as the reply to Get Chassis Status. */
const off = (number: number, request: Request = GET_CHASSIS_STATUS): Buffer =>
  response(encodeRequest(request, number), [0, 0, 0, 0]);

describe.each(FRAMINGS)('%s', (_, framingOf) => {
  const framing = framingOf(ID, 'key');
  const sample = { sequence: 5, message: off(1) };

  test('a wrapped payload can be unwrapped', async () => {
    await forAll(
      fc.record({ sequence: fc.integer({ min: 0, max: 2 ** 32 - 1 }), message: bytes(200) }),
      (numbered) => {
        expect(framing.unwrap(framing.wrap(numbered))).toEqual(numbered);
      },
    );
  });

  test('a damaged datagram yields nothing or its original content', async () => {
    await forAll(damagedBytes(framing.wrap(sample)), (packet) => {
      expect([undefined, sample]).toContainEqual(framing.unwrap(Buffer.from(packet)));
    });
  });

  test('every bit after the RMCP header is verified', () => {
    const whole = framing.wrap(sample);
    for (let bit = 32; bit < whole.length * 8; bit += 1) {
      const packet = Buffer.from(whole);
      packet.writeUInt8(packet.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
      expect(framing.unwrap(packet)).toBeUndefined();
    }
  });

  /** A session that responds to each request with the given datagrams. */
  function session(): (...packets: readonly Buffer[]) => Promise<boolean | undefined> {
    let coming: readonly Buffer[] = [];
    const ask: Link['ask'] = async (_send, read) =>
      coming.map((one) => read(one)).find((one) => one !== undefined);
    const open = startSession({ ask } as Link, { framing, id: ID, firstSent: 1, firstHeard: 5 });
    return async (...packets) => {
      coming = packets;
      const answer = await open.ask(GET_CHASSIS_STATUS, { within: 1 });
      return answer && readPowerState(answer);
    };
  }

  test.each<[string, Buffer]>([
    ['another key', framingOf(ID, 'other').wrap(sample)],
    ['another session', framingOf(ID + 1, 'key').wrap(sample)],
    ['no session', SESSIONLESS.wrap(sample)],
    ['no authentication', framingV15(AUTH_TYPES.NONE, ID, Buffer.alloc(0)).wrap(sample)],
    ['no encryption and no signature', wrapPayload(0, sample.message, ID, 5)],
    ['an earlier sequence number', framing.wrap({ ...sample, sequence: 4 })],
    ['a sequence number far ahead', framing.wrap({ ...sample, sequence: 2 ** 20 })],
    ['the number of another request', framing.wrap({ ...sample, message: off(2) })],
    ['another command', framing.wrap({ ...sample, message: off(1, { ...GET_CHASSIS_STATUS, command: 2 }) })],
    [
      'another network function',
      framing.wrap({ ...sample, message: off(1, { ...GET_CHASSIS_STATUS, netFn: 6 }) }),
    ],
    [
      'an error',
      framing.wrap({ ...sample, message: response(encodeRequest(GET_CHASSIS_STATUS, 1), [0xc0, 0, 0, 0]) }),
    ],
    [
      'too few bytes',
      framing.wrap({ ...sample, message: response(encodeRequest(GET_CHASSIS_STATUS, 1), [0]) }),
    ],
  ])('an "off" with %s is ignored', async (_what, packet) => {
    expect(await session()(framing.wrap(sample))).toBe(false);
    expect(await session()(packet)).toBeUndefined();
  });

  test('a replayed "off" is ignored after the sequence numbers wrap around', async () => {
    const read = session();
    expect(await read(framing.wrap(sample))).toBe(false);
    for (let request = 0; request < 130; request += 1)
      expect(await read(framing.wrap(sample))).toBeUndefined();
  });
});

test('any payload with a valid signature is read without an exception', async () => {
  const suite = suiteOf('3');
  const key = hmac(suite, Buffer.from('key'), Buffer.alloc(20, 1));
  const blocks = fc.tuple(bytes(80), fc.nat(5)).map(([some, count]) => Buffer.concat([some], count * 16));
  await forAll(fc.oneof(bytes(80), blocks), (payload) => {
    const signed = wrapPayload(0xc0, payload, ID, 1);
    const packet = Buffer.concat([signed, hmac(suite, key, signed.subarray(4)).subarray(0, suite.codeBytes)]);
    expect(plus('3')(ID, 'key').unwrap(packet)?.message.length ?? 0).toBeLessThanOrEqual(payload.length);
  });
});

test('no forged handshake reply authenticates', async () => {
  const [user, password] = [Buffer.from('admin'), Buffer.from('secret')];
  const offer: Offer = {
    suite: suiteOf('17'),
    user,
    password,
    kg: undefined,
    level: 4,
    consoleId: ID,
    nonce: random.bytes(16),
  };
  const head = Buffer.of(0, 0, 0, 0, 0x34, 0x12, 0, 0);
  const replies = bytes(80).map((body) => wrapPayload(RAKP_2, Buffer.concat([head, body])));
  await forAll(fc.oneof(replies, damagedBytes(wrapPayload(RAKP_2, Buffer.concat([head], 72)))), (packet) => {
    const reply = readReply(Buffer.from(packet), RAKP_2, ID);
    expect(reply && readRakp2(offer, 1, reply)).toBeUndefined();
    expect(reply && agreedSession(offer, reply)).toBeUndefined();
  });
});

test('any message and any data are read without an exception', async () => {
  await forAll(fc.oneof(bytes(12), damagedBytes(off(1))), (some) => {
    const data = Buffer.from(some);
    decodeResponse(data, GET_CHASSIS_STATUS, 1);
    expect(readWatchdogTimer({ code: 0, data }) === undefined).toBe(data.length < 8);
    expect(readPowerState({ code: 0, data }) === undefined).toBe(data.length < 3);
  });
});

test('for any BMC identity data, the queries terminate and serial numbers are printable', async () => {
  await forAll(bytes(120), async (memory) => {
    const inventory = Buffer.concat([Buffer.of(1, 0, 1, 2, 3), memory]);
    const { serials } = await askAbout(async ({ netFn, data: [, low = 0, high = 0, count = 0] }) => ({
      code: 0,
      data:
        netFn === 6 ? memory : Buffer.of(count, ...inventory.subarray(low + 256 * high).subarray(0, count)),
    }));
    expect(serials.join('')).toMatch(/^[ -~]*$/);
  });
});

test('a serial number in six-bit encoding is unpacked', () => {
  expect(fieldOf(Buffer.of(0xc2, 0x41, 0x42, 0x83, 0x29, 0xdc, 0xa6), 1)).toBe('IPMI');
});
