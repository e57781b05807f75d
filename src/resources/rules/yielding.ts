/**
 * The rules of `yields_to`. An important service may be assigned to a node on which its yielders run. Its start or
 * migration is then held until they have left, and its entry keeps them from returning.
 */
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { mayRunOn as isAllowedOn } from '#src/config/services/may-run.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceIndex } from './service-index.ts';
import { mayBeOn, mayRunOn, wantsStart } from './service-record.ts';

/** The services that must leave the node before any of the given ones can run there. */
export function displacedBy(
  index: ServiceIndex,
  services: readonly ServiceConfig[],
  node: number,
): readonly ServiceConfig[] {
  if (services.every(({ id }) => index.yielders(id).length === 0)) return [];
  const yielders = new Set(services.flatMap(({ id }) => index.yielders(id)));
  return [...yielders].filter(({ id }) => mayBeOn(index.entry(id), node));
}

/** Describes a yielder that cannot leave the node without an operator, with the remedy. */
export function stuckYielder(index: ServiceIndex, service: ServiceConfig, node: number): string | undefined {
  for (const { id } of displacedBy(index, [service], node)) {
    const { frozen, state } = index.entry(id) ?? {};
    if (state === 'failed' || state === 'error')
      return `${id} cannot yield, because it may still be running after a failure (${commandLine(picket('why', id))})`;
    if (frozen === true)
      return `${id} cannot yield, because it is frozen (${commandLine(picket('thaw', id))})`;
  }
  return undefined;
}

/** The important service may also be the cause of these objections. */
const RELATED: ReadonlySet<string> = new Set([
  'yields',
  'depend',
  'together',
  'apart',
  'exclusive',
  'memory',
]);

/** Whether the service stays off the node because it yields, and not because of the node itself. */
export function yieldsOn({
  objections,
}: {
  readonly objections: readonly { readonly kind: string }[];
}): boolean {
  return (
    objections.some(({ kind }) => kind === 'yields') && objections.every(({ kind }) => RELATED.has(kind))
  );
}

/**
 * The services that keep a waiting one off all of its nodes, or none if it has a free node. `nodes` are the members that
 * accept services. This uses only the ledger, so that all members report the same.
 */
export function yieldedTo(
  config: ClusterConfig,
  service: ServiceConfig,
  entry: (id: string) => ServiceEntry | undefined,
  nodes: readonly number[],
): readonly string[] {
  const { yieldsTo } = withInherited(config.services, service);
  const own = yieldsTo.length === 0 ? undefined : entry(service.id);
  if (own === undefined || !wantsStart(own)) return [];
  const holds = (id: string, node: number): boolean => {
    const other = entry(id);
    if (other === undefined) return false;
    return wantsStart(other)
      ? other.failedOn.some((one) => one.node === node)
      : mayRunOn(other).includes(node);
  };
  const holders = nodes
    .filter((node) => isAllowedOn(service, config, node))
    .map((node) => yieldsTo.filter((id) => holds(id, node)));
  return holders.some((ids) => ids.length === 0) ? [] : [...new Set(holders.flat())];
}
