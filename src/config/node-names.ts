/** Finds nodes by name. Like DNS, cman and rgmanager compared node names case-insensitively. */

interface Named {
  readonly name: string;
}

/** An exact match takes precedence over a case-insensitive one. */
export function findNode<N extends Named>(nodes: readonly N[], wanted: string): N | undefined {
  return nodes.find(({ name }) => name === wanted) ?? nodes.find(({ name }) => isSameNode(name, wanted));
}

export function isSameNode(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

/** Whether two names refer to the same host, ignoring their domains. */
export function isSameHost(one: string, other: string): boolean {
  return isSameNode(one.split('.')[0] ?? one, other.split('.')[0] ?? other);
}

/** Returns the node with that name, or else all nodes whose names differ only in the domain. */
export function nodesOfHost<N extends Named>(nodes: readonly N[], hostname: string): readonly N[] {
  const exact = findNode(nodes, hostname);
  return exact === undefined ? nodes.filter(({ name }) => isSameHost(name, hostname)) : [exact];
}

/** Returns the node for a host name, if the match is unambiguous. */
export function nodeOfHost<N extends Named>(nodes: readonly N[], hostname: string): N | undefined {
  const found = nodesOfHost(nodes, hostname);
  return found.length === 1 ? found[0] : undefined;
}

/** Falls back to the id, because the ledger can refer to a node that was removed from cluster.xml. */
export function nameOfNode(nodes: readonly (Named & { readonly id: number })[], id: number): string {
  return nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}
