/**
 * Tracks rejected datagrams per peer, so that a wrong key is not mistaken for a cable fault. Only configured addresses
 * are tracked. Datagrams from other addresses use no memory and produce one log line per minute.
 */
import type { Address, Log, Millis } from '#src/base/ports.ts';
import { VERSION } from '#src/wire/version.ts';
import type { PeerView, RefusedFor } from './peer-view.ts';
import type { HeartbeatLink, NodeId } from './types.ts';

export interface Refusals {
  /** Records a datagram that failed authentication or contains no heartbeat that this version can read. */
  note(link: number, from: Address, now: Millis, why: RefusedFor): void;
  /** Adds the rejections to the peers' data. For a link that is down, a recent rejection is shown as the reason. */
  explain(peers: readonly PeerView[], now: Millis): readonly PeerView[];
}

/** How long a rejected datagram is reported as the reason for missing heartbeats. */
const FRESH_MS = 60_000;
const WARN_GAP_MS = 60_000;
const MESSAGES: Readonly<
  Record<RefusedFor, { readonly what: string; readonly ours: string; readonly wayOut: string }>
> = {
  'wrong-key': {
    what: 'not authenticated with the cluster key',
    ours: "not authenticated with this node's key",
    wayOut: 'compare the key files and the cluster name on both nodes',
  },
  'other-key': {
    what: 'authenticated with a key that is not in the local key file',
    ours: "authenticated with a key that is not in this node's key file",
    wayOut: 'copy the key file from the node that belongs to the cluster',
  },
  'other-name': {
    what: 'authenticated with the local key, but for a different cluster name',
    ours: "authenticated with this node's key, but for a different cluster name",
    wayOut: 'compare the cluster name in cluster.xml on both nodes',
  },
  'later-version': {
    what: `sent by a newer Picket version than the local one (${VERSION})`,
    ours: `from a newer Picket version than this node's (${VERSION})`,
    wayOut: 'install the same version on both nodes',
  },
};

interface Refused {
  readonly at: Millis;
  readonly why: RefusedFor;
}

export function createRefusals(
  links: readonly HeartbeatLink[],
  log: Log,
  nodeName = (id: NodeId): string => `node ${id}`,
): Refusals {
  const last = links.map(() => new Map<NodeId, Refused>());
  const warned = new Map<string, Millis>();

  function senderOf(link: number, { host }: Address): NodeId | undefined {
    const peers = links[link]?.peers ?? new Map<NodeId, Address>();
    return [...peers].find(([, address]) => address.host === host)?.[0];
  }

  return {
    note(link, from, now, why) {
      const peer = senderOf(link, from);
      if (peer !== undefined) last[link]?.set(peer, { at: now, why });
      const about = `${link} ${peer ?? 'a stranger'} ${why}`;
      if (now - (warned.get(about) ?? -Infinity) < WARN_GAP_MS) return;
      warned.set(about, now);
      const sender = peer === undefined ? 'an address that is not in cluster.xml' : nodeName(peer);
      const { what, wayOut } = MESSAGES[why];
      log.warn(
        { link: links[link]?.name, from: `${from.host}:${from.port}` },
        `rejecting datagrams from ${sender}: ${what}${peer === undefined ? '' : `; ${wayOut}`}`,
      );
    },
    explain(peers, now) {
      // This is the fast path, because the method is called every keepalive.
      if (last.every(({ size }) => size === 0)) return peers;
      return peers.map((peer) => {
        const refused = last.map((link) => link.get(peer.id));
        const latest = Math.max(...refused.map((one) => one?.at ?? -Infinity));
        if (latest === -Infinity) return peer;
        const links = peer.links.map((link, index) => {
          const one = refused[index];
          const heardFor = Math.min(link.silentFor ?? Infinity, peer.silentFor ?? Infinity);
          if (link.up || one === undefined || now - one.at > Math.min(FRESH_MS, heardFor)) return link;
          const { ours, wayOut } = MESSAGES[one.why];
          return { ...link, reason: `its datagrams are ${ours}; ${wayOut}` };
        });
        const newest = refused.find((one) => one?.at === latest);
        return { ...peer, unreadFor: now - latest, ...(newest && { unreadAs: newest.why }), links };
      });
    },
  };
}
