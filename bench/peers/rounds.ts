/**
 * Measures several cluster managers in rounds. Booting and joining is mostly waiting, so the peers do that at once; then each loses a
 * node in its turn while the others idle. So whatever else the machine does meets all of them alike.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { progress } from '../lib/stats.ts';
import { otherThan, startsOf } from './hosts.ts';

export interface Contender {
  readonly name: string;
  /** How it is tuned, in words for the result. */
  readonly settings: string;
  /** Resolves when both nodes are members with nothing left to do, and one of them runs that many services. */
  ready(services: number): Promise<Cluster>;
  /** Takes down what `ready` has made. */
  end(): Promise<void>;
}

export interface Cluster {
  readonly lab: Lab;
  /** The node that runs the services. */
  readonly holder: string;
  /** When the cluster manager of the other node said that the holder is fenced, not before `since`; ms since 1970. */
  confirmed(since: number): Promise<number>;
  /** When it called the holder dead, and how long the calls of the fence agent took; absent where it does not tell. */
  verdict?(since: number): Promise<{ readonly at: number; readonly agentMs: number }>;
}

/** All in ms. */
export interface Takeover {
  readonly killToStart: number;
  readonly fencedToAllStarted: number;
  /** Unlike kill to start, it does not depend on where between two heartbeats the node died. */
  readonly verdictToStart: number;
  /** The same, less the time of the fence agent. */
  readonly overhead: number;
}

/** Pause before each kill, in which what the last one has caused comes to its end. */
const CALM_MS = 400;
/** Spread of that pause, as a node may die at any moment between two heartbeats. */
const PHASE_MS = 200;
/** Pause between two looks at the stamps, which hold the times: looking more often only takes the processors. */
const LOOK_MS = 100;
/** Time from the last boot to the first kill: a cluster that has just come up still checks its devices. */
const SETTLE_MS = 1_500;

class UnsafeStart extends Error {}

/**
 * One takeover for each contender and round, by the contender's name. A round that fails is told and left out, and the
 * contender begins the next one with a new cluster. `own` boot one after the other, at first alone: Picket takes the wait of
 * a race from how fast its devices have been, which a crowd of boots would distort.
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
          progress(`round ${round}, ${one.name}: ${inWords(times)}`);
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
    progress(`${contender.name}: this round is left out: ${String(error)}`);
    await contender.end();
  }
}

function inWords(times: Takeover): string {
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
    LOOK_MS,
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
