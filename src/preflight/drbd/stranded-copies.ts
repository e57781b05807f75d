/**
 * Finds the DRBD copies on hosts that are not cluster nodes, or are being removed. Such a copy can neither take over nor
 * be fenced. Only DRBD's own files list the hosts of a resource.
 */

import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { type DrbdDefinition, type DrbdHost, hasCopy, nodesMeant, valuesOf } from '#src/drbd/definitions.ts';
import type { AskPorts } from '../ask-host.ts';
import { definitionsHere } from './definitions-here.ts';

export const MOVE_COPIES = 'see "Move the DRBD copies to another node" in docs/runbooks.md';
export const REPLACE_HOST = 'To replace the hardware, follow "Replace a host" in docs/runbooks.md';

/** A resource that a host defines. */
export interface CopyHolders {
  readonly name: string;
  /** The nodes that have a copy; empty if the resource has nothing to do with Picket. */
  readonly nodes: readonly string[];
}

export function resourcesOf(services: readonly ServiceConfig[]): readonly string[] {
  return services
    .flatMap(startOrder)
    .flatMap(({ type, attributes }) => attributes[type === 'drbd' ? 'resource' : 'drbd_resource'] ?? []);
}

export function managedCopies(definition: DrbdDefinition, used: readonly string[]): readonly DrbdHost[] {
  // A disk that is attached to no guest is not in cluster.xml.
  const isManaged =
    used.includes(definition.name) ||
    valuesOf(definition, 'handlers/fence-peer', '').some((one) => one.includes('picket-drbd-fence-peer'));
  return isManaged ? definition.hosts.filter(hasCopy) : [];
}

export function nodesAt(host: DrbdHost, { nodes }: ClusterConfig): readonly string[] {
  const all = nodes.map(({ name, addresses }) => ({ name, ips: addresses.map(({ ip }) => ip), runs: true }));
  return nodesMeant(host, all).map(({ name }) => name);
}

/** The DRBD resources that the node's services need, and whose hosts are unknown for lack of a definition. */
export function undefinedResources(
  config: ClusterConfig,
  node: number,
  defined: readonly { readonly name: string }[],
): readonly string[] {
  const needed = resourcesOf(config.services.filter((service) => mayRunOn(service, config, node)));
  return [...new Set(needed)].filter((name) => !defined.some((one) => one.name === name));
}

export function copyHolders(
  definitions: readonly DrbdDefinition[] | undefined,
  config: ClusterConfig,
): readonly CopyHolders[] {
  const used = resourcesOf(config.services);
  return (definitions ?? []).map((definition) => ({
    name: definition.name,
    nodes: managedCopies(definition, used).flatMap((host) => nodesAt(host, config)),
  }));
}

/** Never rejects. */
export async function copyHoldersHere(
  ports: AskPorts,
  config: ClusterConfig,
): Promise<readonly CopyHolders[]> {
  return copyHolders((await definitionsHere(ports)).definitions, config);
}

/** Describes what the removal of a node would lose. `kept` is from the remaining hosts, and `own` from that node. */
export function droppedCopies(
  config: ClusterConfig,
  { id, name: node }: NodeConfig,
  kept: readonly CopyHolders[],
  own: readonly CopyHolders[],
): readonly string[] {
  // The node's own file is outdated once its copy has been moved.
  const defined = [...kept, ...own.filter(({ name }) => !kept.some((one) => one.name === name))];
  const dropped = new Set(defined.flatMap(({ name, nodes }) => (nodes.includes(node) ? name : [])));
  const unknown = undefinedResources(config, id, defined);
  if (dropped.size + unknown.length === 0) return [];
  const loss =
    dropped.size > 0
      ? `${node} has a copy of DRBD ${listed([...dropped])}`
      : `${node} may have a copy of DRBD ${listed(unknown)}, whose definition no node has reported`;
  return [
    `${loss}. The removal discards any writes that reached only ${node}. Until another node has a copy, the services on that storage cannot fail over, and may stay down after a reboot; ${MOVE_COPIES}`,
  ];
}

/** `losses` is from `droppedCopies`. */
export function removalRefusal(losses: readonly string[]): {
  readonly state: 'refused';
  readonly message: string;
  readonly problems: readonly string[];
} {
  return {
    state: 'refused',
    message: 'the node was not removed, because that would drop DRBD copies',
    problems: [...losses, REPLACE_HOST, 'To remove it anyway, use picket node remove with --force'],
  };
}
