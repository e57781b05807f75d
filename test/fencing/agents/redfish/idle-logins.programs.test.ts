/**
 * Counts the logins that the device checks and sensor readings of all nodes cause on one idle BMC. The BMCs are real
 * servers on loopback, and their sessions expire after a minute on the virtual clock that drives the nodes.
 */
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Clock, Millis } from '#src/base/ports.ts';
import { createDeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import { createSensorWatch } from '#src/cluster/health/hardware-sensors.ts';
import type { ClusterConfig, FenceDevice } from '#src/config/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import { CONTROLLER_PASSWORD, CONTROLLER_USER } from '#test/fencing/support/management.ts';
import type { Quirks } from '#test/fencing/support/redfish/quirks.ts';
import { startRedfish } from '#test/fencing/support/redfish.ts';
import { SERVER, sensorRecord } from '#test/fencing/support/sdr.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { method, realPorts } from '#test/fencing/support/world.ts';
import { type ManualClock, manualClock } from '#test/host/manual-clock.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { TLS } from './fixture.ts';

const MINUTE = 60_000;
/** The hours that are counted, after the startup. */
const HOURS = 2;

async function ipmi(clock: Clock, options: Parameters<typeof smallBmc>[0]) {
  let logins = 0;
  const sensors = { records: Object.values(SERVER).map(sensorRecord), states: new Map() };
  const bmc = await smallBmc({
    sensors,
    ...options,
    now: clock.now,
    onLogin: () => {
      logins += 1;
    },
  });
  return { device: bmc.ipmi(), logins: () => logins };
}

async function redfish(clock: Clock, quirks: Quirks) {
  const account = { user: CONTROLLER_USER, password: CONTROLLER_PASSWORD };
  const bmc = await startRedfish(TLS, {
    account,
    quirks: { sessionIdleMs: MINUTE, ...quirks },
    now: clock.now,
  });
  onTestFinished(bmc.stop);
  const logins = (): number =>
    bmc.requests.filter(({ headers, body }) => 'authorization' in headers || body.includes('Password'))
      .length;
  return { device: bmc.builtIn(), logins, bmc, account };
}

/** Runs the monitors of all nodes except n1, whose BMC this is. The clock only advances while no call is in progress. */
function cluster(clock: ManualClock, device: FenceDevice, size: number) {
  const pending = new Set<Promise<unknown>>();
  const track = <T>(work: Promise<T> | undefined): Promise<T> => {
    if (work === undefined) throw new Error('the driver did not start a call');
    pending.add(work);
    return work.finally(() => pending.delete(work));
  };
  const driver = driverOf(device.agent) as Required<ReturnType<typeof driverOf>>;
  const { call, ping, sensors } = driver;
  const spies = [
    vi.spyOn(driver, 'call').mockImplementation((...all) => track(call(...all))),
    vi.spyOn(driver, 'ping').mockImplementation((...all) => track(ping(...all))),
    vi.spyOn(driver, 'sensors').mockImplementation((...all) => {
      const reader = sensors(...all);
      return reader && { ...reader, read: () => track(reader.read()) };
    }),
  ];
  const plain = clusterConfig({ nodes: size, services: [] });
  const nodes = plain.nodes.map((node) => ({ ...node, fence: node.id === 1 ? [method('bmc', device)] : [] }));
  const config = (): ClusterConfig => ({
    ...plain,
    nodes,
    fencing: { ...plain.fencing, checkInterval: 45_000 },
  });
  let readings = 0;
  const members = nodes.slice(1).map(({ id: self }) => {
    const real = realPorts();
    const after: Clock['after'] = (delay, fn) => (delay > 0 ? clock : real.clock).after(delay, fn);
    const ports = { ...real, clock: { ...clock, after } };
    const devices = createDeviceWatch({
      self,
      config,
      ports,
      catalog: createAgentCatalog(ports),
      beingFenced: () => false,
      alive: () => 'boot/1',
      recordedFaults: () => [],
      emit() {},
      changed() {},
    });
    const sensorWatch = createSensorWatch(
      {
        self,
        config,
        ports,
        wouldFence: () => self === 2,
        mayRead: () => devices.faults()?.length === 0,
        checkDevices: ({ name }) => devices.checkNow(name, false),
      },
      (_, faults) => {
        readings += Number(faults !== undefined);
      },
    );
    for (const watch of [devices, sensorWatch]) {
      watch.start();
      onTestFinished(() => watch.stop());
    }
    return {
      faults: devices.knownFaults,
      trust: () => outagesOf(ports.clock, device, nodes[0]?.name ?? '').trust(),
    };
  });
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  async function run(duration: Millis): Promise<void> {
    for (let passed = 0; passed < duration; passed += 1_000) {
      clock.advance(1_000);
      do await Promise.all([...pending]).then(() => setImmediate());
      while (pending.size > 0);
    }
  }
  return { run, members, readings: () => readings };
}

test.each<[string, number, boolean, (clock: Clock) => ReturnType<typeof ipmi>]>([
  ['IPMI', 2, true, (clock) => ipmi(clock, {})],
  ['IPMI', 5, true, (clock) => ipmi(clock, {})],
  ['IPMI with one session', 3, false, (clock) => ipmi(clock, { slots: 1 })],
  ['IPMI without sensors', 2, false, (clock) => ipmi(clock, { sensors: undefined })],
  ['Redfish', 3, true, (clock) => redfish(clock, {})],
  [
    'Redfish with one session and without Basic',
    2,
    true,
    (clock) => redfish(clock, { basic: 'disabled', sessionLimit: 1 }),
  ],
  ['Redfish without a free session', 2, true, (clock) => redfish(clock, { sessionLimit: 0 })],
])(
  '%s in a cluster of %d nodes sees fewer than 300 logins a day',
  { timeout: 120_000 },
  async (_, size, hasSensors, start) => {
    const clock = manualClock();
    const { device, logins } = await start(clock);
    const { run, members, readings } = cluster(clock, device, size);
    await run(10 * MINUTE);
    const before = logins();
    await run(HOURS * 60 * MINUTE);
    const perDay = ((logins() - before) * 24) / HOURS;
    expect(perDay).toBeGreaterThan(100);
    expect(perDay).toBeLessThan(300);
    expect(members.flatMap(({ faults }) => faults())).toEqual([]);
    expect(readings() > HOURS * 100).toBe(hasSensors);
  },
);

test('a changed password is reported within nine minutes, although the session of the sensors stays valid', async () => {
  const clock = manualClock();
  const { device, account } = await redfish(clock, {});
  const { run, members } = cluster(clock, device, 3);
  await run(MINUTE);
  account.password = 'changed';
  await run(9 * MINUTE);
  expect(members.flatMap(({ faults }) => faults())).toMatchObject([
    { why: expect.stringContaining('rejected the password') },
  ]);
});

test('a restart between two logins is an outage on every node', async () => {
  const clock = manualClock();
  const { device, bmc } = await redfish(clock, {});
  const { run, members } = cluster(clock, device, 3);
  await run(2 * MINUTE);
  bmc.quirks.fail = { status: 503, times: Infinity };
  await run(55_000);
  expect(members.map(({ trust }) => trust())).toEqual(['failed', 'failed']);
  bmc.quirks.fail = undefined;
  await run(55_000);
  expect(members.map(({ trust }) => trust())).toEqual(['trusted', 'trusted']);
});
