/** Verifying and repeating the power-on command, in simulated time. */
import { expect, test } from 'vitest';
import { type Answer, failed } from '#src/fencing/drivers/driver.ts';
import type { PowerOnLimits } from '#src/fencing/fence-types.ts';
import { planMethod } from '#src/fencing/plan.ts';
import { powerOn } from '#src/fencing/power-on.ts';
import type { AttemptPorts } from '#src/fencing/readings.ts';
import { createClock } from '#src/sim/clock.ts';
import { device, method } from '#test/fencing/support/world.ts';
import { testDisk } from '#test/membership/support/disk.ts';

/** A device's behavior, given the action and the time since the first command. */
type Behavior = (action: string, at: number) => Answer;

const OK: Answer = { kind: 'ok', text: '' };

/** A device that obeys only from `obeysAt` on, and responds to earlier commands with `early`. */
function deaf(obeysAt: number, early: Answer = OK): Behavior {
  let on = false;
  return (action, at) => {
    if (action === 'status') return { kind: 'power', on };
    on ||= at >= obeysAt;
    return on ? OK : early;
  };
}

async function run(
  devices: Readonly<Record<string, Behavior>>,
  limits: (elapsed: () => number) => PowerOnLimits = () => ({}),
  actions = ['on', 'off', 'reboot', 'status'],
) {
  const { timeline, life } = testDisk();
  const clock = createClock(timeline, 0, life);
  const began = clock.now();
  const elapsed = (): number => clock.now() - began;
  const calls: { name: string; action: string; at: number }[] = [];
  const ports: AttemptPorts = {
    clock,
    report: () => {},
    trust: () => 'trusted',
    async call({ name }, action) {
      calls.push({ name, action, at: elapsed() });
      return { ...(devices[name] as Behavior)(action, elapsed()), ms: 0 };
    },
  };
  const all = Object.keys(devices).map((name) => device({ name, agent: 'fence_x' }));
  const metadata = { name: 'fence_x', actions: new Set(actions), parameters: new Map() };
  const plan = planMethod(method('m', ...all), 'reboot', () => metadata);
  if (plan.kind !== 'plan') return expect.fail(plan.reason);
  const result = powerOn(ports, plan, new AbortController().signal, limits(elapsed));
  await timeline.run(300_000, () => {});
  const commands = calls.filter(({ action }) => action === 'on');
  return { result: await result, calls, commands };
}

test('a healthy device gets one command and one reading, without a delay', async () => {
  const { result, calls } = await run({ bmc: deaf(0) });
  expect(result).toEqual({ kind: 'on', verified: true });
  expect(calls.map(({ action, at }) => `${action} ${at}`)).toEqual(['on 0', 'status 0']);
});

test.each([
  ['discards', OK],
  ['rejects', failed('refused', 'busy')],
])('a device that %s the command for a minute is powered on soon afterward', async (_, early) => {
  const { result, commands } = await run({ bmc: deaf(60_000, early) });
  expect(result).toEqual({ kind: 'on', verified: true });
  expect(commands.at(-1)?.at).toBeLessThan(68_000);
});

test('a device that stays off is given up after 90 s', async () => {
  const { result, commands } = await run({ bmc: deaf(Infinity) });
  const reason = `bmc: status still reads off after ${commands.length} power-on commands`;
  expect(result).toEqual({ kind: 'failed', reason });
  expect(commands.at(-1)?.at).toBeGreaterThan(80_000);
  expect(commands.at(-1)?.at).toBeLessThan(90_000);
});

test('only the power supply that is still off gets further commands', async () => {
  const { result, commands } = await run({ a: deaf(20_000), b: deaf(0) });
  expect(result).toMatchObject({ kind: 'on' });
  expect(commands.filter(({ name }) => name === 'b')).toEqual([{ name: 'b', action: 'on', at: 0 }]);
});

test('a power supply that stays off is reported although the node boots', async () => {
  const { result } = await run({ a: deaf(Infinity), b: deaf(0) }, (now) => ({
    isOver: () => now() > 30_000,
  }));
  expect(result).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/^a: status still reads off/),
  });
});

test('no command is repeated once the node is alive', async () => {
  const { result, commands } = await run({ bmc: deaf(Infinity) }, (now) => ({
    isOver: () => now() > 12_000,
  }));
  expect(result).toEqual({ kind: 'stopped' });
  expect(commands.at(-1)?.at).toBeLessThanOrEqual(12_000);
});

test('a stop prevents everything but the first command and its reading', async () => {
  const { result, calls } = await run({ bmc: deaf(Infinity) }, () => ({ stop: AbortSignal.abort() }));
  expect(result).toEqual({ kind: 'stopped' });
  expect(calls.map(({ action }) => action)).toEqual(['on', 'status']);
});

test('a rejected login is not repeated', async () => {
  const { result, calls } = await run({ bmc: () => failed('login', 'wrong password') });
  expect(result).toEqual({ kind: 'failed', reason: 'bmc: wrong password' });
  expect(calls).toHaveLength(1);
});

test('an accepted command is not repeated while the power cannot be read', async () => {
  const { result, commands } = await run({
    bmc: (action) => (action === 'on' ? OK : failed('silent', 'mute')),
  });
  expect(result).toMatchObject({ kind: 'failed', reason: expect.stringContaining('cannot be read: mute') });
  expect(commands).toHaveLength(1);
});

test('a device without status gets the command until it accepts it, and is not verified', async () => {
  const busy = deaf(10_000, failed('refused', 'busy'));
  const { result, calls } = await run({ bmc: busy }, undefined, ['on', 'off', 'reboot']);
  expect(result).toEqual({ kind: 'on', verified: false });
  expect(calls.map(({ action }) => action)).toEqual(['on', 'on']);
});
