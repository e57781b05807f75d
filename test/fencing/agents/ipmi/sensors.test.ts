/** Sensor readings, and their use of BMC sessions. The clock only advances when a test moves it. */
import { expect, onTestFinished, test } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { faultOf, parseRecord } from '#src/fencing/drivers/ipmi/lan/sensors.ts';
import { keepSessions } from '#src/fencing/drivers/ipmi/obtain.ts';
import { sensorReader } from '#src/fencing/drivers/ipmi/sensor-reader.ts';
import { SERVER, sensorRecord, type TestSensor } from '#test/fencing/support/sdr.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { createTap } from '#test/fencing/support/tap.ts';
import { method, request, watchFence } from '#test/fencing/support/world.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const [GET_SDR, GET_READING, CLOSE] = ['10 0x23', '4 0x2d', '6 0x3c'];
const MINUTE = 60_000;
const { inlet, fan, ps1, ps2, redundancy, voltage } = SERVER;
const NO_POWER = { kind: 'power', name: 'PS2 Status', problem: 'lost input power' };

test.each<[string, TestSensor, number, number, string | undefined]>([
  ['a healthy supply', ps1, 0xc0, 0x01, undefined],
  ['an empty slot', ps2, 0xc0, 0x00, undefined],
  ['an empty slot that reports no input', ps2, 0xc0, 0x08, undefined],
  ['an unplugged supply', ps2, 0xc0, 0x0b, 'lost input power'],
  ['a failed supply', ps2, 0xc0, 0x03, 'a failure'],
  ['a supply on standby', ps2, 0xc0, 0x81, undefined],
  ['full redundancy', redundancy, 0xc0, 0x01, undefined],
  ['lost redundancy', redundancy, 0xc0, 0x02, 'lost redundancy'],
  ['a redundancy sensor that is not scanned', redundancy, 0x80, 0x02, undefined],
  ['a stopped fan', fan, 0xc0, 0xc7, 'a speed below the critical threshold'],
  ['a slow fan', fan, 0xc0, 0xc1, undefined],
  ['an unavailable fan', fan, 0xe0, 0x07, undefined],
  ['a degraded fan', { ...fan, reading: 0x0a }, 0xc0, 0x40, 'a degraded state'],
  ['a warm room', inlet, 0xc0, 0xc8, undefined],
  ['a hot room', inlet, 0xc0, 0xd8, 'a temperature above the critical threshold'],
  ['a voltage', voltage, 0xc0, 0x3f, undefined],
  ['a sensor of another controller', { ...fan, owner: 0x2c }, 0xc0, 0x07, undefined],
])('interprets %s', (_, described, flags, state, problem) => {
  const [sensor] = parseRecord(sensorRecord(described));
  expect(sensor && faultOf(sensor, { code: 0, data: Buffer.of(0, flags, state) })?.problem).toBe(problem);
});

test('a shared record describes several sensors', () => {
  expect(parseRecord(sensorRecord({ ...ps1, name: 'PSU', count: 2 }))).toMatchObject([
    { name: 'PSU1', number: 4 },
    { name: 'PSU2', number: 5 },
  ]);
});

async function stage(options: Parameters<typeof smallBmc>[0] = {}, attributes = {}) {
  const records = Object.values(SERVER).map(sensorRecord);
  const bmc = await smallBmc({ sensors: { records, states: new Map([[ps2.number, 0x09]]) }, ...options });
  const tap = createTap();
  const clock = manualClock();
  const after: Clock['after'] = (delay, fn) => (delay > 0 ? clock : tap.ports.clock).after(delay, fn);
  const ports = { ...tap.ports, clock: { ...clock, after } };
  const device = bmc.ipmi(attributes);
  const counts = { logins: 0 };
  tap.toBmc = (packet, pass) => {
    if (packet[4] === 6 && packet[5] === 0x10) counts.logins += 1;
    pass(packet);
  };
  const reader = sensorReader(ports, device);
  if (reader === undefined) throw new Error('the device has no sensor reader');
  onTestFinished(reader.close);
  const count = (command: string): number => bmc.heard.filter((one) => one.command === command).length;
  return { bmc, tap, clock, ports, device, reader, records, counts, count };
}

test('logs in once, reads the records once, and reads only the relevant sensors', async () => {
  const { reader, counts, count, records } = await stage();
  expect(await reader.read()).toEqual([NO_POWER]);
  const requests = count(GET_SDR);
  expect(await reader.read()).toEqual([NO_POWER]);
  expect([counts.logins, count(GET_READING)]).toEqual([1, 2 * 6]);
  reader.close();
  expect(await reader.read()).toEqual([NO_POWER]);
  expect([counts.logins, count(GET_SDR)]).toEqual([2, requests]);
  reader.close();
  records.splice(4, 1);
  expect(await reader.read()).toEqual([]);
});

test('a fence closes the session before it logs in', async () => {
  const { bmc, reader, ports, device } = await stage();
  await reader.read();
  const before = bmc.heard.length;
  await watchFence(request({ methods: [method('ipmi', device)] }), ports).first('confirmed');
  expect(bmc.heard[before]).toEqual({ session: bmc.heard[0]?.session, command: CLOSE });
});

test('a command interrupts a reading that is waiting for a response, and the next reading succeeds', async () => {
  const { tap, reader, ports, device, bmc } = await stage();
  await reader.read();
  const { toBmc } = tap;
  tap.toBmc = () => {};
  const reading = reader.read();
  tap.toBmc = toBmc;
  const command = callAgent(ports, device, 'on', 'node2');
  expect(await reading).toBeUndefined();
  expect(await command).toMatchObject({ kind: 'ok' });
  await expect.poll(bmc.sessions).toBe(0);
  expect(await reader.read()).toEqual([NO_POWER]);
});

test('an interrupted login leaves no session open', async () => {
  const { reader, bmc, count } = await stage();
  const reading = reader.read();
  reader.close();
  expect(await reading).toBeUndefined();
  await expect.poll(() => [count(CLOSE), bmc.sessions()]).toEqual([1, 0]);
  expect(count(GET_READING)).toBe(0);
});

test('gives up its session if fewer than two others are free', async () => {
  const { reader, bmc, ports, device } = await stage({ slots: 4 });
  const others = keepSessions(ports, device, MINUTE);
  onTestFinished(() => others?.release());
  await others?.open();
  expect(await reader.read()).toBeUndefined();
  await expect.poll(bmc.sessions).toBe(2);
});

test.each([
  ['has no sensors', { sensors: undefined }, {}, 60 * MINUTE],
  ['rejects the password', {}, { password: 'wrong' }, 2 * MINUTE],
  ['allows only two sessions', { slots: 2 }, {}, 365 * 24 * 60 * MINUTE],
])('does not keep logging in to a BMC that %s', async (_, options, attributes, quietFor) => {
  const { reader, bmc, clock, counts } = await stage(options, attributes);
  expect(await reader.read()).toBeUndefined();
  await expect.poll(bmc.sessions).toBe(0);
  clock.advance(quietFor - 1);
  expect(await reader.read()).toBeUndefined();
  expect(counts.logins).toBe(1);
});
