/** Keeps the record in ledger/witness-role.ts up to date during one view. Runs on the coordinator. */
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Task } from '#src/cluster/base/monitor.ts';
import {
  isIndependent,
  isRoleInvalid,
  isWaivable,
  isWitnessedPair,
  WITNESS_ROLE_KEY,
  type WitnessRole,
  witnessRole,
} from '#src/cluster/ledger/witness-role.ts';
import { isStorageMethod } from '#src/config/fencing/storage-agents.ts';
import { pairOf, partnerOf } from '#src/config/membership/pair.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { hasMajority, judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { isRenewal, neutralRole, roleAlone, roleTogether, type TogetherFacts } from './role-rules.ts';
import type { QuorumWatch } from './watch.ts';

export interface RoleKeeperDeps extends Pick<NodeContext, 'config' | 'clock' | 'membership' | 'emit'> {
  readonly view: View;
  /** See SurvivalKeeper. */
  readonly mayBeOutlived?: () => Promise<boolean | undefined>;
  /** See DiskManager. */
  readonly allowsWaiver?: () => boolean | undefined;
  readonly watch: Pick<QuorumWatch, 'lacksWitness' | 'hasOwnVote' | 'formerHolders' | 'votes'>;
  /** See ledger/upgrade.ts. */
  readonly isUpgraded: () => boolean;
}

export interface RoleKeeper {
  /**
   * Sets the member that is about to leave, if any. Its peer is made independent, so that it keeps its quorum even if the
   * witness has just failed. Returns whether the departure may be recorded.
   */
  handOver(leaver: NodeId | undefined): boolean;
  /** Must be called with each heartbeat, and after a change of the ledger, the vote, cluster.xml or a guest's disks. */
  review(heard?: Heartbeat): void;
  stop(): void;
}

