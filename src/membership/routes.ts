/** Chooses the link for each session, and moves the session when that link fails. */
import type { Address, Millis } from '#src/base/ports.ts';
import type { SessionPool } from '#src/wire/session-pool.ts';
import { LONGEST_PACKET, type PathMtu } from './path-mtu.ts';
import type { LinkView, PeerView } from './peer-view.ts';
import type { HeartbeatLink, NodeId } from './types.ts';

export interface Route {
  readonly from: string;
  readonly to: Address;
}

export function linksOf(peers: readonly PeerView[], peer: NodeId): readonly LinkView[] {
  return peers.find(({ id }) => id === peer)?.links ?? [];
}

/**
 * Returns the routes to a peer, best first: links by the size of the packets that they carry, then links that are down.
 * The most recent heartbeat breaks ties. A link that has never received a heartbeat from the peer is omitted.
 */
export function routesTo(
  peer: NodeId,
  links: readonly HeartbeatLink[],
  seen: readonly LinkView[],
  paths: Pick<PathMtu, 'width'>,
): readonly Route[] {
  const routes = links.flatMap(({ local, peers }, index) => {
    const to = peers.get(peer);
    const silentFor = seen[index]?.silentFor;
    if (to === undefined || silentFor === undefined) return [];
    const worth = seen[index]?.up === true ? Math.min(paths.width(peer, index), LONGEST_PACKET) : -1;
    return [{ from: local.host, to, worth, silentFor }];
  });
  const best = routes.toSorted((a, b) => b.worth - a.worth || a.silentFor - b.silentFor);
  return best.map(({ from, to }) => ({ from, to }));
}

/**
 * Whether a session uses a link that has had no heartbeat for warntime while another link is healthy. The session could
 * hang indefinitely, and the peer would appear dead although its heartbeats arrive. Two keepalives are enough if the
 * link is known to be unplugged.
 *
 * After a stall of either node, all links are silent and then resume one by one. The other link therefore proves nothing
 * until it delivers a heartbeat at least one keepalive into the `steadyFor` ms since the last gap.
 */
export function isStranded(
  peer: NodeId,
  remote: Address,
  links: readonly HeartbeatLink[],
  seen: readonly LinkView[],
  timing: { readonly keepalive: Millis; readonly warntime: Millis },
  steadyFor: Millis,
  isUnplugged: (link: number) => boolean = () => false,
): boolean {
  const current = linkTo(peer, remote, links);
  // The heartbeats on a one-way link do not count, and the peer's attempt to close the session may never arrive.
  const silentFor = seen[current]?.half === true ? steadyFor : seen[current]?.silentFor;
  if (silentFor === undefined) return false;
  if (silentFor < timing.warntime && (silentFor <= 2 * timing.keepalive || !isUnplugged(current)))
    return false;
  // A link can be both late and recent if warntime is short, so the other link must have delivered a later heartbeat.
  const recent = Math.min(
    2 * timing.keepalive,
    steadyFor - timing.keepalive,
    silentFor - timing.keepalive / 2,
  );
  return seen.some(({ up, silentFor: other }) => up && (other ?? Infinity) <= recent);
}

/**
 * Whether a session leaves a link that carries little more than heartbeats for one that is wide enough. It does so only
 * once, because the peer may choose the same link again, or the other link may block sessions.
 */
export function leavesNarrowLink(
  peer: NodeId,
  current: number,
  seen: readonly LinkView[],
  paths: Pick<PathMtu, 'width' | 'abandon'>,
  warntime: Millis,
): boolean {
  const fits = (link: number): boolean => paths.width(peer, link) >= SAFE_PACKET_BYTES;
  const isBetter = ({ up, silentFor = Infinity }: LinkView, link: number): boolean =>
    up && silentFor < warntime && fits(link);
  return !fits(current) && seen.some(isBetter) && paths.abandon(peer, current);
}

function linkTo(peer: NodeId, remote: Address, links: readonly HeartbeatLink[]): number {
  return links.findIndex(({ peers }) => peers.get(peer)?.host === remote.host);
}

/** Closes sessions on failed links and reconnects over a better link. */
export function moveSessions(
  sessions: Pick<SessionPool, 'remoteOf' | 'drop' | 'connect'>,
  peers: readonly PeerView[],
  config: { readonly links: readonly HeartbeatLink[]; readonly keepalive: Millis; readonly warntime: Millis },
  paths: Pick<PathMtu, 'width' | 'abandon'>,
  steadyFor: (peer: NodeId) => Millis,
  hasCarrier: (address: string) => boolean | undefined,
): void {
  for (const { id, links, heartbeat } of peers) {
    const remote = sessions.remoteOf(id);
    const isUnplugged = (link: number): boolean =>
      heartbeat?.carriers?.[link] === 'down' || hasCarrier(config.links[link]?.local.host ?? '') === false;
    if (remote === undefined) continue;
    const hasFailed = isStranded(id, remote, config.links, links, config, steadyFor(id), isUnplugged);
    if (!hasFailed && !leavesNarrowLink(id, linkTo(id, remote, config.links), links, paths, config.warntime))
      continue;
    sessions.drop(id, 'switching from a failed link to a working one');
    sessions.connect(id);
  }
}

/** Space for the headers and for an acknowledgment in the same packet. */
const OVERHEAD_BYTES = 180;
/** The packet size that every network must support. It applies until the path has been measured. */
const SAFE_PACKET_BYTES = 576;
const MIN_PIECE_BYTES = 200;
const MAX_PACKET_BYTES = 1_400;

/** The maximum fragment size in bytes for a session, or undefined if full-size packets are known to arrive. */
export function pieceLimit(
  peer: NodeId,
  remote: Address,
  links: readonly HeartbeatLink[],
  paths: Pick<PathMtu, 'short' | 'isWide'>,
): number | undefined {
  const link = linkTo(peer, remote, links);
  if (paths.isWide(peer, link)) return undefined;
  const longest = Math.min(paths.short(peer, link) ?? SAFE_PACKET_BYTES, MAX_PACKET_BYTES);
  return Math.max(longest - OVERHEAD_BYTES, MIN_PIECE_BYTES);
}

/** Reconnects if a session is waiting for a reply that may never arrive because its link drops large packets. */
export function freeSession(
  sessions: Pick<SessionPool, 'remoteOf' | 'asks' | 'drop' | 'connect'>,
  links: readonly HeartbeatLink[],
  peer: NodeId,
  link: number,
): void {
  const isThere = sessions.remoteOf(peer)?.host === links[link]?.peers.get(peer)?.host;
  if (!isThere || !sessions.asks(peer)) return;
  sessions.drop(peer, 'the link drops large packets');
  sessions.connect(peer);
}
