/** Decides which nodes a storage command can do without. */
import type { NodeStatus } from '#src/api/types/status.ts';
import { CliError } from '#src/base/cli-error.ts';

/**
 * `list` and `online` skip offline nodes. `change` excludes other storage commands on all nodes. `change-degraded` also works without
 * the nodes that are fenced or have left; see `Cluster.absent`.
 */
export type Access = 'list' | 'online' | 'read' | 'change' | 'change-degraded';

export function isChange(access: Access): boolean {
  return access === 'change' || access === 'change-degraded';
}

/** Throws unless the command may run while this node is offline. */
export function requireDispensable(
  { name, standing }: Pick<NodeStatus, 'name' | 'standing'>,
  access: Access,
): void {
  if (access === 'read' || access === 'change')
    throw new CliError(`${name} is offline, and this command requires all nodes; see picket why ${name}`);
  // Any other node may still be running guests and writing to their disks.
  if (isChange(access) && standing !== 'fenced' && standing !== 'left')
    throw new CliError(
      `${name} is offline, but is not fenced and has not left the cluster. Run this command again when it is fenced or has rejoined; see picket why ${name}`,
    );
}
