/** Finds the node of cluster.xml that a host of DRBD's configuration means. Pure. */
import { nodesOfHost } from '#src/config/node-names.ts';
import type { DrbdHost } from './definitions.ts';
import type { DrbdUseNode } from './use.ts';

/** All nodes that the name (with or without the domain) or an address means, which should be one. */
export function nodesMeant({ names, ips }: DrbdHost, nodes: readonly DrbdUseNode[]): readonly DrbdUseNode[] {
  const named = names.flatMap((name) => nodesOfHost(nodes, name));
  const addressed = nodes.filter((node) => node.ips.some((ip) => ips.includes(ip)));
  return [...new Set([...named, ...addressed])];
}
