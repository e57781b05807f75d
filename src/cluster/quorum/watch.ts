/**
 * Decides whether this node's views may fence and start services. Counts the votes of the members and the witness,
 * requests the witness's vote in advance, and reports when the verdict on the active view may have changed.
 */
import type { WitnessStatus } from '#src/api/types/status.ts';
import type { Clock, Datagrams, Millis, Random } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { votesOn, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { pairOf, partnerOf } from '#src/config/membership/pair.ts';
import { hasSpareWitness } from '#src/config/membership/quorum.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { compareEpochs } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { hasMajority, judgeQuorum, type QuorumVerdict, type Votes } from '#src/membership/quorum.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';
import { createWitnessClient, type Wish, type WitnessClient } from '#src/membership/witness-client.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { allowsStartUpFence, type StartUpFenceDeps } from './start-up-fence.ts';

export interface QuorumWatchDeps extends StartUpFenceDeps, Pick<NodeContext, 'log' | 'nodeName' | 'emit'> {
  readonly keys: ClusterKeys;
  /** See Votes.unsettled. */
  readonly unsettledVoters: () => readonly NodeId[];
  /** See Votes.otherVersions. */
  readonly reweighted: () => readonly ClusterConfig[];
  readonly ports: { readonly clock: Clock; readonly datagrams: Datagrams; readonly random: Random };
  /** Called when the verdict on the active view may have changed. */
  readonly changed: () => void;
  /** Whether the view that this node has last formed had quorum at that time. */
  readonly wasFormedQuorate: () => boolean;
  /** Resolves when a vote that decides about quorum may be requested. See precedence.ts. */
  readonly yieldToPeer: () => Promise<void>;
  /** Whether this daemon has no view yet, and must feed a watchdog that the previous daemon left running. */
  readonly isTakingOver: () => boolean;
  /** Whether a feeder process holds the watchdog. Its lease can be shorter than the time between two views. */
  readonly hasFeeder: () => boolean;
}

export interface QuorumWatch {
  start(): Promise<void>;
  /** Whether a view of these members may fence and start services now. */
  judge(epoch: Epoch, members: readonly NodeId[]): QuorumVerdict;
  /** The votes as this node counts them now. */
  votes(): Votes;
  /** The verdict on the active view. */
  now(): QuorumVerdict;
  /** Requests the witness's vote if it is useful. If it is decisive, waits for it for up to two keepalives. */
  proposing(epoch: Epoch, members: readonly Member[]): Promise<void>;
  /** Whether the witness responds, and its vote would give these members quorum. */
  mayGetVote(members: readonly NodeId[]): boolean;
  /** Whether the witness has promised its vote to the view that this node is about to propose. */
  promised(): boolean;
  /** Whether this node itself has the witness's vote, for its active view or while it takes over a watchdog. */
  holdsVote(): boolean;
  /** Whether the witness has recorded its vote for exactly the active view and its members. */
  hasOwnVote(): boolean;
  /** Whether a first view may fence missing nodes. An independent peer may have fenced this node and be running everything. */
  mayFenceAtStartUp(): boolean;
  readonly grantedAt: WitnessClient['grantedAt'];
  readonly lastGrantTo: WitnessClient['lastGrantTo'];
  /** See WitnessState.acknowledges. */
  isWitnessed(): boolean;
  /** See WitnessClient.silence. Infinity if the members are a majority without the witness. */
  witnessSilence(view: View, node: NodeId): Millis;
  readonly formerHolders: WitnessClient['formerHolders'];
  useKeys(keys: ClusterKeys): void;
  readonly witnessKey: WitnessClient['key'];
  /** Whether the witness is configured, but does not respond or cannot store a vote. */
  lacksWitness(): boolean;
  /** The status of the witness. Undefined if cluster.xml has none. */
  status(): WitnessStatus | undefined;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

export function createQuorumWatch(deps: QuorumWatchDeps): QuorumWatch {
  const { self, ports, log } = deps;
  const { witness, twoNode } = deps.config().quorum;
  const { keepalive, deadtime } = deps.config().heartbeat;
  const isOptional = (): boolean => deps.config().quorum.witness?.optional === true;
  let silent = false;
  let startedAt = 0;
  const client: WitnessClient | undefined =
    witness &&
    createWitnessClient({
      self,
      address: witness,
      keepalive,
      deadtime,
      keys: deps.keys,
      ...ports,
      log,
      wanted,
      vouched,
      changed,
      sawEpoch: (number) => deps.membership().agreement.sawEpoch(number),
    });
  const place = witness === undefined ? '' : `${witness.host} port ${witness.port}`;

  /** The peers that this node has just acknowledged. A peer that has died is not listed, so its fence takes no longer. */
  function vouched(): readonly NodeId[] {
    const { agreement, echoing } = deps.membership();
    return deps.config().nodes.flatMap(({ id }) => {
      const boot = nodeRecord(agreement.ledger, id).incarnation?.boot;
      return id !== self.id && boot !== undefined && echoing.silence(id, boot) < deadtime / 2 ? id : [];
    });
  }

  function votes(): Votes {
    const bootOf = (id: NodeId): string | undefined =>
      (id === self.id ? self : deps.membership().peer(id))?.incarnation?.boot;
    const counted = (config: ClusterConfig): Votes =>
      votesOn(config, deps.membership().agreement.ledger, self.id, bootOf);
    const otherVersions = deps.reweighted().map(counted);
    return {
      ...counted(deps.config()),
      unsettled: deps.unsettledVoters(),
      ...(otherVersions.length > 0 && { otherVersions }),
    };
  }

  /** Verdict on a view of these members, with or without the witness's vote. */
  function count(members: readonly NodeId[], witnessed: boolean): QuorumVerdict {
    return judgeQuorum(votes(), members, witnessed);
  }

  function judge(epoch: Epoch, members: readonly NodeId[]): QuorumVerdict {
    if (client === undefined) return count(members, false);
    const { reachable, holderEpoch, why } = client.state;
    // A member requests the vote only after the view has become active.
    const isPending = why === '' && compareEpochs(epoch, holderEpoch) > 0;
    const trusts = epoch.proposer !== self.id && (!reachable || isPending) && wasQuorate(members);
    return count(members, client.granted(epoch) || trusts);
  }

  /**
   * Whether the view was formed with quorum. Only a view without quorum leaves missing nodes recorded as members. A
   * member that cannot reach the witness can rely on this, because its coordinator forms a new view when it loses the
   * witness's vote.
   */
  function wasQuorate(members: readonly NodeId[]): boolean {
    const { ledger } = deps.membership().agreement;
    const missing = deps.config().nodes.filter(({ id }) => !members.includes(id));
    return missing.every(({ id }) => nodeRecord(ledger, id).standing !== 'member');
  }

  function now(): QuorumVerdict {
    const view = deps.membership().agreement.activeView;
    if (view === undefined) return { quorate: false, reason: 'no view' };
    return judge(view.epoch, idsOf(view.members));
  }

  function next(): Epoch {
    const { highestEpoch } = deps.membership().agreement;
    return { number: highestEpoch + 1, proposer: self.id, incarnation: self.incarnation };
  }

  /** Drops a request for a vote that would not produce quorum, which leaves the vote to the other nodes. */
  function useful(request: Wish): Wish | undefined {
    return isUseful(request.members) ? request : undefined;
  }

  /**
   * While these members were away, a node without a vote or an unknown node may have replaced one of them. The new pair
   * would neither fence nor admit a removed node, so the vote must not give it quorum. That change requires a vote for
   * the successor (config/succession.ts). Until it is active, the removed node is the unknown one and may have the vote.
   */
  function isUseful(members: readonly NodeId[]): boolean {
    if (!count(members, true).quorate) return false;
    const { nodes } = deps.config();
    const allVote = nodes.every((node) => node.votes > 0);
    if (count(members, false).quorate || (members.length === nodes.length && !votes().otherVersions))
      return true;
    const { reachable = false, lastVotes = [] } = client?.state ?? {};
    if (!reachable && !allVote) return false;
    // A node is removed only after it has stopped everything.
    if (members.length === 1 && deps.hasSuspendedIo()) return true;
    const own = lastVotes.filter(({ node }) => members.includes(node));
    // A witness that has forgotten these members may have forgotten the successor too.
    const isHarmless = (node: NodeId): boolean =>
      allVote ? nodes.some(({ id }) => id === node) : own.length > 0 && partnerOf(nodes, node) !== undefined;
    return lastVotes.every(
      ({ node, epoch }) => isHarmless(node) || own.some((one) => compareEpochs(one.epoch, epoch) >= 0),
    );
  }

  function lacksWitness(): boolean {
    return client !== undefined && (!client.state.reachable || client.state.diskFault !== undefined);
  }

  /** Whether the vote has gone to a later view, or to other members under the same epoch, after a failed proposal. */
  function isOvertaken({ epoch, members }: View): boolean {
    const { holderEpoch, holders = [] } = client?.state ?? {};
    const order = holderEpoch === undefined ? -1 : compareEpochs(holderEpoch, epoch);
    return order > 0 || (order === 0 && holders.length !== members.length);
  }

  const mayFenceAtStartUp = (): boolean => allowsStartUpFence(deps, client?.state.holders ?? []);

  function wanted(): Wish | undefined {
    const { agreement } = deps.membership();
    const view = agreement.activeView;
    if (view !== undefined) {
      const members = idsOf(view.members);
      // The vote may have gone to a later epoch. In that case it is requested for the next view.
      const needsNewView =
        agreement.isCoordinator &&
        (!deps.wasFormedQuorate() ||
          !judge(view.epoch, members).quorate ||
          (isOptional() && isOvertaken(view)));
      return useful({ epoch: needsNewView ? next() : view.epoch, members, incarnations: view.members });
    }
    return startUpWish() ?? lastViewWish();
  }

  /**
   * The last view, whose vote supports the watchdog if a peer fails during a daemon restart or a view change. The
   * witness refuses it once the peers have formed a newer view.
   */
  function lastViewWish(): Wish | undefined {
    const { view } = deps.membership().agreement.disk.state;
    if (view === undefined) return undefined;
    const isBetweenViews =
      deps.hasFeeder() && deps.membership().state !== 'joining' && view.members.length > 1;
    if (!deps.isTakingOver() && !isBetweenViews) return undefined;
    return useful({ epoch: view.epoch, members: idsOf(view.members), incarnations: view.members });
  }

  function startUpWish(): Wish | undefined {
    const { decision } = deps.membership().waiting;
    if (decision.kind !== 'start-up' || decision.decision.kind !== 'wait-for-all') return undefined;
    const { missing, keepsProofs } = decision.decision;
    const members = deps.config().nodes.flatMap(({ id }) => (missing.includes(id) ? [] : id));
    const incarnations = members.flatMap((id) => {
      const { incarnation } = id === self.id ? self : (deps.membership().peer(id)?.heartbeat ?? {});
      return incarnation === undefined ? [] : { id, incarnation };
    });
    return keepsProofs || mayFenceAtStartUp() ? useful({ epoch: next(), members, incarnations }) : undefined;
  }

  function waiverWarnings(): readonly Condition[] {
    const { ledger } = deps.membership().agreement;
    const { unplugged, survivors } = witnessRole(ledger);
    if (survivors !== undefined) {
      const off = deps.config().nodes.filter(({ id }) => nodeRecord(ledger, id).standing === 'fenced');
      const facts = { nodes: off.map(({ name }) => name), survivors: survivors.map(deps.nodeName) };
      return off.length === 0 ? [] : [condition('quorum.waived', facts)];
    }
    if (unplugged === undefined || unplugged === self.id) return [];
    return [
      condition('witness.waived', { node: deps.nodeName(unplugged), survivor: deps.nodeName(self.id) }),
    ];
  }

  function changed(): void {
    const isSilent =
      client !== undefined && !client.state.reachable && ports.clock.now() - startedAt >= deadtime;
    if (isSilent !== silent) {
      silent = isSilent;
      const { text, summary = text } = condition('witness.unreachable', {
        address: place,
        isSpare: hasSpareWitness(deps.config()),
      });
      const message = silent ? summary : `the witness (${place}) is responding again`;
      deps.emit({ name: silent ? 'witness.silent' : 'witness.back', message });
    }
    deps.membership().consider();
    deps.changed();
  }

  return {
    async start() {
      startedAt = ports.clock.now();
      await client?.start();
    },
    votes,
    judge,
    now,
    async proposing(epoch, incarnations) {
      const members = idsOf(incarnations);
      if (client === undefined || useful({ epoch, members }) === undefined) return;
      // This node could not store the view, and the witness would stop acknowledging it in the holder's name.
      if (deps.membership().agreement.disk.isUnwritable) return;
      const isDecisive = !count(members, false).quorate;
      // If the proposal failed because the peer or a third node has died or cannot write, the moved vote would
      // contradict `lastVote` (witness-role.ts).
      const { ledger } = deps.membership().agreement;
      const canWait = (id: NodeId): boolean =>
        members.length > 2 || client.state.holders.includes(id) || nodeRecord(ledger, id).unwritable === true;
      // A proposer that has lacked quorum needs the witness's record to keep the departure of a voter (merge-view.ts).
      const absent = pairOf(deps.config().nodes).find(({ id }) => !members.includes(id))?.id ?? 0;
      const needsRecord = nodeRecord(ledger, absent).standing === 'left' && !deps.wasFormedQuorate();
      const isNeeded = isDecisive || (members.length > 1 && needsRecord);
      if (isOptional() && members.length > 1 && members.every(canWait) && !isNeeded) return;
      if (isDecisive) await deps.yieldToPeer();
      const asked = client.ask({ epoch, members, incarnations });
      if (isNeeded) await asked;
    },
    promised: () => client?.granted(next()) === true,
    holdsVote() {
      const held =
        deps.membership().agreement.activeView ?? (deps.isTakingOver() ? client?.state.grant : undefined);
      return held !== undefined && client?.granted(held.epoch) === true;
    },
    grantedAt: () => client?.grantedAt(),
    isWitnessed: () => client?.state.acknowledges === true,
    lastGrantTo: (node) => client?.lastGrantTo(node),
    witnessSilence({ epoch, members }, node) {
      const isMajority = hasMajority(votes(), idsOf(members));
      return client === undefined || isMajority ? Infinity : client.silence(epoch, node);
    },
    hasOwnVote() {
      const view = deps.membership().agreement.activeView;
      return view !== undefined && client?.granted(view.epoch) === true && !isOvertaken(view);
    },
    mayFenceAtStartUp,
    formerHolders: (epoch) => client?.formerHolders(epoch) ?? [],
    witnessKey: () => client?.key(),
    useKeys: (keys) => client?.useKeys(keys),
    lacksWitness,
    mayGetVote: (members) => client !== undefined && !lacksWitness() && isUseful(members),
    status() {
      if (client === undefined || witness === undefined) return undefined;
      const { reachable, silentFor, grant, holders, why, diskFault } = client.state;
      return {
        address: witness.host,
        port: witness.port,
        votes: witness.votes,
        reachable,
        silentFor: silentFor === undefined ? null : Math.round(silentFor),
        holders: holders.map(deps.nodeName),
        ours: grant !== undefined,
        since: grant?.since ?? null,
        why: reachable ? why : 'it does not respond',
        ...(diskFault !== undefined && { diskFault }),
      };
    },
    waits() {
      if (client === undefined || now().quorate) return [];
      const request = deps.membership().agreement.activeView === undefined ? startUpWish() : wanted();
      if (request === undefined) return [];
      const { reachable, holders, why } = client.state;
      const has = holders.length === 0 ? '' : ` (held by ${holders.map(deps.nodeName).join(', ')})`;
      const since = ports.clock.wall() - (ports.clock.now() - startedAt);
      const cause = reachable ? `${why || 'requested'}${has}` : 'it does not respond';
      return [
        condition('witness.vote-pending', {
          address: place,
          isReachable: reachable,
          cause,
          nodes: holders.map(deps.nodeName),
          since,
        }),
      ];
    },
    warnings() {
      const cause = client?.state.diskFault;
      if (twoNode || (!silent && cause === undefined)) return waiverWarnings();
      const facts = { address: place, isSuspended: votes().twoNode, isSpare: hasSpareWitness(deps.config()) };
      return [
        ...waiverWarnings(),
        cause === undefined
          ? condition('witness.unreachable', facts)
          : condition('witness.cannot-store', { ...facts, cause }),
      ];
    },
    stop: () => client?.stop(),
  };
}

export function idsOf(members: readonly Member[]): readonly NodeId[] {
  return members.map(({ id }) => id);
}
