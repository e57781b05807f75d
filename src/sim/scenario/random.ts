/**
 * Random scenarios: a cluster, and some five minutes dense with faults, from a seed alone. They end with everything
 * repaired, so that the cluster has to recover by itself.
 */
import type { Millis } from '#src/host/ports.ts';
import type { Planned, Simulation } from '#src/sim/action.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import { advised } from './advice.ts';
import { bmcRestarts } from './bmc-restarts.ts';
import { type RandomCluster, randomCluster } from './cluster.ts';
import { combinedFaults } from './combined-faults.ts';
import { withDiscardedCopy } from './discarded-copies.ts';
import { type Later, randomFault, soon } from './faults.ts';
import { migrations, withGuests } from './guests.ts';
import { hostFaults } from './hosts.ts';
import { pairFaults } from './pairs.ts';
import { partFailures, withParts } from './parts.ts';
import { reboots } from './reboots.ts';
import { restricts } from './restricts.ts';
import { withdrawals, withStorage } from './storage.ts';
import { withWatchdogs } from './watchdogs.ts';

const SHORTEST_MS = 200_000;
const LONGEST_MS = 320_000;

/** The same seed gives the same scenario, on every machine. `nodes`: clusters of that size only. */
export function randomSimulation(seed: number, { nodes }: { readonly nodes?: number } = {}): Simulation {
  const dice = createDice(seed);
  const plain = withParts(seed, randomCluster(dice.fork(), nodes));
  const cluster = withStorage(seed, withGuests(seed, withWatchdogs(seed, plain)));
  const length = Math.round(dice.between(SHORTEST_MS, LONGEST_MS) / 1_000) * 1_000;
  const plan: Planned[] = [...boots(dice, cluster)];
  const temper = dice.pick<readonly Pause[]>(TEMPERS);
  for (let at = 3_000 + soon(dice, 30_000); at < length; at += pause(dice, temper)) {
    const found = dice.chance(0.4) ? combinedFaults(dice, cluster) : randomFault(dice, cluster);
    plan.push(...placed(found, at, length));
  }
  plan.push(...restricts(seed, cluster, length), ...partFailures(seed, cluster, length));
  plan.push(...reboots(seed, cluster, length));
  plan.push(...migrations(seed, cluster, length).filter(({ at }) => at < length));
  plan.push(...hostFaults(seed, cluster, length), ...pairFaults(seed, cluster, length));
  plan.push(...withdrawals(seed, cluster, length));
  plan.push(...bmcRestarts(seed, cluster, length));
  plan.push(...advised(seed, cluster, length));
  // Sorting is stable: within one instant the order of the plan stays.
  return withDiscardedCopy({ xml: cluster.xml, seed, plan: plan.sort((a, b) => a.at - b.at), length });
}

/** Boots all hosts, mostly at once; sometimes one comes much later. */
function boots(dice: Dice, { nodes }: RandomCluster): readonly Planned[] {
  const late = dice.chance(0.15) ? dice.pick(nodes) : undefined;
  return nodes.map((node) => ({
    at: node === late ? 10_000 + soon(dice, 40_000) : soon(dice, 1_500),
    what: { kind: 'power-on', node },
  }));
}

function placed(found: readonly Later[], at: Millis, length: Millis): readonly Planned[] {
  return found
    .filter(({ after }) => at + after < length)
    .map(({ after, what }) => ({ at: Math.round(at + after), what }));
}

/** Shortest and longest time until the next fault. */
type Pause = readonly [Millis, Millis];

/** Rhythms of faults: some give the cluster time to act, some come in bursts with peace between them. */
const TEMPERS: readonly (readonly Pause[])[] = [
  [
    [0, 500],
    [1_000, 8_000],
    [10_000, 30_000],
  ],
  [
    [1_000, 10_000],
    [20_000, 40_000],
  ],
  [
    [0, 300],
    [0, 2_000],
    [15_000, 40_000],
  ],
  [
    [0, 500],
    [3_000, 12_000],
  ],
];

function pause(dice: Dice, temper: readonly Pause[]): Millis {
  const [least, most] = dice.pick(temper);
  return Math.round(dice.between(least, most) / 10) * 10;
}
