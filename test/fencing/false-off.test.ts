/** Cases in which a device's "off" is no proof, and cases in which it must remain one. Time is simulated. */
import { describe, expect, test } from 'vitest';
import type { FenceDevice } from '#src/config/model.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import { checkPower, powerOff, verify } from '#src/fencing/attempt.ts';
import type { AgentAnswer } from '#src/fencing/drivers/driver.ts';
import { longestRound } from '#src/fencing/one-round.ts';
import { type MethodPlan, planMethod } from '#src/fencing/plan.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import type { AttemptPorts } from '#src/fencing/readings.ts';
import { createClock } from '#src/sim/clock.ts';
import { device, method } from '#test/fencing/support/world.ts';
import { testDisk } from '#test/membership/support/disk.ts';

const POWER = ['on', 'off', 'reboot', 'status'];
const BMC = device({ agent: 'fence_ipmi' });
const never = new AbortController().signal;

function planOf(one: FenceDevice, actions: readonly string[] | undefined): MethodPlan {
  const metadata = actions && { name: one.agent, actions: new Set(actions), parameters: new Map() };
  const plan = planMethod(method('m', one), 'configured', () => metadata);
  return plan.kind === 'plan' ? plan : expect.fail(plan.reason);
}

/** A host that responds until `aliveUntil`, and a device that reports "off" from `onUntil` on. */
function setUp(aliveUntil = 0, onUntil = 0) {
  const { timeline, life } = testDisk();
  const clock = createClock(timeline, 0, life);
  const began = clock.now();
  const readAt: number[] = [];
  const contradicted: string[] = [];
  const ports: AttemptPorts = {
    clock,
    report: () => {},
    trust: () => 'trusted',
    async call(_, action) {
      if (action !== 'status') return { kind: 'ok', text: '', readOff: true, ms: 0 };
      readAt.push(Math.round(clock.now() - began));
      return { kind: 'power', on: clock.now() - began < onUntil, ms: 0 };
    },
    liveness: {
      check: async () => (clock.now() - began < aliveUntil ? 'it responds to ping' : undefined),
      contradicted: (devices) => contradicted.push(...devices.map(({ name }) => name)),
    },
  };
  const finish = async <T>(work: Promise<T>): Promise<T> => {
    await timeline.run(120_000, () => {});
    return work;
  };
  const attempt = async (plan: MethodPlan) => {
    const result = await powerOff(ports, plan, never);
    return result.kind === 'sent' ? verify(ports, plan, result.readOff, never) : result;
  };
  return {
    readAt,
    contradicted,
    fence: (plan: MethodPlan) => finish(attempt(plan)),
    checkPower: (plan: MethodPlan) => finish(checkPower(ports, [plan], never)),
  };
}

describe('a host that responds after the reading', () => {
  test.each([
    ['a power agent', 'fence_apc', POWER, 'failed'],
    ['an agent without metadata', 'fence_own', undefined, 'failed'],
    ['an agent that can only reboot', 'fence_rcd_serial', ['reboot'], 'failed'],
    ['a storage agent', 'fence_scsi', ['on', 'off', 'status'], 'proven'],
    ['a storage agent whose metadata could not be read', 'fence_scsi', undefined, 'proven'],
    ['kdump', 'fence_kdump', ['off'], 'proven'],
  ])('with %s', async (_, agent, actions, kind) => {
    expect(await setUp(Infinity).fence(planOf(device({ agent }), actions))).toMatchObject({ kind });
  });

  test('discredits the device', async () => {
    const { fence, contradicted } = setUp(Infinity);
    expect(await fence(planOf(BMC, POWER))).toMatchObject({
      reason: expect.stringContaining('it responds to ping'),
    });
    expect(contradicted).toEqual([BMC.name]);
  });

  test('only delays the proof if it falls silent soon', async () => {
    const { fence, contradicted, readAt } = setUp(4_000);
    expect(await fence(planOf(BMC, POWER))).toMatchObject({ kind: 'proven' });
    expect(readAt.at(-2)).toBeGreaterThanOrEqual(4_000);
    expect(contradicted).toEqual([]);
  });

  test('does not discredit a slow device with its last packets', async () => {
    const { fence, contradicted } = setUp(22_000, 20_000);
    expect(await fence(planOf(BMC, POWER))).toMatchObject({ kind: 'proven' });
    expect(contradicted).toEqual([]);
  });

  test('is not "already off"', async () => {
    expect(await setUp(Infinity).checkPower(planOf(BMC, POWER))).toEqual({ kind: 'nothing' });
    expect(await setUp().checkPower(planOf(BMC, POWER))).toMatchObject({ kind: 'found' });
  });
});

test('a storage device is not turned on after the fence when its metadata could not be read', () => {
  expect(planOf(device({ agent: 'fence_scsi' }), undefined).on).toEqual([]);
});

test('Redfish waits a minute for a cached power state to change', async () => {
  const plan = planOf(device({ agent: 'fence_redfish_builtin', attributes: {} }), POWER);
  expect(await setUp(0, 55_000).fence(plan)).toMatchObject({ kind: 'proven' });
  expect(await setUp(0, 65_000).fence(plan)).toMatchObject({ kind: 'failed' });
});

