/** `<bmc_timer>`: which commands the BMC receives, what is reported, and when the node yields to its peer. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type Files, HostError, type LocalBmc, type LocalTimer } from '#src/base/ports.ts';
import {
  createTimerFeeder,
  type TimerFeeder,
  type TimerFeederDeps,
} from '#src/cluster/quorum/timer-feeder.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const BASE = clusterConfig({ nodes: 2, services: [] });
const HEARTBEAT = { ...BASE.heartbeat, keepalive: 500, deadtime: 10_000, fastFailover: true as const };
const WITHOUT_TIMER = { ...BASE, heartbeat: HEARTBEAT };
const CONFIG = { ...WITHOUT_TIMER, bmcTimer: { device: '/dev/ipmi0' } };
const UNSET: LocalTimer = {
  isRunning: false,
  isBySystem: false,
  hasAction: false,
  initialMs: 0,
  remainingMs: 0,
};
const ARMED = { ...UNSET, hasAction: true, initialMs: 300_000, remainingMs: 300_000 };

function host() {
  const clock = manualClock();
  const state = {
    timer: UNSET,
    error: undefined as HostError | undefined,
    hang: Promise.resolve(),
    runsTimers: true,
    isPeerUp: true,
    acknowledgedAt: -Infinity,
  };
  const writes: string[] = [];
  const events: string[] = [];
  const stored = new Map<string, Uint8Array>();
  async function execute(change: () => Partial<LocalTimer>): Promise<void> {
    await state.hang;
    if (state.error !== undefined) throw state.error;
    state.timer = { ...state.timer, ...change() };
  }
  const bmc: LocalBmc = {
    readTimer: () => execute(() => ({})).then(() => state.timer),
    setTimer: (_, ms) =>
      execute(() => {
        writes.push('set');
        return { ...UNSET, isBySystem: true, initialMs: ms, remainingMs: ms };
      }),
    startTimer: () =>
      execute(() => {
        writes.push('start');
        return { isRunning: state.runsTimers };
      }),
  };
  const files: Partial<Files> = {
    read: async (path) => stored.get(path),
    writeDurably: async (path, data) => void stored.set(path, data),
    remove: async (path) => void stored.delete(path),
  };
  let daemon: TimerFeeder | undefined;

  async function start(deps: Partial<TimerFeederDeps> = {}): Promise<TimerFeeder> {
    daemon?.stop();
    daemon = createTimerFeeder({
      ...{ clock, bmc, boot: 'b', log: SILENT, files: files as Files, runDirectory: '/run' },
      config: () => CONFIG,
      emit: ({ name }) => void events.push(name),
      acknowledgedAt: () => state.acknowledgedAt,
      isWatchdog: () => false,
      isReadable: () => true,
      ...deps,
    });
    await turn(await daemon.begin());
    return daemon;
  }

  /** Each keepalive sends a heartbeat, which a live peer acknowledges. */
  async function pass(seconds: number): Promise<void> {
    for (let beat = 0; beat < 2 * seconds; beat++) {
      await turn(clock.advance(500));
      daemon?.feedsBmc();
      if (state.isPeerUp) state.acknowledgedAt = clock.now();
    }
  }

  const problems = (): readonly string[] => daemon?.warnings().map(({ code }) => code) ?? [];
  return { clock, state, writes, events, start, pass, problems };
}

test('the timer is set once, fed every keepalive, and stopped when the node leaves', async () => {
  const { state, writes, events, start, pass } = host();
  const feeder = await start();
  await pass(1);
  expect(writes).toEqual(['set', 'start', 'start', 'start']);
  expect([feeder.feedsBmc(), feeder.stalledUntil(), events]).toEqual([
    true,
    -Infinity,
    ['watchdog.timer-fed'],
  ]);
  await feeder.left();
  await pass(2);
  expect([state.timer.isRunning, feeder.feedsBmc()]).toEqual([false, false]);
});

