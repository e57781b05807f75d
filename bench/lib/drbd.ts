/** The measurements of bench:drbd, one per function, in wall-clock ms. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Events } from '#test/lab/control.ts';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';
import { callsOf, type ToolCall } from './drbd-calls.ts';
import type { DeviceHosts } from './drbd-hosts.ts';
import { spread } from './stats.ts';

const now = (): number => performance.timeOrigin + performance.now();

/** Returns the calls to the DRBD tools on both hosts during an idle period. */
export async function quietCalls({ lab }: DeviceHosts, seconds: number): Promise<readonly ToolCall[]> {
  const since = now();
  await sleep(seconds * 1_000);
  return (await Promise.all(lab.nodes.map((node) => callsOf(lab, node, since)))).flat();
}

export interface TakeOver {
  /** From the confirmed fence to the first promotion, and to the last. */
  readonly fencedToFirst: number;
  readonly fencedToLast: number;
  /** The number of calls to the DRBD tools on the survivor between the fence and the last promotion. */
  readonly calls: number;
  /** A breakdown of the time. */
  readonly steps: readonly string[];
}

/** Kills the host that has all devices, and resolves when the survivor has promoted all `count` of them. */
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
      `starts begun ${format(begun)} after the fence, done ${format(times)}`,
      `a start took ${format(started.map(({ data }) => Number(data?.['ms'])))}`,
      ...byCommand(calls),
    ],
  };
}

function format(times: readonly number[]): string {
  const { min, median, max } = spread(times);
  return `${min}..${median}..${max} ms`;
}

/** Summarizes the number and duration of the calls for each command. */
function byCommand(calls: readonly ToolCall[]): readonly string[] {
  const kinds = Map.groupBy(calls, ({ what, failed }) => `${what}${failed ? ' (refused)' : ''}`);
  return [...kinds].map(([what, all]) => {
    const took = all.map(({ begin, end = begin }) => end - begin);
    return `${all.length} times ${what}: ${format(took)}`;
  });
}

/** Times a migrate command until the daemon reports completion. */
export async function migration(hosts: GuestHosts, service: string, to: string): Promise<number> {
  const control = await hosts.control('n1');
  const begin = now();
  const { code, message } = await control.service({ verb: 'migrate', service, node: to });
  if (code !== 'SUCCESS') throw new Error(`picket migrate: ${message}`);
  return now() - begin;
}

/** Measures the time until both hosts allow only one Primary. */
export async function twoAllowed({ lab, drbd }: GuestHosts, resource: string): Promise<number> {
  const begin = now();
  const both = (): boolean => lab.nodes.some((node) => drbd.side(node, resource).allowTwoPrimaries);
  await until(`one Primary for ${resource}`, () => (both() ? undefined : true), 30_000);
  return now() - begin;
}
