/** Resolves node names on the command line to their spelling in cluster.xml, ignoring case. */

import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { findNode } from '#src/config/node-names.ts';
import { CliError } from './run.ts';

/** Throws a CliError that lists the valid names if the node is unknown. */
export function givenNode<Node extends { readonly name: string }>(
  { nodes }: { readonly nodes: readonly Node[] },
  node: string,
): Node {
  const found = findNode(nodes, node);
  if (found !== undefined) return found;
  const names = nodes.map(({ name }) => name).join(', ');
  throw new CliError(`unknown node ${node}. The cluster nodes are ${names}`);
}

export function requireNode(status: Pick<StatusDocument, 'nodes'>, node: string): string {
  return givenNode(status, node).name;
}

/** Returns an unknown name unchanged, so that the daemon reports the error. */
export async function nodeAsNamed(client: ControlClient, node: string): Promise<string> {
  return findNode((await client.status()).nodes, node)?.name ?? node;
}
