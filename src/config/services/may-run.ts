/** Determines from cluster.xml alone which nodes may run a service. */
import type { ClusterConfig, ServiceConfig } from '../model.ts';

export function mayRunOn(service: ServiceConfig, { domains }: ClusterConfig, node: number): boolean {
  if (service.only !== undefined && service.only !== node) return false;
  const domain = domains.find(({ name }) => name === service.domain);
  return domain?.restricted !== true || domain.members.some((member) => member.node === node);
}
