/** The status of flapping services, which start and then fail repeatedly. */

import type { ServiceStatus } from '#src/api/types/status.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Millis } from '#src/host/ports.ts';
import { currentFlapping, pausedUntil } from '#src/resources/flapping.ts';
import { failureSummary } from '#src/resources/rules/failed-starts.ts';
import { downtimeText, moveEffects } from '#src/resources/rules/move-effects.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { Flapping, ServiceEntry } from '#src/resources/service-entry.ts';

type Named = (id: number) => string;

/** The number of restarts. If cluster.xml sets a limit, only the restarts that count toward it are included. */
export function restartsField(
  service: ServiceConfig | undefined,
  entry: ServiceEntry,
  now: Millis,
  nodeName: Named,
): Pick<ServiceStatus, 'restarts' | 'unsteady'> {
  const limited = service !== undefined && service.maxRestarts > 0;
  const restarts = limited ? entry.restarts.length : (entry.unsteady?.total ?? entry.restarts.length);
  const series = currentFlapping(entry, now);
  if (series === undefined) return { restarts };
  const { since, count, last, node, why } = series;
  return { restarts, unsteady: { node: nodeName(node), since, count, last, why } };
}

/** The nodes on which a service keeps failing, and the last error on each of them. */
export function flappingText(
  { failedOn }: Pick<ServiceEntry, 'failedOn'>,
  { node, count, why }: Flapping,
  nodeName: Named,
  members: readonly number[],
  ago?: string,
): { readonly where: string; readonly why: string; readonly everywhere: boolean } {
  const failures = new Map([
    ...failedOn.map((failure) => [failure.node, failureSummary(failure)] as const),
    [node, why],
  ]);
  const everywhere = members.every((id) => failures.has(id));
  const nodes = [...failures.keys()];
  const where = everywhere && nodes.length > 1 ? 'every node' : nodes.map(nodeName).join(' and ');
  const reasons = Map.groupBy(failures, ([, text]) => text);
  const each = [...reasons].map(
    ([text, same]) => `${text} (on ${same.map(([id]) => nodeName(id)).join(' and ')})`,
  );
  const frequency = `failed ${count} times${ago === undefined ? '' : ` on ${where}, most recently ${ago} ago`}`;
  const because = reasons.size === 1 ? `${why} (${frequency})` : [...each, `it has ${frequency}`].join('; ');
  return { where: `on ${where}`, why: because, everywhere };
}

/** The wait of a flapping service. */
export function flappingWait(
  { id }: ServiceConfig,
  entry: ServiceEntry | undefined,
  {
    config: { nodes, services },
    members,
    now,
    entry: entryOf,
  }: {
    readonly config: ClusterConfig;
    readonly members: readonly number[];
    readonly now: Millis;
    readonly entry: (id: string) => ServiceEntry | undefined;
  },
): readonly Condition[] {
  const series = entry === undefined ? undefined : currentFlapping(entry, now);
  if (entry === undefined || series === undefined) return [];
  // An operator has stopped the service, or must clean it up first.
  if (entry.held || entry.state === 'failed' || entry.state === 'disabled') return [];
  const { node, last, since } = series;
  const nodeName = (one: number): string => nameOfNode(nodes, one);
  const seconds = Math.max(0, Math.round((now - last) / 1000));
  const text = flappingText(entry, series, nodeName, members, `${seconds} s`);
  // A service that is running has no deadline. Its start does not show that it has recovered, because it also started
  // before each earlier failure.
  const until = (entry.owner === 0 ? pausedUntil(entry, node, now) : null) ?? null;
  // Naming the target keeps the command correct even if the service has already moved there automatically.
  const untried = members.filter(
    (one) => one !== node && !entry.failedOn.some((failure) => failure.node === one),
  );
  const target = untried.length === 1 ? untried.map(nodeName) : [];
  const index = createServiceIndex(services, (one) => entryOf(one.id) ?? newEntry(one, now));
  const [to = 0] = untried.length === 1 ? untried : [];
  const also = downtimeText(', which', moveEffects(index, [id], 'relocate', to));
  const facts = { service: id, also, cause: text.why, since, until, retries: until !== null };
  return [condition('service.flapping', { ...facts, target: text.everywhere ? undefined : target })];
}