describe('power_wait', () => {
  const waiting = device({ agent: 'fence_ipmi', attributes: { power_wait: '30', power_timeout: '40' } });

  test('passes before both readings that count', async () => {
    const { fence, readAt } = setUp();
    expect(await fence(planOf(waiting, POWER))).toMatchObject({ kind: 'proven' });
    expect(readAt).toEqual([30_000, 30_000]);
  });

  test('passes between the readings of a node that is found off', async () => {
    const fixture = setUp();
    await fixture.checkPower(planOf(waiting, POWER));
    expect(fixture.readAt).toEqual([0, 30_000]);
  });

  test('is left to an external agent', async () => {
    const { fence, readAt } = setUp();
    await fence(planOf({ ...waiting, agent: 'fence_ipmilan' }, POWER));
    expect(readAt).toEqual([0]);
  });

  test('extends the timeouts, together with power_timeout', () => {
    expect(landingTime([method('m', waiting)])).toBe(70_000);
    expect(longestRound([method('m', waiting)]) - longestRound([method('m', BMC)])).toBe(50_000);
  });
});

describe('after an outage of the device', () => {
  const STEPS = {
    silent: ['status', { kind: 'failed', failure: 'silent', reason: '', ms: 0 }],
    on: ['status', { kind: 'power', on: true, ms: 0 }],
    off: ['status', { kind: 'power', on: false, ms: 0 }],
    accepted: ['off', { kind: 'ok', text: '', ms: 0 }],
  } as const satisfies Record<string, readonly [string, AgentAnswer]>;

  test.each<[string, readonly (keyof typeof STEPS | number)[], string]>([
    ['a new "off" does not count', ['silent', 'accepted', 'off', 29_000, 'off'], 'settling'],
    ['a stable "off" counts', ['silent', 'off', 31_000, 'off'], 'trusted'],
    ['another outage restarts the wait', ['silent', 'off', 31_000, 'silent', 'off'], 'settling'],
    ['"off" counts after "on"', ['silent', 'on', 'accepted', 'off'], 'trusted'],
    ['"off" counts if the power-off caused the outage', ['accepted', 'silent', 35_000, 'off'], 'trusted'],
  ])('%s', async (_, steps, trust) => {
    const { timeline, life } = testDisk();
    const outages = outagesOf(createClock(timeline, 0, life), BMC, 'node2');
    for (const step of steps) {
      if (typeof step === 'number') await timeline.run(step, () => {});
      else outages.record(STEPS[step][0], STEPS[step][1]);
    }
    expect(outages.trust()).toBe(trust);
  });

  test.each<[string, readonly (keyof typeof STEPS | 'gap' | 'error' | number)[], string, string]>([
    [
      'a short gap counts only against early readings',
      ['on', 45_000, 'gap', 4_000, 'gap', 'off'],
      'failed',
      'trusted',
    ],
    ['a gap that has not ended makes the fence read first', ['on', 1_000, 'gap'], 'failed', 'failed'],
    ['a gap that ends late is an outage', ['on', 'gap', 16_000, 'off'], 'settling', 'settling'],
    ['"on" clears a gap', ['on', 'gap', 'on', 'off'], 'trusted', 'trusted'],
    [
      'a gap that lasts until the fence is an outage',
      ['on', 'gap', 9_000, 'silent', 'off'],
      'settling',
      'settling',
    ],
    ['a long gap is an outage', ['on', 'gap', 16_000, 'gap', 'off'], 'settling', 'settling'],
    ['a gap is an outage without a recent check', ['on', 61_000, 'gap', 'off'], 'settling', 'settling'],
    ['a gap does not excuse an earlier outage', ['on', 'silent', 'gap', 'off'], 'settling', 'settling'],
    ['an error is no gap', ['on', 'error', 'off'], 'settling', 'settling'],
  ])('while the node is late, %s', async (_, steps, early, forFence) => {
    const { timeline, life } = testDisk();
    const outages = outagesOf(createClock(timeline, 0, life), BMC, 'node2');
    for (const step of steps) {
      if (typeof step === 'number') await timeline.run(step, () => {});
      else if (step === 'gap') outages.record('status', STEPS.silent[1], true);
      else if (step === 'error') outages.record('status', { ...STEPS.silent[1], failure: 'refused' }, true);
      else outages.record(STEPS[step][0], STEPS[step][1]);
    }
    expect([outages.trust(true), outages.trust()]).toEqual([early, forFence]);
  });
});

test('a device that rejects the login is called once per step', async () => {
  const { timeline, life } = testDisk();
  const calls: string[] = [];
  const ports: AttemptPorts = {
    clock: createClock(timeline, 0, life),
    report: () => {},
    trust: () => 'trusted',
    async call(_, action) {
      calls.push(action);
      return { kind: 'failed', failure: 'login', reason: 'wrong password', ms: 0 };
    },
  };
  const plan = planOf(BMC, POWER);
  expect(await powerOff(ports, plan, never)).toMatchObject({ kind: 'failed', reason: 'wrong password' });
  expect(calls.splice(0)).toEqual(['off']);
  expect(await verify(ports, plan, false, never)).toMatchObject({ kind: 'failed' });
  expect(calls.splice(0)).toEqual(['status']);
  const refused = new Set<string>();
  await checkPower(ports, [plan], never, refused);
  await checkPower(ports, [plan], never, refused);
  expect(calls).toEqual(['status']);
});
