/** Derives the nodes of a service from its DRBD copies, which only DRBD's own files list. */
import type { ServiceNodes } from '#src/config/edit/service-nodes.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { allowsNode, type Scope } from '#src/config/services/may-run.ts';
import { type CopyHolders, resourcesOf } from './stranded-copies.ts';

interface Cluster extends Pick<ClusterConfig, 'domains' | 'services'> {
  readonly nodes: readonly Pick<NodeConfig, 'id' | 'name'>[];
}

/** The nodes that have a copy of each resource. Resources that no node is known to have are ignored. */
export function nodesWithCopies(
  { nodes }: Cluster,
  resources: readonly string[],
  holders: readonly CopyHolders[],
): readonly string[] {
  const known = resources.flatMap(
    (name) => holders.find((one) => one.name === name && one.nodes.length > 0) ?? [],
  );
  return nodes.map(({ name }) => name).filter((name) => known.every((one) => one.nodes.includes(name)));
}

/** The value for `nodes`, or undefined if the scope already excludes the nodes without a copy. */
export function missingLimit(
  config: Cluster,
  scope: Scope,
  resources: readonly string[],
  holders: readonly CopyHolders[],
): readonly string[] | undefined {
  const names = nodesWithCopies(config, resources, holders);
  const isTooWide = config.nodes.some(
    (node) => allowsNode(scope, config, node) && !names.includes(node.name),
  );
  // With fewer than two copies, DRBD's files are wrong, and the host checks must keep reporting that.
  return isTooWide && names.length > 1 ? names : undefined;
}

export function missingLimits(config: Cluster, holders: readonly CopyHolders[]): ServiceNodes {
  return new Map(
    config.services.flatMap((service) => {
      const names = missingLimit(config, service, resourcesOf([service]), holders);
      return names === undefined ? [] : [[service.instanceOf ?? service.id, names] as const];
    }),
  );
}
