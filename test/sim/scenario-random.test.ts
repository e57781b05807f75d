/** Random scenarios: the same for the same seed, of every size, with faults of every kind; and how a failing one gets smaller. */
import { describe, expect, test } from 'vitest';
import type { Action, Simulation } from '#src/sim/action.ts';
import { readSimulationConfig } from '#src/sim/scenario/config.ts';
import { randomSimulation } from '#src/sim/scenario/random.ts';
import { shrink } from '#src/sim/scenario/shrink.ts';

const MANY: readonly Simulation[] = Array.from({ length: 400 }, (_, seed) => randomSimulation(seed));

function counted<T>(values: readonly T[]): ReadonlyMap<T, number> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

function sizeOf({ xml }: Simulation): number {
  return readSimulationConfig(xml, 'scenario').config.nodes.length;
}

describe('random stories', () => {
  test('are the same for the same seed, and others for others', () => {
    expect(randomSimulation(5)).toEqual(randomSimulation(5));
    expect(randomSimulation(6)).not.toEqual(randomSimulation(5));
  });

  test('are about clusters of every size, and of the size that is asked for', () => {
    const sizes = counted(MANY.map(sizeOf));
    expect([...sizes.keys()].sort()).toEqual([2, 3, 4, 5, 6, 7]);
    expect(Math.min(...sizes.values())).toBeGreaterThan(MANY.length / 40);
    expect([1, 2, 3, 4].map((seed) => sizeOf(randomSimulation(seed, { nodes: 5 })))).toEqual([5, 5, 5, 5]);
  });

  test('let everything happen that can happen', () => {
    const kinds = counted(MANY.flatMap(({ plan }) => plan.map(({ what }) => what.kind)));
    // A new kind does not compile here before somebody has thought of it.
    // Moved to a host without a member, a guest would be found by nobody: libvirt's hook refuses that, and no hook is here.
    // Who vouches without a look is wrong where Picket sees no more than he does.
    // What Picket does not start, nobody unmounts for a node that leaves.
    // A manual start breaks S1 regardless of what Picket does.
    // Kernels differ only in clusters with a shared file system, which have higher seeds.
    type Never = 'by-hand' | 'manual-start' | 'confirm-blindly' | 'mount' | 'unmount' | 'kernel';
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
      'follow-advice': true,
      interface: true,
      socket: true,
      mtu: true,
      key: true,
      reinstall: true,
    };
    expect(Object.keys(all).filter((kind) => (kinds.get(kind as Action['kind']) ?? 0) < 5)).toEqual([]);
  });

  test('tell of a few minutes in the order of time, dense with faults', () => {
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

describe('a failing story', () => {
  function withCrash(): Simulation {
    // What a service depends on can't be taken away.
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

  test('is reduced to what breaks the rule, with a small cluster', async () => {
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

  test('stays as it is when nothing smaller breaks, or when there is no time', async () => {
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
