/** Random scenarios are reproducible, cover all cluster sizes and faults, and can be shrunk when they fail. */
import { describe, expect, test } from 'vitest';
import type { Action, Simulation } from '#test/simulator/actions/action.ts';
import { readScenarioConfig, readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { randomSimulation } from '#test/simulator/scenario/random.ts';
import { shrink } from '#test/simulator/scenario/shrink.ts';

const MANY: readonly Simulation[] = Array.from({ length: 400 }, (_, seed) => randomSimulation(seed));

function counted<T>(values: readonly T[]): ReadonlyMap<T, number> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

function sizeOf({ xml }: Simulation): number {
  return readSimulationConfig(xml, 'scenario').config.nodes.length;
}

describe('random scenarios', () => {
  test('are identical for the same seed and differ between seeds', () => {
    expect(randomSimulation(5)).toEqual(randomSimulation(5));
    expect(randomSimulation(6)).not.toEqual(randomSimulation(5));
  });

  test('use clusters of every size, or of the requested size', () => {
    const sizes = counted(MANY.map(sizeOf));
    expect([...sizes.keys()].sort()).toEqual([2, 3, 4, 5, 6, 7]);
    expect(Math.min(...sizes.values())).toBeGreaterThan(MANY.length / 40);
    expect([1, 2, 3, 4].map((seed) => sizeOf(randomSimulation(seed, { nodes: 5 })))).toEqual([5, 5, 5, 5]);
  });

  test('include every kind of action', () => {
    const kinds = counted(MANY.flatMap(({ plan }) => plan.map(({ what }) => what.kind)));
    // A new kind does not compile until it is listed here. The kinds in Never are excluded for these reasons:
    // A guest moved to a host without a member would not be found. The libvirt hook prevents that, but is not simulated.
    // Picket cannot detect a false confirm-down if it has no evidence of its own.
    // Nothing unmounts a manually mounted file system when its node leaves.
    // A manual start breaks S1 regardless of what Picket does.
    // Only written scenarios have a backup, a missing unit, a dead DRBD disk, a guest on a bridge or mixed deadtimes.
    // Flapping links and watchdog faults occur only in the seeds for fast failover, and untested watchdogs in higher seeds.
    type Never =
      | 'backup'
      | 'deadtime'
      | 'fast-failover'
      | 'flap'
      | 'watchdog-clock'
      | 'watchdog-lost'
      | 'watchdog-resets'
      | 'watchdog-untested'
      | 'watchdog-latency'
      | 'ipmi-latency'
      | 'manual-migration'
      | 'manual-start'
      | 'restart-network'
      | 'confirm-blindly'
      | 'mount'
      | 'unmount'
      | 'unit'
      | 'drbd-timeout'
      | 'drbd-backing'
      | 'drbd-disk';
    const all: { readonly [Kind in Exclude<Action['kind'], Never>]: true } = {
      'power-on': true,
      'power-off': true,
      reset: true,
      'kill-daemon': true,
      'start-daemon': true,
      'restart-daemon': true,
      leave: true,
      pause: true,
      'stop-daemon': true,
      cut: true,
      isolate: true,
      split: true,
      heal: true,
      loss: true,
      latency: true,
      'break-sessions': true,
      replay: true,
      'unauthenticated-peer': true,
      'ping-target': true,
      witness: true,
      device: true,
      'device-path': true,
      disk: true,
      tear: true,
      corrupt: true,
      clock: true,
      crash: true,
      behave: true,
      operator: true,
      fence: true,
      'confirm-down': true,
      'use-data': true,
      'resolve-split-brain': true,
      standby: true,
      restrict: true,
      reboot: true,
      'reboot-all': true,
      drill: true,
      'watchdog-drill': true,
      'config-edit': true,
      'key-rotate': true,
      memory: true,
      kernel: true,
      'drbd-outdate': true,
      shutdown: true,
      'cancel-shutdown': true,
      'follow-advice': true,
      interface: true,
      socket: true,
      mtu: true,
      key: true,
      reinstall: true,
    };
    expect(Object.keys(all).filter((kind) => (kinds.get(kind as Action['kind']) ?? 0) < 5)).toEqual([]);
  });

  test.each([
    'standby',
    'restrict',
    'reboot',
    'reboot-all',
    'drill',
    'shutdown',
    'config-edit',
    'key-rotate',
    'memory',
  ])('combine %s with guests, independently of a shutdown', (kind) => {
    const has = ({ plan }: Simulation, wanted: string): boolean =>
      plan.some(({ what }) => what.kind === wanted);
    const found = MANY.filter((one) => one.xml.includes('<simguest') && has(one, kind));
    expect(found.length).toBeGreaterThanOrEqual(5);
    expect(found.some((one) => !has(one, 'shutdown'))).toBe(kind !== 'shutdown');
  });

  test.each(['<method name="self"', '<simfs', '-part"'])('combine %s with guests', (text) => {
    expect(
      MANY.filter(({ xml }) => xml.includes('<simguest') && xml.includes(text)).length,
    ).toBeGreaterThanOrEqual(5);
  });

  test('from seed 500 also have the real defaults and untested watchdogs', () => {
    const later = Array.from({ length: 100 }, (_, index) => randomSimulation(500 + index));
    const configs = later.map(({ xml }) => readScenarioConfig(xml, 'scenario').config);
    expect(new Set(configs.flatMap(({ implied = [] }) => implied))).toEqual(
      new Set(['fast_failover', 'optional', 'lease', 'network_probes']),
    );
    expect(later.some(({ plan }) => plan.some(({ what }) => what.kind === 'watchdog-untested'))).toBe(true);
  });

  test('span a few minutes in chronological order, with frequent faults', () => {
    for (const { plan, length } of MANY) {
      expect(length).toBeGreaterThanOrEqual(200_000);
      expect(length).toBeLessThanOrEqual(580_000);
      expect(plan).toEqual(plan.toSorted((a, b) => a.at - b.at));
      expect(plan.length).toBeGreaterThan(10);
    }
    const all = MANY.reduce((sum, { plan }) => sum + plan.length, 0);
    expect(all / MANY.length).toBeGreaterThan(60);
  });
});

describe('a failing scenario', () => {
  function withCrash(): Simulation {
    // A service that another service depends on cannot be removed.
    const isAlone = (simulation: Simulation): boolean =>
      readSimulationConfig(simulation.xml, 'scenario').config.services.every(
        ({ depend }) => depend.length === 0,
      );
    const found = MANY.find(
      (simulation) =>
        sizeOf(simulation) === 5 && simulation.plan.filter(isCrash).length >= 2 && isAlone(simulation),
    );
    if (found === undefined) throw new Error('no such story');
    return found;
  }
  const isCrash = ({ what }: Simulation['plan'][number]): boolean => what.kind === 'crash';

  test('is reduced to the actions that violate the rule, on a small cluster', async () => {
    const simulation = withCrash();
    const last = simulation.plan.findLast(isCrash);
    const small = await shrink(simulation, {
      brokeAt: simulation.length,
      mayGoOn: () => true,
      breaks: async ({ plan }) => plan.filter(isCrash).some(({ what }) => what === last?.what),
    });
    expect(small.plan.map(({ what }) => what)).toEqual([last?.what]);
    const { services, nodes } = readSimulationConfig(small.xml, 'small').config;
    const crashed = last?.what.kind === 'crash' ? last.what.service : '';
    expect(services.map(({ id }) => id)).toEqual([crashed]);
    expect(nodes).toHaveLength(1);
  });

  test('is unchanged if no smaller scenario fails or if time runs out', async () => {
    const simulation = withCrash();
    const same = await shrink(simulation, {
      brokeAt: simulation.length,
      mayGoOn: () => true,
      breaks: async () => false,
    });
    expect(same).toEqual(simulation);
    const hurried = await shrink(simulation, { brokeAt: 0, mayGoOn: () => false, breaks: async () => true });
    expect(hurried).toEqual(simulation);
  });
});