test.each([
  ['has lost the settings', UNSET],
  ['has a stopped timer with an action', ARMED],
])('the timer is set again before it is started if the BMC %s', async (_, timer) => {
  const { state, start, pass, problems } = host();
  await start();
  state.timer = timer;
  await pass(0.5);
  expect(state.timer).toMatchObject({ isRunning: true, hasAction: false, initialMs: 60_000 });
  expect(problems()).toEqual([]);
});

test("another program's watchdog is left alone, even if the BMC restarts and loses it for a while", async () => {
  const { state, writes, start, pass, problems } = host();
  state.timer = { ...ARMED, isRunning: true };
  const feeder = await start();
  await pass(5);
  expect([feeder.feedsBmc(), problems()]).toEqual([false, ['watchdog.timer-in-use']]);
  state.error = new HostError('EIO', 'it is starting');
  await pass(90);
  Object.assign(state, { error: undefined, timer: UNSET });
  await pass(50);
  expect(writes).toEqual([]);
  await pass(15);
  expect([feeder.feedsBmc(), problems()]).toEqual([true, []]);
  state.timer = { ...ARMED, isRunning: true };
  await feeder.left();
  expect(state.timer.isRunning).toBe(true);
});

type State = ReturnType<typeof host>['state'];

test.each<[string, Partial<State>]>([
  ['hangs', { hang: new Promise(() => {}) }],
  ['rejects the commands', { error: new HostError('EIO', 'it is busy') }],
  ['does not run a timer without an action', { runsTimers: false }],
])('a BMC that %s is reported within seconds, and its node does not keep yielding', async (_, fault) => {
  const { clock, state, events, start, pass, problems } = host();
  const feeder = await start();
  await pass(1);
  Object.assign(state, fault);
  await pass(4);
  expect([feeder.feedsBmc(), problems()]).toEqual([false, ['watchdog.timer-not-fed']]);
  const reportedAt = clock.now();
  state.isPeerUp = false;
  await pass(20);
  await feeder.feedBeforeFence();
  expect(feeder.stalledUntil()).toBeLessThanOrEqual(reportedAt);
  expect(events).toEqual(['watchdog.timer-fed', 'watchdog.timer-failed']);
});

test('a node that cannot feed before fencing is treated as stalled, because its peer may see it that way', async () => {
  const { clock, state, start, pass } = host();
  const feeder = await start();
  await pass(2);
  await feeder.feedBeforeFence();
  expect(feeder.stalledUntil()).toBe(-Infinity);
  await pass(0.5);
  await turn(clock.advance(100));
  state.error = new HostError('EIO', 'it is busy');
  await feeder.feedBeforeFence();
  expect(feeder.stalledUntil()).toBe(clock.now());
});

test('a slow feeding only delays a fence', async () => {
  const { state, start, pass } = host();
  const feeder = await start();
  const response = Promise.withResolvers<void>();
  state.hang = response.promise;
  const fed = feeder.feedBeforeFence();
  await turn();
  await pass(1);
  response.resolve();
  await fed;
  expect(feeder.stalledUntil()).toBe(-Infinity);
});

test('a fence waits for a blocked feeding only until the node is treated as stalled', async () => {
  const { clock, state, start, pass } = host();
  const feeder = await start();
  await pass(2);
  Object.assign(state, { hang: new Promise(() => {}), isPeerUp: false });
  const fed = feeder.feedBeforeFence();
  await turn();
  await pass(5);
  await fed;
  expect([feeder.stalledUntil(), feeder.feedsBmc()]).toEqual([clock.now(), false]);
});