export function startRoleKeeper(deps: RoleKeeperDeps): RoleKeeper {
  const { view, config, clock, watch } = deps;
  const { agreement } = deps.membership();
  const self = view.epoch.proposer;
  const peer = isWitnessedPair(config()) ? partnerOf(config().nodes, self) : undefined;
  const present = view.members.map(({ id }) => id);
  const voters = view.members.filter(({ id }) => id === self || id === peer?.id);
  const boots = voters.map(({ incarnation }) => incarnation.boot);
  const pairIds = pairOf(config().nodes).map(({ id }) => id);
  const pair = config().nodes.length > 2 && { pair: pairIds };
  // The previous release lets only a cluster of two nodes become independent.
  const isOptional = config().quorum.witness?.optional === true && (!pair || deps.isUpgraded());
  const initial = witnessRole(agreement.ledger);
  /** Whether an absent node without a vote may have stored that a voter is independent. */
  let mayHaveGranted = !initial.lastVote || initial.mayBeFollowed || initial.independent !== undefined;
  /** Since when both nodes have stored the neutral record, in monotonic ms. */
  let neutralSince: Millis | undefined;
  let votedAt = clock.now();
  let remaining: string | undefined;
  /** Whether the view has the vote and the record is current, so that only a call of `review` can lead to a change. */
  let isSettled = false;

  const store = async (role: WitnessRole | null): Promise<boolean> =>
    !task.stopped.aborted && agreement.replicate(new Map([[WITNESS_ROLE_KEY, role]]));

  const withPair = (role: WitnessRole): WitnessRole => (role.optional ? { ...role, ...pair } : role);

  /** The longest time since this node was in contact with another member. */
  function lastContact(): Millis {
    const others = present.filter((id) => id !== self).map((id) => deps.membership().peer(id));
    return Math.max(0, ...others.flatMap((one) => [one?.silentFor ?? Infinity, one?.unheardFor ?? Infinity]));
  }

  /** Whether a node other than the peer is absent, and may be running services. */
  function isThirdMissing(): boolean {
    return config().nodes.some(({ id }) => id !== peer?.id && isUnaccounted(id));
  }

  function isUnaccounted(id: NodeId): boolean {
    const { standing } = nodeRecord(agreement.ledger, id);
    return !present.includes(id) && ['member', 'held', 'lost'].includes(standing);
  }

  /** During a change of cluster.xml, the peer may still run without a witness. */
  function hasNoWitness({ heartbeat }: PeerView): boolean {
    return heartbeat?.race?.twoNode === true && !isIndependent(agreement.ledger, heartbeat.incarnation.boot);
  }

  function witnessState(seen: PeerView): TogetherFacts['witness'] {
    if (watch.lacksWitness() || seen.heartbeat?.lacksWitness === true) return 'unusable';
    if (!watch.hasOwnVote())
      return clock.now() - votedAt > config().heartbeat.deadtime ? 'unusable' : 'unknown';
    votedAt = clock.now();
    return hasNoWitness(seen) ? 'unknown' : 'voted';
  }

  async function together({ id }: NodeConfig): Promise<void> {
    const seen = deps.membership().peer(id);
    // If the peer fails together with the witness, the record must stay as it is until the witness returns.
    if (seen === undefined || lastContact() > (MISSED_KEEPALIVES + 1) * config().heartbeat.keepalive) return;
    if (view.members.some((member) => nodeRecord(agreement.ledger, member.id).standing === 'left')) return;
    const current = witnessRole(agreement.ledger);
    const wanted = withPair(
      roleTogether({
        epoch: view.epoch,
        boots,
        isOptional,
        isWaivable: deps.allowsWaiver?.() ?? isWaivable(agreement.ledger),
        witness: witnessState(seen),
        remaining,
        mayBeFollowed: mayHaveGranted && isThirdMissing(),
      }),
    );
    if (wanted.independent !== undefined) mayHaveGranted = true;
    isSettled = wanted.lastVote !== undefined && sameJson(wanted, current);
    if (sameJson(wanted, current)) return;
    if (isRenewal(current, wanted, view.epoch) && !hasNoWitness(seen)) {
      // The current record stays valid until the vote has moved.
      if (wanted.lastVote === undefined) return;
    } else if (wanted.optional || current.optional) {
      if (neutralSince === undefined) {
        if (!(await store(withPair(neutralRole(current, wanted))))) return;
        neutralSince = clock.now();
      }
      // An independent node has fed its watchdog unconditionally until now, and a timeout counts from the last heartbeat.
      if (wanted.independent === undefined && lastContact() >= clock.now() - neutralSince) return;
    }
    neutralSince = undefined;
    if ((await store(wanted)) && wanted.independent?.length === boots.length)
      deps.emit({
        name: 'witness.suspended',
        message: 'the nodes use the two-node rule until the witness is usable again',
      });
  }

  async function alone(node: NodeConfig): Promise<void> {
    // Only both nodes together can replace an invalid record, because the peer may rely on its contents.
    if (!watch.hasOwnVote() || isRoleInvalid(agreement.ledger)) return;
    const mayBeOutlived = await (deps.mayBeOutlived?.() ?? false);
    if (!watch.hasOwnVote()) return;
    const current = witnessRole(agreement.ledger);
    const { standing, incarnation } = nodeRecord(agreement.ledger, node.id);
    const survivesFence = node.fence.some((method) => isStorageMethod(node, method));
    const wanted = withPair(
      roleAlone(current, {
        boot: boots[0] ?? '',
        isOptional,
        mayBeOutlived,
        mayBeFollowed:
          isThirdMissing() || lastContact() > (MISSED_KEEPALIVES + 1) * config().heartbeat.keepalive,
        peerVote: watch.formerHolders(view.epoch).find((former) => former.node === node.id)?.epoch,
        peer: { standing, boot: incarnation?.boot, survivesFence },
      }),
    );
    if (!sameJson(wanted, current)) await store(wanted);
  }

  /** After a change of cluster.xml, the record is removed once every node has given up its independence. */
  async function remove(): Promise<void> {
    if (view.members.length < config().nodes.length || sameJson(witnessRole(agreement.ledger), {})) return;
    if (await store(neutralRole(witnessRole(agreement.ledger), {}))) await store(null);
  }

  /** Extends a waiver to the nodes that have returned, and ends it once the members have a majority again. */
  async function followWaiver(current: WitnessRole): Promise<void> {
    const { independent, ...withdrawn } = current;
    const isOver =
      hasMajority(watch.votes(), present, watch.hasOwnVote()) &&
      !config().nodes.some(({ id }) => isUnaccounted(id));
    if (!isOver) {
      neutralSince = undefined;
      const all = view.members.map(({ incarnation }) => incarnation.boot);
      const isCounted =
        judgeQuorum(watch.votes(), present).quorate &&
        isIndependent(agreement.ledger, view.epoch.incarnation.boot);
      if (isCounted && !all.every((boot) => independent?.includes(boot)))
        await store({ ...current, independent: all });
    } else if (neutralSince === undefined) {
      if (await store(withdrawn)) neutralSince = clock.now();
    } else if (lastContact() < clock.now() - neutralSince) {
      neutralSince = undefined;
      // A removed record would not override the waiver in the ledger of an absent node.
      await store(isWitnessedPair(config()) ? withPair(neutralRole(current, current)) : {});
    }
  }

  const task: Task = createTask(clock, async () => {
    if (isSettled) [isSettled, votedAt] = [false, clock.now()];
    const current = witnessRole(agreement.ledger);
    // A node that loses its vote may still be independent, so the record describes the old pair until the change is active.
    const isChanging = watch.votes().otherVersions !== undefined && !sameJson(current.pair, pairIds);
    if (current.survivors !== undefined) await followWaiver(current);
    else if (peer !== undefined && !isChanging) await (voters.length > 1 ? together(peer) : alone(peer));
    return isSettled ? undefined : config().heartbeat.keepalive / (neutralSince === undefined ? 1 : 4);
  });
  if (isWitnessedPair(config()) || witnessRole(agreement.ledger).survivors !== undefined) task.start();
  else void remove();
  return {
    handOver(leaver) {
      const isPossible =
        watch.votes().otherVersions === undefined &&
        isOptional &&
        peer !== undefined &&
        voters.length > 1 &&
        voters.some(({ id }) => id === leaver) &&
        deps.membership().peer(peer.id)?.heartbeat !== undefined;
      const other = voters.find(({ id }) => id !== leaver);
      remaining = isPossible ? other?.incarnation.boot : undefined;
      if (remaining !== undefined) task.resume();
      // The latest record differs from the committed one while the independence is being withdrawn.
      const ledgers = [agreement.ledger, committedLedger(agreement)];
      return remaining === undefined || ledgers.every((ledger) => isIndependent(ledger, remaining));
    },
    review(heard) {
      const usesWitness = heard !== undefined && !heard.lacksWitness && !heard.race?.twoNode;
      if (!usesWitness || watch.lacksWitness() || !watch.hasOwnVote()) task.resume();
    },
    stop: task.stop,
  };
}
