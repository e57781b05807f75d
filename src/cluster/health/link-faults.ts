/** Describes each link's fault in one sentence, from the heartbeats that this node and its peers receive. */
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface LinkFaultInput {
  readonly self: NodeId;
  /** Names of the links, in the order of the configuration. */
  readonly links: readonly string[];
  readonly peers: readonly PeerView[];
  readonly nodeName: (id: NodeId) => string;
  /** Why this node cannot use a link yet, by link. */
  readonly unbound?: ReadonlyMap<number, string>;
  /** Whether this node's interface on that link has carrier; undefined if unknown. */
  readonly carrier?: (link: number) => boolean | undefined;
}

export interface LinkTrouble {
  /** The first pair of nodes that has the fault. */
  readonly self: NodeId;
  readonly peer: NodeId;
  /** The nodes of all pairs between which the link is down. */
  readonly ends: readonly NodeId[];
  /** Nodes whose interface has no carrier. */
  readonly unplugged: readonly NodeId[];
  /** This node cannot use its own address. */
  readonly unbound: boolean;
  /** Heartbeats pass, but longer packets do not. */
  readonly narrow: boolean;
  readonly oneWay: boolean;
}

export interface LinkFault {
  readonly link: string;
  /** For example, "link sn: node2 receives no heartbeats; bcn is fine". */
  readonly text: string;
  /** The part of the text that concerns this link. */
  readonly what: string;
  readonly trouble: LinkTrouble;
}

interface Pair {
  readonly a: NodeId;
  readonly b: NodeId;
  readonly up: boolean;
  /** Describes the failed direction, if only one is known to have failed. */
  readonly oneWay: string | undefined;
}

/** Returns the faults in link order. Peers without heartbeats on any link are ignored, as all their links are down. */
export function linkFaults(input: LinkFaultInput): readonly LinkFault[] {
  const { links, unbound = new Map<number, string>() } = input;
  const pairs = links.map((_, link) => pairsOn(link, input));
  const isFine = (link: number): boolean =>
    !unbound.has(link) && narrow(link, input).length === 0 && (pairs[link]?.every(({ up }) => up) ?? true);
  // A link is treated as up until the deadtime has passed, so its state alone does not prove that it works.
  const peers = livePeers(input);
  const isInDoubt = (link: number): boolean =>
    hasNoCarrier(link, input.self, input) ||
    peers.some(({ id, state }) => state === 'late' || hasNoCarrier(link, id, input));
  return links.flatMap((name, link) => {
    if (isFine(link)) return [];
    const others = links.filter((_, other) => isFine(other) && !isInDoubt(other));
    const rest =
      others.length === 0 ? '' : `; ${others.join(', ')} ${others.length === 1 ? 'is' : 'are'} fine`;
    const why = unbound.get(link);
    const what =
      why === undefined
        ? [describe(pairs[link] ?? [], link, input), ...narrow(link, input)].filter(Boolean).join(', ')
        : `${input.nodeName(input.self)} is not using it yet: ${why}`;
    return [
      {
        link: name,
        text: `link ${name}: ${what}${rest}`,
        what,
        trouble: troubleOn(link, pairs[link], input),
      },
    ];
  });
}

/** The fault of the first pair that has one. */
function troubleOn(link: number, pairs: readonly Pair[] = [], input: LinkFaultInput): LinkTrouble {
  const down = pairs.filter(({ up }) => !up);
  const tight = livePeers(input).find(({ links }) => links[link]?.longest !== undefined)?.id;
  const { a, b } = down[0] ?? { a: input.self, b: tight ?? input.self };
  const ends = [...new Set(down.flatMap((pair) => [pair.a, pair.b]))];
  return {
    self: a,
    peer: b,
    ends,
    unplugged: ends.filter((id) => hasNoCarrier(link, id, input)),
    unbound: input.unbound?.has(link) === true,
    narrow: down.length === 0,
    oneWay: down.some(({ oneWay }) => oneWay !== undefined),
  };
}

