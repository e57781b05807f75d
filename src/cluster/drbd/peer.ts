/** Maps the peer that DRBD has lost to a node in cluster.xml, and to the resource's connection. */
import type { DrbdPeerHints } from '#src/api/types/commands.ts';
import { canonicalIp } from '#src/base/address.ts';
import type { DrbdConnection, DrbdResource } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nodesOfHost } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';

/**
 * Finds the peer by its names (with or without the domain) and by its address on any link. All hints must identify the
 * same node. Returns a problem if they match no node, several nodes or this node, because a guess could fence the wrong
 * node.
 */
export function findDrbdPeer(
  nodes: readonly NodeConfig[],
  self: NodeId,
  { names, address }: DrbdPeerHints,
): NodeConfig | { readonly problem: string } {
  const others = nodes.filter(({ id }) => id !== self);
  const named = names.flatMap((name) => nodesOfHost(nodes, name));
  // DRBD writes IPv6 addresses unabbreviated.
  const canonical = canonicalIp(address.replace(/^\[(.*)\]$/, '$1'));
  const addressed = nodes.filter((node) => node.addresses.some(({ ip }) => ip === canonical));
  const hints = [...names, ...(address === '' ? [] : [address])].join(', ');
  if (hints === '') return { problem: 'DRBD did not identify its peer' };
  const found = new Set(
    addressed.length > 0 && names.length > 1
      ? // DRBD named all peers, and the address selects one of them.
        addressed.filter((node) => named.length === 0 || named.includes(node))
      : [...named, ...addressed],
  );
  const list = nodes.map(({ name }) => name).join(', ');
  const [only] = found;
  if (only === undefined) {
    return {
      problem: `DRBD's peer (${hints}) is not a node in cluster.xml (${list}): use the same host name in DRBD and in cluster.xml`,
    };
  }
  if (found.size > 1) {
    const which = [...found].map(({ name }) => name).join(' or ');
    return {
      problem: `DRBD's peer (${hints}) could be ${which}: use the same names in DRBD and in cluster.xml`,
    };
  }
  return others.includes(only) ? only : { problem: `DRBD's peer (${hints}) is this node itself` };
}

/**
 * Finds the connection to that peer by DRBD's node ID, by name, or because it is the only one. Returns undefined if
 * there is none.
 */
export function connectionTo(
  { connections }: DrbdResource,
  { names, peerId }: DrbdPeerHints,
): DrbdConnection | undefined {
  if (connections.length === 1) return connections[0];
  const numbered = connections.find((one) => peerId !== undefined && one.peerId === peerId);
  if (numbered !== undefined) return numbered;
  const named = connections.filter(({ name }) => names.includes(name));
  return named.length === 1 ? named[0] : undefined;
}
