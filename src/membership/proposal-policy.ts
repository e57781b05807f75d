/** Decides when this node proposes a view, and with which members. */
import type { Millis } from '#src/base/ports.ts';
import { includesMember, sameMember, sameMembers } from './epoch.ts';
import type { StartUpDecision } from './start-up.ts';
import type { Member, NodeId, View } from './types.ts';

export interface ProposalInput {
  readonly now: Millis;
  readonly self: Member;
  /** View installed since this daemon started. */
  readonly installed: View | undefined;
  readonly active: boolean;
  /** When the last view became inactive, because a proposal was promised or failed. */
  readonly inactiveSince: Millis;
  /** This node and every peer that could be a member now, sorted by ID. */
  readonly eligible: readonly Member[];
  /** When `eligible` last changed. */
  readonly eligibleSince: Millis;
  /** The eligible peers that have finished joining and either have a view or are changing it. Excludes this node. */
  readonly viewHolders: readonly NodeId[];
  /** These nodes coordinate a view only until a voter can, because the rules of a pair apply to its two voters. */
  readonly nonVoters?: readonly NodeId[];
  /** The coordinator has reported no view for over a deadtime, so it cannot form one (its disk may have failed). */
  readonly coordinatorStuck: boolean;
  /** Called only while neither this node nor any eligible peer has a view. */
  readonly startUp: () => StartUpDecision;
  /** End of the pause after a failed proposal. */
  readonly notBefore: Millis;
  readonly keepalive: Millis;
  readonly deadtime: Millis;
}

export type ProposalDecision =
  | { readonly kind: 'nothing' }
  | {
      readonly kind: 'propose';
      readonly members: readonly Member[];
      readonly startUp: boolean;
      readonly why: string;
    }
  /** Decide again at `at`, or when something changes. */
  | { readonly kind: 'later'; readonly at: Millis }
  /** There is no view, and none can be formed yet. */
  | { readonly kind: 'start-up'; readonly decision: StartUpDecision }
  | { readonly kind: 'join'; readonly holders: readonly NodeId[] };

export function decideProposal(input: ProposalInput): ProposalDecision {
  const decision = input.installed === undefined ? withoutView(input) : withView(input, input.installed);
  if (decision.kind === 'propose' && input.now < input.notBefore)
    return { kind: 'later', at: input.notBefore };
  return decision;
}

function withoutView(input: ProposalInput): ProposalDecision {
  const { eligible, viewHolders, now, deadtime, eligibleSince, self } = input;
  if (viewHolders.length > 0) return { kind: 'join', holders: viewHolders };
  const decision = input.startUp();
  if (decision.kind !== 'form') return { kind: 'start-up', decision };
  // The node with the lowest ID proposes. It may still be probing its services, so the other nodes wait for it.
  const rank = votersFirst(input, eligible).findIndex((member) => sameMember(member, self));
  const at = eligibleSince + rank * deadtime;
  if (now < at) return { kind: 'later', at };
  return { kind: 'propose', members: eligible, startUp: decision.keepsProofs !== true, why: decision.why };
}

function withView(input: ProposalInput, installed: View): ProposalDecision {
  const { active, eligible, now, self } = input;
  const isSettled = active && sameMembers(installed.members, eligible) && !input.coordinatorStuck;
  const takesOver =
    input.nonVoters?.includes(installed.epoch.proposer) === true &&
    !input.nonVoters.includes(self.id) &&
    votersFirst(input, eligible)[0]?.id === self.id;
  if (isSettled && !takesOver) return { kind: 'nothing' };
  // A voter that has just joined must first have had quorum, or its view would distrust the proofs about missing nodes.
  const at = isSettled ? input.eligibleSince + input.deadtime : turnOf(input, installed);
  if (at === undefined) return { kind: 'nothing' };
  if (now < at) return { kind: 'later', at };
  const removed = installed.members
    .filter((member) => !includesMember(eligible, member))
    .map((member) => member.id);
  const added = eligible
    .filter((member) => !includesMember(installed.members, member))
    .map((member) => member.id);
  const why = [
    added.length > 0 ? `with ${added.join(', ')}` : '',
    removed.length > 0 ? `without ${removed.join(', ')}` : '',
  ];
  const reason =
    why.filter(Boolean).join(' ') || (isSettled ? 'the coordinator has no vote' : 'the last proposal failed');
  return { kind: 'propose', members: eligible.length > 0 ? eligible : [self], startUp: false, why: reason };
}

function votersFirst({ nonVoters = [] }: ProposalInput, members: readonly Member[]): readonly Member[] {
  return members.toSorted((a, b) => Number(nonVoters.includes(a.id)) - Number(nonVoters.includes(b.id)));
}

/** Returns when this node may propose, or undefined if another node is responsible. */
function turnOf(input: ProposalInput, installed: View): Millis | undefined {
  const { self, eligible, viewHolders, active, keepalive, deadtime, inactiveSince, eligibleSince } = input;
  const coordinator = { id: installed.epoch.proposer, incarnation: installed.epoch.incarnation };
  const holders = eligible.filter((member) => sameMember(member, self) || viewHolders.includes(member.id));
  const rank = votersFirst(input, holders).findIndex((member) => sameMember(member, self));
  const outsiders = holders.some((member) => !includesMember(installed.members, member));
  const isCoordinator = sameMember(coordinator, self);
  const coordinatorIsHere = includesMember(eligible, coordinator) && viewHolders.includes(coordinator.id);
  // When two views meet, the coordinator with the lower ID merges them while the other coordinator waits. Members
  // defer to their coordinators, because only a coordinator has the list of nodes that it is fencing.
  const defers = active && !isCoordinator && coordinatorIsHere;
  if (outsiders && !defers) return eligibleSince + rank * deadtime;
  if (isCoordinator) return eligibleSince;
  if (!coordinatorIsHere) return eligibleSince + rank * keepalive;
  // The coordinator proposes, unless it is stuck.
  if (active) return input.coordinatorStuck ? eligibleSince + rank * keepalive : undefined;
  return inactiveSince + deadtime + rank * keepalive;
}
