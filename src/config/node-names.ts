/** Finds the node that a name means. cman and rgmanager compared names of nodes without regard to case, as DNS does. */

interface Named {
  readonly name: string;
}

/** The node of that name; undefined without one. An exact match comes first. */
export function findNode<N extends Named>(nodes: readonly N[], wanted: string): N | undefined {
  return nodes.find(({ name }) => name === wanted) ?? nodes.find(({ name }) => isSameNode(name, wanted));
}

export function isSameNode(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

/** Whether two names are the same host's, with or without the domain at either of them. */
export function isSameHost(one: string, other: string): boolean {
  return isSameNode(one.split('.')[0] ?? one, other.split('.')[0] ?? other);
}

/** The node of exactly that name, or else all that differ only in the domain. */
export function nodesOfHost<N extends Named>(nodes: readonly N[], hostname: string): readonly N[] {
  const exact = findNode(nodes, hostname);
  return exact === undefined ? nodes.filter(({ name }) => isSameHost(name, hostname)) : [exact];
}

/** The node on the host of that name, where only one can be meant. */
export function nodeOfHost<N extends Named>(nodes: readonly N[], hostname: string): N | undefined {
  const found = nodesOfHost(nodes, hostname);
  return found.length === 1 ? found[0] : undefined;
}

/** Falls back to the id, because the ledger can refer to a node that was removed from cluster.xml. */
export function nameOfNode(nodes: readonly (Named & { readonly id: number })[], id: number): string {
  return nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}
