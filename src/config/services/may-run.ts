/** Determines from cluster.xml alone which nodes may run a service. */
import type { ClusterConfig, NodeConfig, ServiceConfig } from '../model.ts';

/** The settings that limit an existing or planned service to some nodes. */
export type Scope = Partial<Pick<ServiceConfig, 'domain' | 'nodes'>>;

export function allowsNode(
  { domain: wanted, nodes }: Scope,
  { domains }: Pick<ClusterConfig, 'domains'>,
  { id, name }: Pick<NodeConfig, 'id' | 'name'>,
): boolean {
  if (nodes?.includes(name) === false) return false;
  const domain =
    wanted === undefined ? undefined : domains.find((one) => one.name.toLowerCase() === wanted.toLowerCase());
  return domain?.restricted !== true || domain.members.some(({ node }) => node === id);
}

export function mayRunOn(service: ServiceConfig, config: ClusterConfig, id: number): boolean {
  if (service.only !== undefined && service.only !== id) return false;
  const name = service.nodes && config.nodes.find((node) => node.id === id)?.name;
  return allowsNode(service, config, { id, name: name ?? '' });
}
