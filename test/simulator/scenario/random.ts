/**
 * Generates a random scenario from a seed: a cluster and about five minutes of frequent faults. All faults are repaired
 * at the end, and the cluster must then recover automatically.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import type { Planned, Simulation } from '#test/simulator/actions/action.ts';
import { advised } from './advice.ts';
import { bmcRestarts } from './bmc-restarts.ts';
import { type RandomCluster, randomCluster } from './cluster.ts';
import { combinedFaults } from './combined-faults.ts';
import { configEdits } from './config-edits.ts';
import { deafBmcs } from './deaf-bmcs.ts';
import { withDiscardedCopy } from './discarded-copies.ts';
import { evidenceFault, fastCluster, hardware } from './fast-failover.ts';
import { type Later, randomFault, soon } from './faults.ts';
import { migrations, withGuests } from './guests.ts';
import { hostFaults } from './hosts.ts';
import { keyRotations } from './key-rotations.ts';
import { withMemory } from './memory.ts';
import { withOptionalWitness, witnessOutages } from './optional-witness.ts';
import { pairFaults } from './pairs.ts';
import { partFailures, withParts } from './parts.ts';
import { readOnlyDisks } from './read-only-disks.ts';
import { withRealDefaults } from './real-defaults.ts';
import { reboots } from './reboots.ts';
import { restricts } from './restricts.ts';
import { shutdowns } from './shutdowns.ts';
import { withFailedStop } from './stop-failures.ts';
import { withdrawals, withStorage } from './storage.ts';
import { untestedWatchdogs, withBmcTimer, withWatchdogs } from './watchdogs.ts';
import { withYielding } from './yielding.ts';

const SHORTEST_MS = 200_000;
const LONGEST_MS = 320_000;
const FAST_SIZES: readonly number[] = [2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 4];

export interface SeedKind {
  /** The cluster size. Random by default. */
  readonly nodes?: number | undefined;
  /** Enables `fast_failover`, and favors the faults that produce or imitate its evidence. */
  readonly fastFailover?: boolean;
}

/** The same seed gives the same scenario on every machine. */
export function randomSimulation(seed: number, { nodes, fastFailover = false }: SeedKind = {}): Simulation {
  const dice = createDice(seed);
  const size = nodes ?? (fastFailover ? dice.pick(FAST_SIZES) : undefined);
  const plain = withOptionalWitness(seed, withParts(seed, randomCluster(dice.fork(), size)));
  const usual = withStorage(seed, withGuests(seed, withBmcTimer(seed, withWatchdogs(seed, plain))));
  const cluster = fastFailover ? fastCluster(dice.fork(), usual) : withRealDefaults(seed, usual);
  const length = Math.round(dice.between(SHORTEST_MS, LONGEST_MS) / 1_000) * 1_000;
  const plan: Planned[] = [
    ...untestedWatchdogs(seed, cluster),
    ...(fastFailover ? hardware(dice, cluster) : []),
    ...boots(dice, cluster),
  ];
  const pattern = dice.pick<readonly Pause[]>(fastFailover ? FAST_PATTERNS : PATTERNS);
  for (let at = 3_000 + soon(dice, 30_000); at < length; at += pause(dice, pattern)) {
    const invent =
      fastFailover && dice.chance(0.75) ? evidenceFault : dice.chance(0.4) ? combinedFaults : randomFault;
    plan.push(...placed(invent(dice, cluster), at, length));
  }
  plan.push(...restricts(seed, cluster, length), ...partFailures(seed, cluster, length));
  plan.push(...reboots(seed, cluster, length), ...shutdowns(seed, cluster, length));
  plan.push(...migrations(seed, cluster, length).filter(({ at }) => at < length));
  plan.push(...hostFaults(seed, cluster, length), ...pairFaults(seed, cluster, length));
  plan.push(...withdrawals(seed, cluster, length), ...witnessOutages(seed, cluster, length));
  plan.push(...bmcRestarts(seed, cluster, length), ...deafBmcs(seed, cluster, length));
  plan.push(...advised(seed, cluster, length), ...configEdits(seed, cluster, length));
  plan.push(...readOnlyDisks(seed, cluster, length), ...keyRotations(seed, cluster, length));
  // The sort is stable, so simultaneous actions keep their order.
  const simulation = { xml: cluster.xml, seed, plan: plan.sort((a, b) => a.at - b.at), length };
  return withMemory(
    withDiscardedCopy(withFailedStop(withYielding(simulation), cluster.nodes)),
    cluster.nodes,
  );
}

/** Boots all hosts at about the same time. Occasionally one boots much later. */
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

/** Fault patterns. Some give the cluster time to react, while others come in bursts with quiet periods between. */
const PATTERNS: readonly (readonly Pause[])[] = [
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

/** An early fence needs a healthy cluster before the fault, so these patterns leave more time to recover. */
const FAST_PATTERNS: readonly (readonly Pause[])[] = [
  [[20_000, 40_000]],
  [
    [500, 5_000],
    [20_000, 40_000],
  ],
  [
    [0, 2_000],
    [5_000, 15_000],
    [15_000, 30_000],
  ],
];

function pause(dice: Dice, pattern: readonly Pause[]): Millis {
  const [least, most] = dice.pick(pattern);
  return Math.round(dice.between(least, most) / 10) * 10;
}
