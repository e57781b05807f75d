/** What bench:drbd measures: each function is one measurement, in ms of the machine's clock. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Events } from '#test/lab/control.ts';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';
import { callsOf, type ToolCall } from './drbd-calls.ts';
import type { DeviceHosts } from './drbd-hosts.ts';
import { spread } from './stats.ts';

const now = (): number => performance.timeOrigin + performance.now();

/** Calls of DRBD's tools on both hosts in a time without any change. */
export async function quietCalls({ lab }: DeviceHosts, seconds: number): Promise<readonly ToolCall[]> {
  const since = now();
  await sleep(seconds * 1_000);
  return (await Promise.all(lab.nodes.map((node) => callsOf(lab, node, since)))).flat();
}

export interface TakeOver {
  /** From the confirmed fence to the first promotion, and to the last. */
  readonly fencedToFirst: number;
  readonly fencedToLast: number;
  /** Calls of DRBD's tools on the other host between the fence and the last promotion. */
  readonly calls: number;
  /** Where the time went. */
  readonly steps: readonly string[];
}

/** The host dies that has all devices; resolves when the other one has promoted all `count`. */
export async function takeOver(
  { lab, drbd }: DeviceHosts,
  events: Events,
  victim: string,
  count: number,
): Promise<TakeOver> {
  const survivor = victim === 'n1' ? 'n2' : 'n1';
  await lab.setBootDelay(victim, 'never');
  const killed = await lab.kill(victim);
  const fenced = await events.wait(
    `fence of ${victim}`,
    ({ name, node, at }) => name === 'fence.succeeded' && node === victim && at >= killed,
    60_000,
  );
  const promotions = (what: string): readonly ClusterEvent[] =>
    events.seen.filter(
      ({ name, at, data }) => name === what && at >= killed && String(data?.['resource']).startsWith('drbd:'),
    );
  await events.wait(`${count} promotions`, () => promotions('resource.started').length >= count, 120_000);
  const early = promotions('resource.starting').find(({ sequence }) => sequence < fenced.sequence);
  if (early !== undefined) throw new Error(`STARTED BEFORE THE FENCE: ${early.service ?? ''}`);
  if (drbd.splits.length > 0) throw new Error(drbd.splits.join('\n'));
  const started = promotions('resource.started');
  const times = started.map(({ at }) => at - fenced.at);
  const begun = promotions('resource.starting').map(({ at }) => at - fenced.at);
  const last = Math.max(...started.map(({ at }) => at));
  const calls = (await callsOf(lab, survivor, killed)).filter(
    ({ begin }) => begin >= fenced.at && begin < last,
  );
  return {
    fencedToFirst: Math.min(...times),
    fencedToLast: Math.max(...times),
    calls: calls.length,
    steps: [
      `starts begun ${words(begun)} after the fence, done ${words(times)}`,
      `a start took ${words(started.map(({ data }) => Number(data?.['ms'])))}`,
      ...byCommand(calls),
    ],
  };
}

function words(times: readonly number[]): string {
  const { min, median, max } = spread(times);
  return `${min}..${median}..${max} ms`;
}

/** How often each of the tools was called meanwhile, and how long it ran. */
function byCommand(calls: readonly ToolCall[]): readonly string[] {
  const kinds = Map.groupBy(calls, ({ what, failed }) => `${what}${failed ? ' (refused)' : ''}`);
  return [...kinds].map(([what, all]) => {
    const took = all.map(({ begin, end = begin }) => end - begin);
    return `${all.length} times ${what}: ${words(took)}`;
  });
}

/** By an operator's directive, until the daemon says that it is done. */
export async function migration(hosts: GuestHosts, service: string, to: string): Promise<number> {
  const control = await hosts.control('n1');
  const begin = now();
  const { code, message } = await control.service({ verb: 'migrate', service, node: to });
  if (code !== 'SUCCESS') throw new Error(`picket migrate: ${message}`);
  return now() - begin;
}

/** From now on until both hosts allow one Primary only. */
export async function twoAllowed({ lab, drbd }: GuestHosts, resource: string): Promise<number> {
  const begin = now();
  const both = (): boolean => lab.nodes.some((node) => drbd.side(node, resource).allowTwoPrimaries);
  await until(`one Primary for ${resource}`, () => (both() ? undefined : true), 30_000);
  return now() - begin;
}
