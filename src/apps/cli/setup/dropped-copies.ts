/** Finds the DRBD copies that the removal of a node would drop. Only DRBD's own files list the hosts of a resource. */

import { PATH_LINE } from '#src/apps/setup/inventory.ts';
import { strandedCopies, undefinedResources } from '#src/apps/storage/stranded-copies.ts';
import { hostOf } from '#src/apps/storage/tools/drbd.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';
import { type DrbdDefinition, parseDefinitions } from '#src/preflight/drbd/definitions.ts';

const WITHIN: Millis = 60_000;

/** Describes the loss, or returns undefined if there is none. `own` is the node's shell, if the node is reachable. */
export async function droppedCopies(
  config: ClusterConfig,
  node: NodeConfig,
  remaining: readonly Shell[],
  own: Shell | undefined,
): Promise<string | undefined> {
  const kept = (await Promise.all(remaining.map(readDefinitions))).flat();
  // The node's own file is outdated once its copy has been moved.
  const others = own === undefined ? [] : await readDefinitions(own);
  const definitions = [...kept, ...others.filter(({ name }) => !kept.some((one) => one.name === name))];
  const next = { ...config, nodes: config.nodes.filter(({ id }) => id !== node.id) };
  const dropped = definitions
    .filter((one) => strandedCopies(one, next).some((host) => host === hostOf(one, node)))
    .map(({ name }) => name);
  if (dropped.length > 0) return `${node.name} has a copy of DRBD ${listed([...new Set(dropped)])}`;
  const unknown = undefinedResources(config, node.id, definitions);
  return unknown.length === 0
    ? undefined
    : `${node.name} may have a copy of DRBD ${listed(unknown)}, which drbdadm dump shows on no reachable node`;
}

async function readDefinitions(shell: Shell): Promise<readonly DrbdDefinition[]> {
  try {
    const { stdout } = await shell.run(`${PATH_LINE}timeout 30 drbdadm dump-xml 2>/dev/null`, WITHIN);
    return parseDefinitions(stdout) ?? [];
  } catch (error) {
    if (error instanceof HostError) return [];
    throw error;
  }
}
