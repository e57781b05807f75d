/** How cluster.xml uses shared storage that depends on the kernel's lock manager. */
import { given, parametersOf } from '#src/agents/mapped/mapped-type.ts';
import { TABLES } from '#src/agents/rgmanager-types.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';

export interface LockspaceUse {
  /** The cluster name, which is part of the lock table. */
  readonly cluster: string;
  /** The lvmlockd volume group; absent for a file system. */
  readonly group?: string;
  readonly gfs2?: Gfs2Use;
}

export interface Gfs2Use {
  readonly name: string;
  readonly device: string;
  readonly mountpoint: string;
  readonly options: string;
  /** How many nodes may mount it. */
  readonly nodes: number;
}

/** Returns the uses by resource ID, because several services may share a file system. */
export function lockspaceUses(
  config: ClusterConfig,
  agents: AgentRegistry,
): ReadonlyMap<string, LockspaceUse> {
  const users = new Map<string, { readonly resource: ResourceConfig; readonly nodes: Set<number> }>();
  for (const service of config.services) {
    for (const resource of startOrder(service)) {
      if (agents.find(resource.type)?.hasLockspace?.(resource.attributes) !== true) continue;
      const { nodes } = users.get(resource.id) ?? { nodes: new Set() };
      for (const { id } of config.nodes) if (mayRunOn(service, config, id)) nodes.add(id);
      users.set(resource.id, { resource, nodes });
    }
  }
  return new Map(
    [...users].map(([id, { resource, nodes }]) => [id, useOf(resource, config.name, nodes.size)]),
  );
}

function useOf({ type, name, attributes }: ResourceConfig, cluster: string, nodes: number): LockspaceUse {
  const table = TABLES.find((one) => one.type === type);
  const parameters = table === undefined ? {} : parametersOf(table, attributes, name);
  const [group, device] = [given(parameters, 'vgname'), given(parameters, 'device')];
  if (group !== undefined) return { cluster, group };
  if (device?.startsWith('/') !== true) return { cluster };
  const { directory: mountpoint = '', options = '' } = parameters;
  return { cluster, gfs2: { name, device, mountpoint, options, nodes } };
}
