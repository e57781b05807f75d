/** Nodes that a command names: as cluster.xml spells them, whatever their case. */

import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { findNode } from '#src/config/node-names.ts';
import { CliError } from './run.ts';

/** The node's name as in cluster.xml. Throws CliError, with the names that there are, for an unknown one. */
export function requireNode({ nodes }: Pick<StatusDocument, 'nodes'>, node: string): string {
  const found = findNode(nodes, node);
  if (found !== undefined) return found.name;
  const names = nodes.map(({ name }) => name).join(', ');
  throw new CliError(`there is no node ${node}; the nodes of this cluster are ${names}`);
}

/** The node's name as in cluster.xml. An unknown one stays as it was typed: the daemon has an answer of its own. */
export async function nodeAsNamed(client: ControlClient, node: string): Promise<string> {
  return findNode((await client.status()).nodes, node)?.name ?? node;
}
