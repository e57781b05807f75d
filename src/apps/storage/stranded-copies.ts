/** Finds DRBD copies on hosts that are not cluster nodes. Such a copy can neither take over nor be fenced. */
import { mayRunOn } from '#src/config/may-run.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { type DrbdDefinition, type DrbdHost, hasCopy, valuesOf } from '#src/preflight/drbd/definitions.ts';
import { servicesWith } from './designs/design.ts';
import { isDrbdResource } from './designs/replicas.ts';
import { hostOf } from './tools/drbd.ts';

export const MOVE_COPIES = 'see "Move the DRBD copies to another node" in docs/runbooks.md';

/** The result is empty for a resource that has nothing to do with Picket. */
export function strandedCopies(definition: DrbdDefinition, config: ClusterConfig): readonly DrbdHost[] {
  // A disk that is attached to no guest is not in cluster.xml.
  const isManaged =
    servicesWith(config, isDrbdResource(definition.name)).length > 0 ||
    valuesOf(definition, 'handlers/fence-peer', '').some((one) => one.includes('picket-drbd-fence-peer'));
  const known = config.nodes.map((node) => hostOf(definition, node));
  return isManaged ? definition.hosts.filter((host) => hasCopy(host) && !known.includes(host)) : [];
}

/** The DRBD resources that the node's services need, and whose hosts are unknown for lack of a definition. */
export function undefinedResources(
  config: ClusterConfig,
  node: number,
  defined: readonly { readonly name: string }[],
): readonly string[] {
  const needed = config.services
    .filter((service) => mayRunOn(service, config, node))
    .flatMap(startOrder)
    .flatMap(({ type, attributes }) => attributes[type === 'drbd' ? 'resource' : 'drbd_resource'] ?? []);
  return [...new Set(needed)].filter((name) => !defined.some((one) => one.name === name));
}
