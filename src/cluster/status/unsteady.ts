/** Services that start and do not stay up, for status. Pure. */

import type { ServiceStatus } from '#src/api/types/status.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Millis } from '#src/host/ports.ts';
import { failureSummary } from '#src/resources/rules/failed-starts.ts';
import type { ServiceEntry, Unsteady } from '#src/resources/service-entry.ts';
import { pausedUntil, unsteadyNow } from '#src/resources/unsteady.ts';

type Named = (id: number) => string;

/** Number of restarts: with a limit in cluster.xml, only those that count against it. */
export function restartsField(
  service: ServiceConfig | undefined,
  entry: ServiceEntry,
  now: Millis,
  nodeName: Named,
): Pick<ServiceStatus, 'restarts' | 'unsteady'> {
  const limited = service !== undefined && service.maxRestarts > 0;
  const restarts = limited ? entry.restarts.length : (entry.unsteady?.total ?? entry.restarts.length);
  const series = unsteadyNow(entry, now);
  if (series === undefined) return { restarts };
  const { since, count, last, node, why } = series;
  return { restarts, unsteady: { node: nodeName(node), since, count, last, why } };
}

/** Where a service does not stay up, and why: `on n1: no such folder`; of each node the last failure. */
export function unsteadyWords(
  { failedOn }: Pick<ServiceEntry, 'failedOn'>,
  { node, count, why }: Unsteady,
  nodeName: Named,
  members: readonly number[],
  last = '',
): { readonly where: string; readonly why: string; readonly everywhere: boolean } {
  const failures = new Map([
    ...failedOn.map((failure) => [failure.node, failureSummary(failure)] as const),
    [node, why],
  ]);
  const everywhere = members.every((id) => failures.has(id));
  const nodes = [...failures.keys()];
  const where = everywhere && nodes.length > 1 ? 'any node' : nodes.map(nodeName).join(' and ');
  const reasons = Map.groupBy(failures, ([, words]) => words);
  const each = [...reasons].map(
    ([words, same]) => `on ${same.map(([id]) => nodeName(id)).join(' and ')}: ${words}`,
  );
  const often = `it has failed ${count} times${last === '' && reasons.size > 1 ? '' : `, the last time${last}`}`;
  const because = reasons.size === 1 ? `: ${[...reasons.keys()].join()}` : `; ${each.join('; ')}`;
  return { where: `on ${where}`, why: `${often}${because}`, everywhere };
}

/** Wait of a service that fails again and again: since when, how often, why, and what a person can do. */
export function unsteadyWait(
  { id }: ServiceConfig,
  entry: ServiceEntry | undefined,
  {
    config: { nodes },
    members,
    now,
  }: { readonly config: ClusterConfig; readonly members: readonly number[]; readonly now: Millis },
): readonly Condition[] {
  const series = entry === undefined ? undefined : unsteadyNow(entry, now);
  if (entry === undefined || series === undefined) return [];
  // An operator wants it down, or has to look at it first.
  if (entry.held || entry.state === 'failed' || entry.state === 'disabled') return [];
  const { node, last, since } = series;
  const nodeName = (one: number): string => nameOfNode(nodes, one);
  const seconds = Math.max(0, Math.round((now - last) / 1000));
  const words = unsteadyWords(entry, series, nodeName, members, ` ${seconds} s ago`);
  // That it runs now promises no end: it has done so each time.
  const until = (entry.owner === 0 ? pausedUntil(entry, node, now) : null) ?? null;
  // With its target the command is still right when the service has moved there by itself meanwhile.
  const untried = members.filter(
    (one) => one !== node && !entry.failedOn.some((failure) => failure.node === one),
  );
  const target = untried.length === 1 ? untried.map(nodeName) : [];
  const facts = { service: id, where: words.where, cause: words.why, since, until, retries: until !== null };
  return [condition('service.flapping', { ...facts, target: words.everywhere ? undefined : target })];
}
