/**
 * Discovers the path MTU to each peer. Heartbeats are small, so they pass through a switch or tunnel that silently
 * drops the large segments of sessions. Extra heartbeats are therefore padded to the MTU of both interfaces, and the
 * echoes show whether they arrived.
 */
import type { Heartbeat } from '#src/wire/types.ts';
import { sameIncarnation } from './epoch.ts';
import type { PeerView } from './peer-view.ts';
import type { Incarnation, NodeId } from './types.ts';

export interface PathMtu {
  /** The size in bytes of the padded packet to send now, if any. Call it every keepalive. */
  next(peer: NodeId, link: number): number | undefined;
  /** Records that a padded heartbeat was sent. */
  sent(peer: NodeId, link: number, sequence: number, bytes: number): void;
  /** Processes a peer's heartbeat. Returns true when the loss of large packets is first suspected. */
  heard(heartbeat: Heartbeat, link: number): boolean;
  /** If large packets are dropped, the largest size that arrives, in bytes. 0 means that only heartbeats arrive. */
  short(peer: NodeId, link: number): number | undefined;
  /** The largest packet that is expected to arrive, in bytes. It is 0 while smaller and smaller sizes are probed. */
  width(peer: NodeId, link: number): number;
  /** Records that a session leaves the path. Returns false if one has done so since a padded heartbeat last arrived. */
  abandon(peer: NodeId, link: number): boolean;
  /** Adds `longest` to the links that drop large packets. */
  explain(peers: readonly PeerView[]): readonly PeerView[];
  /** Whether full-size packets are known to arrive. True for a path that cannot be measured. */
  isWide(peer: NodeId, link: number): boolean;
}

interface Path {
  /** The smaller MTU of the two interfaces, in bytes. */
  full: number;
  /** The padded heartbeat whose result is pending. */
  probe: { readonly sequence: number; readonly bytes: number } | undefined;
  /** The peer's daemon that was last heard on this path. */
  daemon?: Incarnation;
  /** Consecutive lost probes of the current size. */
  misses: number;
  wide: boolean;
  short: number | undefined;
  /** The size being probed, as an index into STEPS, or -1 for the full size. */
  step: number;
  /** Keepalives until the next padded heartbeat. */
  rest: number;
  isAbandoned?: boolean;
}

/** Larger frames are rare, and the daemon rejects larger datagrams. */
export const LONGEST_PACKET = 9_000;
/** Common MTUs: Ethernet, PPPoE and tunnels, the IPv6 minimum and the IPv4 minimum. */
const STEPS = [1_500, 1_400, 1_280, 576];
/** The number of consecutive losses that rules out chance. */
const MISSES = 6;
/** The number of consecutive losses after which a session may be stuck on large packets. */
const SUSPECT = 3;
const STEP_MISSES = 3;
const REST = 4;

export function createPathMtu(
  own: () => readonly number[],
  isOwn: (echo: Heartbeat['echoes'][number]) => boolean,
): PathMtu {
  const paths = new Map<string, Path>();

  const pathTo = (peer: NodeId, link: number): Path | undefined => paths.get(`${peer} ${link}`);

  function learn(heartbeat: Heartbeat, link: number): Path | undefined {
    const key = `${heartbeat.sender} ${link}`;
    const full = Math.min(own()[link] ?? 0, heartbeat.mtus?.[link] ?? 0, LONGEST_PACKET);
    if (full <= 0) {
      paths.delete(key);
      return undefined;
    }
    const known = paths.get(key);
    if (known?.full === full) return known;
    const fresh = { full, probe: undefined, misses: 0, wide: false, short: undefined, step: -1, rest: 0 };
    paths.set(key, fresh);
    return fresh;
  }

  function arrived(path: Path, bytes: number): void {
    path.misses = 0;
    path.rest = REST;
    path.isAbandoned = false;
    path.wide = bytes === path.full;
    path.short = path.wide ? undefined : bytes;
    path.step = -1;
  }

  function missed(path: Path, bytes: number): void {
    path.misses++;
    path.wide = false;
    if (bytes === path.full && path.short !== undefined) {
      // Large packets are still being dropped.
      path.misses = 0;
      path.rest = REST;
    } else if (path.misses >= (path.step < 0 ? MISSES : STEP_MISSES)) {
      path.misses = 0;
      path.step++;
      while ((STEPS[path.step] ?? 0) >= path.full) path.step++;
      if (STEPS[path.step] !== undefined) return;
      path.short = 0;
      path.step = -1;
    }
  }

  return {
    next(peer, link) {
      const path = pathTo(peer, link);
      if (path === undefined || path.probe !== undefined || path.rest-- > 0) return undefined;
      return STEPS[path.step] ?? path.full;
    },
    sent(peer, link, sequence, bytes) {
      const path = pathTo(peer, link);
      if (path !== undefined) path.probe = { sequence, bytes };
    },
    heard(heartbeat, link) {
      const path = learn(heartbeat, link);
      const echo = heartbeat.echoes.find(isOwn);
      if (path === undefined || echo === undefined) return false;
      // A new daemon may have missed the probe. It records none until it has accepted this node, which `up` indicates.
      if (!sameIncarnation(path.daemon, heartbeat.incarnation) || echo.up === undefined)
        path.probe = undefined;
      path.daemon = heartbeat.incarnation;
      const { probe } = path;
      if (probe === undefined) return false;
      // The result is known only after the peer has received the padded heartbeat or a later one.
      if (echo.sequence < probe.sequence) return false;
      path.probe = undefined;
      if ((echo.padded ?? -1) >= probe.sequence) {
        arrived(path, probe.bytes);
        return false;
      }
      missed(path, probe.bytes);
      return path.step < 0 && path.misses === SUSPECT;
    },
    short: (peer, link) => pathTo(peer, link)?.short,
    width(peer, link) {
      const path = pathTo(peer, link);
      return path?.short ?? ((path?.step ?? -1) < 0 ? Infinity : 0);
    },
    abandon(peer, link) {
      const path = pathTo(peer, link);
      if (path === undefined || path.isAbandoned === true) return false;
      path.isAbandoned = true;
      return true;
    },
    explain(peers) {
      if ([...paths.values()].every(({ short }) => short === undefined)) return peers;
      return peers.map((peer) => ({
        ...peer,
        links: peer.links.map((seen, link) => {
          const longest = pathTo(peer.id, link)?.short;
          return longest === undefined || !seen.up ? seen : { ...seen, longest };
        }),
      }));
    },
    isWide: (peer, link) => pathTo(peer, link)?.wide ?? true,
  };
}
