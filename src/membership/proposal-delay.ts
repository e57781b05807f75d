/**
 * Delays a proposal that this node is otherwise entitled to make. With partial connectivity, nodes could replace each
 * other's views indefinitely. A view that forms too early also marks nodes as lost that are about to join.
 *
 * | a proposal waits while                 | reason                               | limit                     |
 * | -------------------------------------- | ------------------------------------ | ------------------------- |
 * | another node's proposal is promised    | a higher epoch would abort it        | a deadtime, up to 4 times |
 * | another node has just formed a view    | disconnected nodes would alternate   | a keepalive to a deadtime |
 * | its members changed within a keepalive | the rest of a partition will follow  | a keepalive               |
 * | a live peer cannot participate yet     | the view would mark the peer as lost | a deadtime per peer       |
 */
import { backoff } from '#src/base/backoff.ts';
import type { Millis, Random } from '#src/base/ports.ts';
import { includesMember } from './epoch.ts';
import type { MembershipConfig } from './membership-types.ts';
import type { Member, NodeId, View } from './types.ts';

export interface ProposalDelay {
  /** This node is about to promise that member's proposal. */
  follows(proposer: Member): void;
  /** Records the peers that are alive but cannot join a view yet. */
  arriving(peers: readonly NodeId[]): void;
  /** This node proposes a view now. */
  proposes(): void;
  /** Records that a view is active. `own` is true if this node formed it. */
  active(own: boolean): void;
  /** The other nodes formed a view without this node, which may not have heartbeats from all of them yet. */
  overtaken(): void;
  /** When the set of members can be considered stable, given that it has not changed since `since`. */
  settledSince(since: Millis): Millis;
  /** When the proposal's delay ends, or undefined if it can proceed. `installed` is this node's last view. */
  until(proposal: Proposal, installed: View | undefined): Millis | undefined;
}

export interface Proposal {
  readonly members: readonly Member[];
  /** When the set of members last changed. */
  readonly since: Millis;
  /** Whether this is the first view after startup, for which initdead has already elapsed. */
  readonly startUp: boolean;
}

export interface ProposalDelayDeps {
  readonly config: Pick<MembershipConfig, 'keepalive' | 'deadtime' | 'votes'>;
  /** Whether that incarnation is up or late. */
  readonly heard: (member: Member) => boolean;
  readonly now: () => Millis;
  readonly random: Random;
}

export function createProposalDelay({ config, heard, now, random }: ProposalDelayDeps): ProposalDelay {
  const { keepalive, deadtime } = config;
  const promise = createPromiseDelay({ deadtime, heard });
  const arrivals = createArrivalDelay(deadtime);
  // Competing views (see DuelDelay) require a third node. With two nodes, any delay could lose the fence race.
  const duel = config.votes.nodes.length > 2 ? createDuelDelay(config, random) : undefined;
  let overtakenAt: Millis | undefined;

  /** Whether a proposal may add members, which is always possible after this node was dropped from a view. */
  function grows(members: readonly Member[], installed: View | undefined): boolean {
    if (overtakenAt !== undefined || installed === undefined) return true;
    return members.some((member) => !includesMember(installed.members, member));
  }

  return {
    follows: (proposer) => promise.follow(proposer, now()),
    arriving: (peers) => arrivals.note(peers, now()),
    proposes: () => duel?.proposes(now()),
    active(own) {
      overtakenAt = undefined;
      promise.forget();
      if (!own) duel?.othersView(now());
    },
    overtaken() {
      if (duel === undefined) return;
      overtakenAt = now();
      duel.othersView(now());
    },
    settledSince: (since) => Math.max(since, overtakenAt ?? since),
    until({ members, since, startUp }, installed) {
      const free = promise.until(now()) ?? duel?.until(now());
      if (free !== undefined || startUp || !grows(members, installed)) return free;
      // Nodes from the same partition as the new members send a heartbeat within one keepalive.
      const settled = since + keepalive;
      return now() < settled ? settled : arrivals.until(now());
    },
  };
}

/**
 * A node that has promised a proposal delays its own. Otherwise, a slow proposal (many members, slow disks, packet
 * loss) would be aborted by a higher one from the next node in line, and so on.
 */
export interface PromiseDelay {
  /** This node is about to promise that member's proposal. */
  follow(proposer: Member, now: Millis): void;
  /** Clears the delay because a view is active. */
  forget(): void;
  /** When the delay ends, or undefined if this node may propose. */
  until(now: Millis): Millis | undefined;
}

/** The maximum delay in deadtimes from the first promise, so that a failing proposer cannot block other nodes. */
const LONGEST_FOLLOWING = 4;

/** Each proposal gets one `deadtime`, which is also enough to detect that its proposer has died. */
export function createPromiseDelay({
  deadtime,
  heard,
}: {
  readonly deadtime: Millis;
  readonly heard: (proposer: Member) => boolean;
}): PromiseDelay {
  let promised: { readonly proposer: Member; readonly since: Millis; readonly until: Millis } | undefined;
  return {
    follow(proposer, now) {
      const since = promised?.since ?? now;
      promised = { proposer, since, until: Math.min(now + deadtime, since + LONGEST_FOLLOWING * deadtime) };
    },
    forget() {
      promised = undefined;
    },
    until(now) {
      if (promised === undefined || now >= promised.until || !heard(promised.proposer)) return undefined;
      return promised.until;
    },
  };
}

/**
 * Slows down duels, in which two nodes that can both reach a third node, but not each other, keep replacing each
 * other's views. This node waits before it replaces another node's view, and waits longer each time that happens again
 * within a deadtime.
 */
export interface DuelDelay {
  /** Another node's view is active here or has replaced this node's view. */
  othersView(now: Millis): void;
  /** This node proposes a view now. */
  proposes(now: Millis): void;
  /** When the delay ends, or undefined if this node may propose. */
  until(now: Millis): Millis | undefined;
}

export function createDuelDelay(
  { keepalive, deadtime }: { readonly keepalive: Millis; readonly deadtime: Millis },
  random: Random,
): DuelDelay {
  let at = -Infinity;
  let pause = 0;
  let duels = 0;
  return {
    othersView(now) {
      const ceiling = backoff(keepalive, deadtime, duels);
      at = now;
      pause = ceiling / 2 + random.below(Math.ceil(ceiling / 2) + 1);
    },
    proposes(now) {
      duels = now - at < deadtime ? duels + 1 : 0;
    },
    until: (now) => (now - at < pause ? at + pause : undefined),
  };
}

/**
 * Waits for live peers that cannot join a view yet because their session is not open or they are still probing their
 * services. After a network partition, peers return one at a time. A view formed as soon as the first one returns would
 * mark the rest as lost.
 */
interface ArrivalDelay {
  /** Records the peers that are alive but cannot participate at `now`. */
  note(peers: readonly NodeId[], now: Millis): void;
  /** When a proposal that adds members stops waiting, or undefined if it need not wait. Each peer gets a deadtime. */
  until(now: Millis): Millis | undefined;
}

function createArrivalDelay(deadtime: Millis): ArrivalDelay {
  let since: ReadonlyMap<NodeId, Millis> = new Map();
  return {
    note(peers, now) {
      since = new Map(peers.map((id) => [id, since.get(id) ?? now]));
    },
    until(now) {
      const ends = [...since.values()].map((at) => at + deadtime).filter((end) => end > now);
      return ends.length === 0 ? undefined : Math.min(...ends);
    },
  };
}
