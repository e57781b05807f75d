/** Runs trials in rounds. Each trial gets a new cluster, and all clusters of a round boot before the first fault. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createLab, type Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { progress } from '../lib/stats.ts';
import type { Contender } from './contender.ts';
import { type Cluster, type Fault, type Outcome, UnsafeStart } from './faults.ts';

export interface Trial {
  readonly label: string;
  readonly contender: Contender;
  readonly fault: Fault;
  readonly services: number;
  /** The time after which the next trial starts while this one is in progress. Without it, the trial runs alone. */
  readonly overlapAfterMs: number | undefined;
  /** One entry for each valid round. */
  readonly outcomes: Outcome[];
}

/** The range of the random pause before each fault, because a node can fail at any point between two heartbeats. */
const PHASE_MS = 1_000;
/** The wait between the last boot and the first fault, because a new cluster is still checking its devices. */
const SETTLE_MS = 8_000;
/**
 * A cluster boots when the previous one is ready, or after this time. Simultaneous boots overload the machine, and a
 * daemon that has seen a slow BMC or has stalled takes no shortcuts for a while.
 */
const STAGGER_MS = 10_000;
const BOOT_MS = 180_000;
const POLL_MS = 500;

export const isAlone = ({ overlapAfterMs }: Trial): boolean => overlapAfterMs === undefined;

/** Runs each trial once. A failed trial is reported and skipped, but an unsafe start rejects. */
export async function runRound(round: number, trials: readonly Trial[]): Promise<void> {
  const labs: Lab[] = [];
  const skip = ({ label }: Trial, error: unknown): undefined => {
    if (error instanceof UnsafeStart) throw error;
    progress(`round ${round}, ${label}: skipped: ${String(error)}`);
  };
  try {
    const begin = performance.now();
    // Pacemaker's trials come last, but its clusters take longest to boot.
    const order = trials.some(isAlone) ? trials : trials.toReversed();
    const boots = new Map<Trial, Promise<Cluster | undefined>>();
    for (const trial of order) {
      const booted = boot(trial, labs).catch((error) => skip(trial, error));
      boots.set(trial, booted);
      await Promise.race([booted, sleep(STAGGER_MS)]);
    }
    const clusters = await Promise.all(trials.map(async (trial) => boots.get(trial)));
    progress(
      `round ${round}: ${trials.length} clusters booted in ${Math.round((performance.now() - begin) / 1_000)} s`,
    );
    await sleep(SETTLE_MS);
    const running: Promise<void>[] = [];
    for (const [index, trial] of trials.entries()) {
      const cluster = clusters[index];
      if (cluster === undefined) continue;
      if (isAlone(trial)) await Promise.all(running);
      await sleep(PHASE_MS * Math.random());
      const record = (outcome: Outcome): void => {
        trial.outcomes.push(outcome);
        progress(`round ${round}, ${trial.label}: ${format(outcome)}`);
      };
      running.push(trial.fault(cluster).then(record, (error) => skip(trial, error)));
      const overlap = trial.overlapAfterMs === undefined ? [] : [sleep(trial.overlapAfterMs)];
      await Promise.race([Promise.all(running), ...overlap]);
    }
    await Promise.all(running);
  } finally {
    await Promise.all(labs.map((lab) => lab.destroy()));
  }
}

async function boot({ contender, services }: Trial, labs: Lab[]): Promise<Cluster> {
  const lab = await createLab(contender.hardware);
  labs.push(lab);
  await contender.install(lab, services);
  await Promise.all(lab.nodes.map((node) => lab.boot(node)));
  const holder = await until(
    'both nodes steady, and the services on one',
    () => contender.holder(lab, services),
    BOOT_MS,
    () => lastOutput(lab, 2_000),
    POLL_MS,
  );
  // A fenced node stays down, because its boot would compete with the measurements for the CPUs.
  for (const node of lab.nodes) await lab.setBootDelay(node, 'never');
  return { contender, lab, services, holder };
}

function format(outcome: Outcome): string {
  return Object.entries(outcome)
    .filter(([, value]) => !Number.isNaN(value))
    .map(([name, value]) => `${name} ${Math.round(value)}`)
    .join(', ');
}