test('gaps that a slow BMC causes are ignored only once no peer can rely on its timer, and until it recovers', async () => {
  const { clock, state, start, pass, problems } = host();
  const feeder = await start();
  state.isPeerUp = false;
  async function feedSlowly(): Promise<void> {
    const response = Promise.withResolvers<void>();
    state.hang = response.promise;
    await pass(5);
    await turn(response.resolve());
  }
  await feedSlowly();
  expect([feeder.feedsBmc(), problems()]).toEqual([true, []]);
  await feedSlowly();
  expect([feeder.feedsBmc(), problems()]).toEqual([false, ['watchdog.slow']]);
  // The third of these is the first that begins a deadtime after the last announcement.
  for (let count = 0; count < 3; count++) await feedSlowly();
  const lastStall = clock.now();
  await feedSlowly();
  await feeder.feedBeforeFence();
  expect(feeder.stalledUntil()).toBe(lastStall);
  await pass(301);
  expect([feeder.feedsBmc(), problems()]).toEqual([true, []]);
  await feedSlowly();
  expect(feeder.stalledUntil()).toBe(clock.now());
});

test('a stall of the daemon during a feeding is a gap, but is not reported as a failure of the BMC', async () => {
  const { clock, state, events, start, pass } = host();
  let stalledFor = 0;
  const stalling = { ...clock, now: () => clock.now() + stalledFor };
  const feeder = await start({ clock: stalling });
  const response = Promise.withResolvers<void>();
  state.hang = response.promise;
  await pass(0.5);
  stalledFor = 8_000;
  await pass(0.5);
  await turn(response.resolve());
  expect([events, feeder.stalledUntil()]).toEqual([['watchdog.timer-fed'], stalling.now()]);
});

test('a slow first feeding is neither reported nor treated as a gap', async () => {
  const { state, events, start, pass } = host();
  const response = Promise.withResolvers<void>();
  state.hang = response.promise;
  const feeder = await start();
  await pass(3);
  await turn(response.resolve());
  await pass(1);
  expect([events, feeder.stalledUntil()]).toEqual([['watchdog.timer-fed'], -Infinity]);
});

test('one failure is reported only if it took seconds', async () => {
  const { state, start, pass, problems } = host();
  await start({ config: () => ({ ...CONFIG, heartbeat: { ...HEARTBEAT, keepalive: 2_000 } }) });
  state.error = new HostError('EIO', 'it is busy');
  await pass(2);
  expect(problems()).toEqual([]);
  state.error = undefined;
  await pass(2);
  const timedOut = Promise.withResolvers<void>();
  Object.assign(state, { hang: timedOut.promise, error: new HostError('EIO', 'it does not respond') });
  await pass(5.5);
  await turn(timedOut.resolve());
  expect(problems()).toEqual(['watchdog.timer-not-fed']);
});

test('a node whose peer missed the withdrawal yields until no timer can still be counting', async () => {
  const { clock, state, start, pass } = host();
  const feeder = await start();
  await pass(1);
  Object.assign(state, { hang: new Promise(() => {}), isPeerUp: false });
  await pass(65);
  expect(feeder.stalledUntil()).toBe(clock.now());
  await pass(30);
  expect(feeder.stalledUntil()).toBeLessThan(clock.now() - 20_000);
});

test.each([
  ['keeps', CONFIG],
  ['removes', WITHOUT_TIMER],
])("a restart that %s the element treats the previous daemon's timer as unfed", async (_, config) => {
  const { clock, state, start, pass } = host();
  await start();
  Object.assign(state, { hang: new Promise(() => {}), isPeerUp: false });
  const feeder = await start({ config: () => config });
  await pass(5);
  expect(feeder.stalledUntil()).toBe(clock.now());
});

test('a missing device causes no yielding, and a warning only if a peer could read the timer', async () => {
  const { state, start, pass, problems } = host();
  Object.assign(state, { error: new HostError('ENOENT', 'no such file'), isPeerUp: false });
  const feeder = await start();
  await pass(2);
  expect(feeder.warnings()[0]?.text).toContain('modprobe -a ipmi_si ipmi_devintf');
  expect(feeder.stalledUntil()).toBe(-Infinity);
  await start({ isReadable: () => false });
  expect(problems()).toEqual([]);
});

test('the timer is not touched while this daemon uses it as its watchdog', async () => {
  const { writes, start, pass, problems } = host();
  await start({ isWatchdog: () => true });
  await pass(2);
  expect([writes, problems()]).toEqual([[], ['watchdog.bmc-resets']]);
});
