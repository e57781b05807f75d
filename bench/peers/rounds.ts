/**
 * Measures several cluster managers in rounds. Booting and joining is mostly waiting, so the other managers do it
 * concurrently. Each cluster then loses a node while the rest are idle, so background load affects all of them equally.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { progress } from '../lib/stats.ts';
import { otherThan, startsOf } from './hosts.ts';

export interface Contender {
  readonly name: string;
  /** A description of its tuning, for the report. */
  readonly settings: string;
  /** Resolves when both nodes are idle members and one of them runs that many services. */
  ready(services: number): Promise<Cluster>;
  /** Destroys the cluster that `ready` created. */
  end(): Promise<void>;
}

export interface Cluster {
  readonly lab: Lab;
  /** The node that runs the services. */
  readonly holder: string;
  /** When the survivor reported the holder as fenced, at or after `since`, in ms since 1970. */
  confirmed(since: number): Promise<number>;
  /** When it declared the holder dead, and the fence agent's run time. Absent if the manager does not report them. */
  verdict?(since: number): Promise<{ readonly at: number; readonly agentMs: number }>;
}

/** All in ms. */
export interface Takeover {
  readonly killToStart: number;
  readonly fencedToAllStarted: number;
  /** Unlike kill to start, it does not depend on where between two heartbeats the node died. */
  readonly verdictToStart: number;
  /** The same, minus the fence agent's run time. */
  readonly overhead: number;
}

/** The pause before each kill, which lets the previous takeover finish. */
const CALM_MS = 400;
/** Random jitter for that pause, because a node can die at any point between two heartbeats. */
const PHASE_MS = 200;
/** The polling interval. The timestamp file holds the exact times, so faster polling would only waste CPU. */
const POLL_MS = 100;
/** The wait between the last boot and the first kill, because a new cluster is still checking its devices. */
const SETTLE_MS = 1_500;

class UnsafeStart extends Error {}

/**
 * Measures one takeover per contender and round, keyed by the contender's name. A failed round is reported and skipped,
 * and the contender starts the next round with a new cluster. The `own` contenders boot sequentially, and in the first
 * round alone, because concurrent boots would distort the device timings from which Picket derives its fence delay.
 */
export async function measure(
  own: readonly Contender[],
  peers: readonly Contender[],
  { services, rounds }: { readonly services: number; readonly rounds: number },
): Promise<ReadonlyMap<string, readonly Takeover[]>> {
  const all = [...own, ...peers];
  const results = new Map(all.map(({ name }) => [name, [] as Takeover[]]));
  try {
    for (let round = 1; round <= rounds; round++) {
      const clusters = new Map<Contender, Cluster>();
      const boot = (one: Contender): Promise<void> =>
        attempt(one, async () => {
          const begin = performance.now();
          clusters.set(one, await one.ready(services));
          progress(
            `round ${round}, ${one.name}: ready in ${((performance.now() - begin) / 1_000).toFixed(1)} s`,
          );
        });
      const booting = Promise.all(peers.map(boot));
      if (round === 1) await booting;
      for (const one of own) await boot(one);
      await Promise.all([booting, sleep(SETTLE_MS)]);
      for (const one of all) {
        const cluster = clusters.get(one);
        if (cluster === undefined) continue;
        await sleep(CALM_MS + PHASE_MS * Math.random());
        await attempt(one, async () => {
          const times = await takeover(one.name, cluster, services);
          results.get(one.name)?.push(times);
          progress(`round ${round}, ${one.name}: ${formatTimes(times)}`);
        });
      }
    }
    return results;
  } finally {
    await Promise.all(all.map((one) => one.end()));
  }
}

async function attempt(contender: Contender, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (error instanceof UnsafeStart) throw error;
    progress(`${contender.name}: skipping this round: ${String(error)}`);
    await contender.end();
  }
}

function formatTimes(times: Takeover): string {
  return Object.entries(times)
    .filter(([, ms]) => !Number.isNaN(ms))
    .map(([name, ms]) => `${name} ${Math.round(ms)}`)
    .join(', ');
}

/** Kills the holder, which stays down. Rejects when a service started before the holder's BMC had cut the power. */
async function takeover(name: string, cluster: Cluster, services: number): Promise<Takeover> {
  const { lab, holder } = cluster;
  const survivor = otherThan(lab, holder);
  await lab.setBootDelay(holder, 'never');
  const killed = await lab.kill(holder);
  const times = await until(
    `${name}: all services on ${survivor}`,
    async () => {
      const starts = (await startsOf(lab)).filter(({ at, node }) => at >= killed && node === survivor);
      const isAll = new Set(starts.map(({ resource }) => resource)).size >= services;
      return isAll ? starts.map(({ at }) => at) : undefined;
    },
    20_000 + 300 * services,
    () => lastOutput(lab, 2_000),
    POLL_MS,
  );
  const first = Math.min(...times);
  const off = (await lab.powerLog(holder)).find(({ at, what }) => at >= killed && what === 'off');
  if (off === undefined || first < off.at)
    throw new UnsafeStart(
      `STARTED BEFORE THE FENCE: ${name}: kill ${killed}, off ${off?.at}, first start ${first}`,
    );
  const { at = Number.NaN, agentMs = 0 } = (await cluster.verdict?.(killed)) ?? {};
  return {
    killToStart: first - killed,
    fencedToAllStarted: Math.max(...times) - (await cluster.confirmed(killed)),
    verdictToStart: first - at,
    overhead: first - at - agentMs,
  };
}