/** Describes an MTU problem for each peer that heartbeats reach on that link, but longer packets do not. */
function narrow(link: number, input: LinkFaultInput): readonly string[] {
  const { self, nodeName } = input;
  return livePeers(input).flatMap(({ id, links }) => {
    const longest = links[link]?.longest;
    if (longest === undefined) return [];
    const what = longest === 0 ? 'heartbeats' : `${longest} bytes`;
    return [
      `packets longer than ${what} are lost between ${nodeName(self)} and ${nodeName(id)} (check the MTU)`,
    ];
  });
}

function livePeers(input: LinkFaultInput): readonly PeerView[] {
  return input.peers.filter(({ state }) => isHeard(state));
}

/** State of each pair of nodes on that link, as far as it is known. */
function pairsOn(link: number, input: LinkFaultInput): readonly Pair[] {
  const { self, nodeName } = input;
  const peers = livePeers(input);
  const own = peers.map(({ id, links }): Pair => {
    const seen = links[link];
    const up = seen?.up === true;
    const [deaf, mute] = seen?.half === true ? [id, self] : [self, id];
    const isOneWay = seen?.half === true || seen?.deaf === true;
    const oneWay = isOneWay ? `${nodeName(deaf)} receives no heartbeats from ${nodeName(mute)}` : undefined;
    return { a: self, b: id, up, oneWay };
  });
  const reported = peers.flatMap((one, index) =>
    peers.slice(index + 1).flatMap((other): readonly Pair[] => {
      const reports = [claim(one, other.id, link), claim(other, one.id, link)].filter(
        (report) => report !== undefined,
      );
      if (reports.length === 0) return [];
      return [{ a: one.id, b: other.id, up: reports.every(Boolean), oneWay: undefined }];
    }),
  );
  return [...own, ...reported];
}

/** Whether the peer reports its link to `about` as up; undefined if no such report arrives on this link. */
function claim(peer: PeerView, about: NodeId, link: number): boolean | undefined {
  const seen = peer.links[link];
  if (seen?.claims === undefined || (!seen.up && seen.half !== true)) return undefined;
  const echo = seen.claims.find(({ node }) => node === about);
  return echo === undefined ? false : echo.up;
}

function describe(pairs: readonly Pair[], link: number, input: LinkFaultInput): string {
  const { nodeName, self } = input;
  const down = pairs.filter(({ up }) => !up);
  const ids = [...new Set(pairs.flatMap(({ a, b }) => [a, b]))].sort((a, b) => a - b);
  if (down.length === pairs.length && ids.length > 2 && down.every(({ oneWay }) => oneWay === undefined)) {
    // A node that receives nothing cannot distinguish its own fault from a dead link. The other nodes can.
    return hasNoCarrier(link, self, input)
      ? `${nodeName(self)} has no carrier`
      : `${nodeName(self)} receives no heartbeats`;
  }
  const alone = ids.find((id) => isAlone(id, pairs));
  if (alone !== undefined && ids.length > 2) {
    const carrier = hasNoCarrier(link, alone, input) ? ' (no carrier)' : '';
    return `${nodeName(alone)} receives no heartbeats${carrier}`;
  }
  const reports = down.map(({ a, b, oneWay }) => {
    if (oneWay !== undefined) return oneWay;
    const without = [a, b].filter((id) => hasNoCarrier(link, id, input)).map(nodeName);
    const carrier = without.length === 0 ? '' : ` (${without.join(' and ')}: no carrier)`;
    return `down between ${nodeName(a)} and ${nodeName(b)}${carrier}`;
  });
  return reports.join(', ');
}

/**
 * Whether only this node is disconnected: as far as known, all its connections are down in both directions, while at
 * least one connection between other nodes is up.
 */
function isAlone(id: NodeId, pairs: readonly Pair[]): boolean {
  const mine = pairs.filter(({ a, b }) => a === id || b === id);
  const others = pairs.filter(({ a, b }) => a !== id && b !== id);
  const dead = mine.length > 1 && mine.every(({ up, oneWay }) => !up && oneWay === undefined);
  return dead && others.some(({ up }) => up);
}

/** Whether the node itself reports no carrier on that link. The report may arrive on any link. */
function hasNoCarrier(link: number, id: NodeId, { peers, self, carrier }: LinkFaultInput): boolean {
  if (id === self) return carrier?.(link) === false;
  return peers.find((peer) => peer.id === id)?.heartbeat?.carriers?.[link] === 'down';
}
