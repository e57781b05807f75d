/** The model of the network interfaces, with lost events and a source that hangs. */
import { setImmediate as settled } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type Command, type CommandOutcome, NO_LOG, pause } from '#src/base/ports.ts';
import { createHostNetwork } from '#src/host/network.ts';
import { manualClock } from './manual-clock.ts';

const OWN = '10.0.0.1';

async function started(hasEvents = true) {
  const clock = manualClock();
  const host = {
    hasCarrier: true,
    hasAddress: true,
    hangs: false,
    hasTunnel: false,
    readings: 0,
    event: (): void => {},
  };
  async function run({ timeout, args }: Command): Promise<CommandOutcome> {
    host.readings += 1;
    if (host.hangs) return pause(clock, timeout).then(() => ({ kind: 'timed-out', stdout: '', stderr: '' }));
    const flags = host.hasCarrier ? ['UP', 'LOWER_UP'] : ['UP'];
    const eth0 = { ifname: 'eth0', flags, addr_info: host.hasAddress ? [{ local: OWN, prefixlen: 24 }] : [] };
    const hasDetails = args.includes('-details');
    const virtual = (kind: string) => ({
      ifname: kind,
      flags,
      addr_info: [],
      ...(hasDetails && { linkinfo: { info_kind: kind } }),
    });
    const all = host.hasTunnel ? [eth0, virtual('vxlan'), virtual('bridge')] : [eth0];
    const json = JSON.stringify(all.map((one, ifindex) => ({ ifindex, ...one })));
    const stdout = json.replace('"info_kind":"vxlan"', '$&,fan-map ');
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  }
  const files = { read: async () => Buffer.from(host.hasCarrier ? '1\n' : '0\n') };
  const network = createHostNetwork({ clock, commands: { run }, files, log: NO_LOG }, (changed) => {
    host.event = changed;
    return hasEvents ? () => {} : undefined;
  });
  async function pass(ms: number, each?: () => void): Promise<void> {
    for (let left = ms; left > 0; left -= 50) {
      each?.();
      clock.advance(50);
      await settled();
    }
  }
  network.start();
  await settled();
  return { network, host, pass };
}

test('an event after a quiet second is followed immediately, and a storm causes one reading per second', async () => {
  const { network, host, pass } = await started();
  await pass(1_000);
  host.hasCarrier = false;
  await pass(50, host.event);
  expect([network.carrier(OWN), host.readings]).toEqual([false, 2]);
  await pass(5_000, host.event);
  expect(host.readings).toBeLessThanOrEqual(7);
});

test.each([
  [true, 30_000],
  [false, 1_000],
])('a lost event is made up for (events available: %s) within %i ms', async (hasEvents, limit) => {
  const { network, host, pass } = await started(hasEvents);
  host.hasCarrier = false;
  await pass(limit);
  expect([network.carrier(OWN), host.readings]).toEqual([false, 2]);
});

test('a decision does not depend on an event', async () => {
  const { network, host, pass } = await started();
  host.hasCarrier = false;
  await pass(250);
  const seen = network.refresh().then(() => network.carrier(OWN));
  await pass(50);
  expect(await seen).toBe(false);
});

test('a reading that hangs delays a decision by 250 ms, which still finds a lost carrier', async () => {
  const { network, host, pass } = await started();
  await pass(1_000);
  host.hangs = true;
  host.hasCarrier = false;
  const refreshed = network.refresh();
  await pass(250);
  await refreshed;
  expect(network.carrier(OWN)).toBe(false);
  await pass(5_000);
  expect([network.current(), network.carrier(OWN)]).toEqual([undefined, false]);
  host.hangs = false;
  host.hasCarrier = true;
  await pass(5_000);
  expect(network.carrier(OWN)).toBe(true);
});

test('invalid details of one interface hide neither the others nor their kinds', async () => {
  const { network, host, pass } = await started();
  Object.assign(host, { hasTunnel: true, hasCarrier: false });
  await pass(1_000, host.event);
  expect(network.current()).toMatchObject([
    { name: 'eth0', flags: ['UP'] },
    { name: 'vxlan' },
    { name: 'bridge', kind: 'bridge' },
  ]);
});

test('an unplugged interface is found by an address in its network, or by one that it has lost', async () => {
  const { network, host, pass } = await started();
  const carriers = () => [OWN, '10.0.0.80', '10.0.1.80'].map(network.carrier);
  expect(carriers()).toEqual([true, undefined, undefined]);
  host.hasCarrier = false;
  await pass(1_000, host.event);
  expect(carriers()).toEqual([false, false, undefined]);
  host.hasAddress = false;
  await pass(1_100, host.event);
  expect(network.carrier(OWN)).toBe(false);
});
