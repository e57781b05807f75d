/** `instances="all"`: one service instance per node, which can run only on that node. */

import type { FailoverDomain, NodeConfig, ServiceConfig } from '../model.ts';
import { allowsNode } from './may-run.ts';
import type { ServiceEntry } from './services.ts';

/**
 * Returns services in file order and instances in node ID order. Only the allowed nodes get an instance.
 * If there are no nodes, as in a partial file, the service is not expanded.
 */
export function expandInstances(
  entries: readonly ServiceEntry[],
  nodes: readonly NodeConfig[],
  domains: readonly FailoverDomain[],
): readonly ServiceConfig[] {
  const all = entries.flatMap((entry) => {
    const { service, everywhere } = entry;
    if (!everywhere || nodes.length === 0) return [{ service, entry }];
    const allowed = nodes.filter((node) => allowsNode(service, { domains }, node));
    return allowed.map((node) => ({ service: instanceOn(service, node), entry }));
  });
  const seen = new Set<string>();
  for (const { service, entry } of all) {
    if (seen.has(service.id) && service.id.includes('@')) {
      const message = `an instance and another service are both named ${service.id}`;
      entry.attributes.error('name', message, 'rename the other service');
    }
    seen.add(service.id);
  }
  return all.map(({ service }) => service);
}

/** Whether the service ID names the instance that belongs to this node. */
export function isInstanceOn(id: string, node: string): boolean {
  return id.endsWith(`@${node}`);
}

function instanceOn(service: ServiceConfig, node: NodeConfig): ServiceConfig {
  const name = `${service.name}@${node.name}`;
  return { ...service, id: `${service.kind}:${name}`, name, only: node.id, instanceOf: service.id };
}
