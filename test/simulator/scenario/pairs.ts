/**
 * Adds faults specific to two-node clusters to some random scenarios: BMCs that cut the power seconds after
 * acknowledging, a node that dies while its peer's daemon restarts, and a power outage after which only one host boots.
 * A separate random generator leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { type Invent, later, now, pair, soon } from './faults.ts';
import { hasFeature } from './features.ts';

const SALT = 0x2a1;
const LATE_MS: readonly Millis[] = [500, 1_000, 2_000, 3_000, 4_000, 5_000, 8_000];

export function pairFaults(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (cluster.nodes.length !== 2 || !hasFeature(seed, 'pairFaults')) return [];
  const dice = createDice(seed ^ SALT);
  const ms = dice.pick(LATE_MS);
  const isLate = dice.chance(0.7);
  const plan: Planned[] = isLate
    ? cluster.nodes.map((node) => ({ at: 0, what: { kind: 'device', node, mode: 'late', ms } }))
    : [];
  for (let at = 30_000 + dice.below(30_000); at < length; at += 40_000 + dice.below(60_000))
    for (const { after, what } of dice.pick(FAULTS)(dice, cluster)) plan.push({ at: at + after, what });
  return plan.filter((planned) => planned.at < length);
}

const cutApart: Invent = (dice, cluster) => {
  const [from, to] = pair(dice, cluster);
  return [
    ...now({ kind: 'cut', from, to, oneWay: dice.chance(0.2) }),
    ...later(cluster.deadtime + 5_000 + soon(dice, 30_000), { kind: 'heal' }),
  ];
};

/** A node dies while its peer's daemon restarts. The restart is short, but happens on each node in every upgrade. */
const diesDuringRestart: Invent = (dice, cluster) => {
  const [restarts, dies] = pair(dice, cluster);
  const way = dice.pick(['restart-daemon', 'kill-daemon'] as const);
  const stop = way === 'kill-daemon' ? ({ kind: way, node: restarts, restart: true } as const) : undefined;
  return [
    ...now(stop ?? { kind: 'restart-daemon', node: restarts }),
    ...later(dice.below(3_000), { kind: 'power-off', node: dies }),
    ...later(30_000 + soon(dice, 30_000), { kind: 'power-on', node: dies }),
  ];
};

/** Mains power returns for both hosts, but only one has a BMC that is set to power it on automatically. */
const oneReturns: Invent = (dice, cluster) => {
  const [first, other] = pair(dice, cluster);
  const back = 2_000 + soon(dice, 10_000);
  return [
    ...now({ kind: 'power-off', node: first }),
    ...later(soon(dice, 2 * cluster.deadtime), { kind: 'power-off', node: other }),
    ...later(2 * cluster.deadtime + back, { kind: 'power-on', node: first }),
    ...(dice.chance(0.5) ? later(40_000 + soon(dice, 40_000), { kind: 'power-on', node: other }) : []),
  ];
};

const FAULTS: readonly Invent[] = [cutApart, cutApart, diesDuringRestart, oneReturns];
