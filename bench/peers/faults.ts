/** Injects a fault into the node that runs the services, and reads the outcome from the lab rather than from the manager. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Disturbance } from '#test/lab/disturbances.ts';
import type { Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import type { Contender } from './contender.ts';
import { otherThan, startsOf } from './hosts.ts';

export interface Cluster {
  readonly contender: Contender;
  readonly lab: Lab;
  readonly services: number;
  /** The node that runs the services. */
  readonly holder: string;
}

/** Times in ms or counts, by name. */
export type Outcome = Readonly<Record<string, number>>;
export type Fault = (cluster: Cluster) => Promise<Outcome>;

export class UnsafeStart extends Error {}

/** The polling interval. The timestamp file holds the exact times, so faster polling would only waste CPU. */
const POLL_MS = 100;
const DISTURBANCE_MS = 8_000;
/** The wait for a late reaction after a disturbance. It covers the failover time of both managers. */
const AFTERMATH_MS = 14_000;

export const powerLoss: Fault = async (cluster) =>
  takeover(cluster, await cluster.lab.powerOff(cluster.holder));
export const pulledCords: Fault = async (cluster) =>
  takeover(cluster, await cluster.lab.pullCords(cluster.holder));
export const crash: Fault = async (cluster) => takeover(cluster, await cluster.lab.kill(cluster.holder));

/** Counts the nodes that were powered off or reset, and the services that were started during and after the disturbance. */
export function falseAlarm(disturb: Disturbance): Fault {
  return async (cluster) => {
    const { lab, holder } = cluster;
    const since = Date.now();
    await disturb(lab, holder, DISTURBANCE_MS);
    await sleep(AFTERMATH_MS);
    const starts = (await startsOf(lab)).filter(({ at }) => at >= since);
    const moved = starts.find(({ node, resource }) => node !== holder && resource === 'r0');
    if (moved !== undefined) await verifyOffBefore(cluster, since, moved.at);
    const offs = await Promise.all(lab.nodes.map((node) => offSince(lab, node, since)));
    return { fenced: offs.filter((at) => at !== undefined).length, restarted: starts.length };
  };
}

async function takeover(cluster: Cluster, failed: number): Promise<Outcome> {
  const { contender, lab, holder, services } = cluster;
  const survivor = otherThan(lab, holder);
  const times = await until(
    `all services on ${survivor}`,
    async () => {
      const starts = (await startsOf(lab)).filter(({ at, node }) => at >= failed && node === survivor);
      const isAll = new Set(starts.map(({ resource }) => resource)).size >= services;
      return isAll ? starts.map(({ at }) => at) : undefined;
    },
    60_000,
    () => lastOutput(lab, 2_000),
    POLL_MS,
  );
  const first = Math.min(...times);
  await verifyOffBefore(cluster, failed, first);
  const verdict = await contender.verdict?.(lab, survivor);
  return {
    failureToStart: first - failed,
    fencedToAllStarted: Math.max(...times) - (await contender.confirmed(lab, survivor)),
    ...(verdict && { verdictToStart: first - verdict.at, overhead: first - verdict.at - verdict.agentMs }),
  };
}

async function offSince(lab: Lab, node: string, since: number): Promise<number | undefined> {
  return (await lab.powerLog(node)).find(({ at, what }) => at >= since && what === 'off')?.at;
}

async function verifyOffBefore(
  { contender, lab, holder }: Cluster,
  since: number,
  start: number,
): Promise<void> {
  const off = await offSince(lab, holder, since);
  if (off === undefined || start < off)
    throw new UnsafeStart(
      `STARTED BEFORE THE FENCE: ${contender.name}: fault ${since}, off ${off}, first start ${start}`,
    );
}
