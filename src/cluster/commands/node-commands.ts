/**
 * Operator commands that fence a node or confirm that it is down (confirm-down.ts).
 *
 * Only the coordinator reports that a node is recorded as down, because operators rely on that report. Another member
 * may have the change on disk slightly before it is committed, and would report it too early.
 */
import type { CommandResult, FenceCommand } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import { FORWARD_MS } from '#src/cluster/base/calls.ts';
import { noSuchNode, result } from '#src/cluster/base/result.ts';
import type { WhyFenced } from '#src/cluster/ledger/merge-view.ts';
import { awaitsFence, lastFenceFacts, repeatedFence } from '#src/cluster/ledger/records.ts';
import { quorumLoss } from '#src/cluster/ledger/reset-advice.ts';
import { mayFenceWithoutView, votesOf } from '#src/cluster/ledger/votes.ts';
import { advise } from '#src/conditions/advise.ts';
import { confirmDown } from '#src/conditions/picket.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { readsOn } from '#src/fencing/power-state.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { Incarnation, Ledger, Member, NodeId } from '#src/membership/types.ts';
import {
  type ConfirmDown,
  createConfirmDown,
  keepOff,
  type NodeCommandsDeps,
  POWER_READ_TIMEOUT_MS,
  signOfLifeOf,
} from './confirm-down.ts';

export interface NodeCommands extends ConfirmDown {
  fence(command: FenceCommand): Promise<CommandResult>;
  /**
   * As coordinator, forms a view in which a fenced node is fenced again. `since` identifies the node record that is no
   * longer sufficient proof. Does nothing if that record has been replaced.
   */
  fenceAgain(node: NodeId, since: Millis): void;
  /** As coordinator, resets a node that is recorded as fenced and has power. Never rejects. */
  resetHung(node: NodeConfig, why: string): Promise<void>;
  /** See MergeContext. */
  readonly outdatedProofs: ReadonlyMap<NodeId, Millis>;
  wish(node: NodeId): RequestedFenceAction | undefined;
  whyWished(node: NodeId): WhyFenced | undefined;
  /** Whether an operator has requested fencing of this incarnation, which excludes it from membership. */
  bars(peer: Member): boolean;
  /** Drops the fence request of a drill. Any other request remains. */
  withdrawDrill(node: NodeId): void;
  /** Drops the fence request that Picket itself made for that reason. Any other request remains. */
  withdraw(node: NodeId, why: string): void;
  /** Drops fence requests that the new active view must not execute. */
  viewFormed(): void;
}

interface FenceRequest {
  readonly incarnation: Incarnation | undefined;
  readonly wish: RequestedFenceAction;
  /** The reason if Picket itself requested the fence; undefined if an operator did. */
  readonly why: string | undefined;
  readonly drill: true | undefined;
  /** ID of the node's last fence at the time of this request. */
  readonly before: string | undefined;
  /** The `since` of the node's record, if that already showed the node as fenced. */
  readonly fencedSince: Millis | undefined;
}

export function createNodeCommands(deps: NodeCommandsDeps): NodeCommands {
  const requests = new Map<NodeId, FenceRequest>();
  const confirmations = createConfirmDown(deps);
  const outdatedProofs = new Map<NodeId, Millis>();

  /** With `mayOverride`, the node is fenced even if this node has no view, or if it is already recorded as fenced. */
  async function fenceHere(
    node: NodeConfig,
    { action: wish, why, drill }: FenceCommand,
    mayOverride = why === undefined && drill === undefined,
  ): Promise<CommandResult> {
    const membership = deps.membership();
    const hasPower =
      mayOverride &&
      isFencedAndSilent(node) &&
      (await readsOn(deps.ports, node, POWER_READ_TIMEOUT_MS)) !== undefined;
    const { activeView, ledger } = membership.agreement;
    if (activeView === undefined && !(mayOverride && mayFenceAtStartUp(node))) return notYet(node);
    if (deviceMethods(node).length === 0) return noFenceDevice(node);
    const record = nodeRecord(ledger, node.id);
    // A repeated fence that is already open takes its power action from this request.
    const isOpen = mayOverride && repeatedFence(ledger, node.id) !== undefined;
    const isRepeated = isOpen || (hasPower && isFencedAndSilent(node));
    const isPresent = ['member', 'lost', 'held'].includes(record.standing);
    // The first view treats every missing node as lost, whatever its record is.
    if (activeView !== undefined && !isPresent && !isRepeated) {
      const standing = `${record.standing}: ${record.why}`;
      const isStopped = wish === 'off' && keepOff(deps, node.id);
      const remedy =
        record.standing === 'fenced'
          ? `It is recorded as off${isStopped ? ', and Picket has stopped trying to power it on' : ''}; power it on with its BMC or power button`
          : 'Its power state was not changed';
      return result('INVAL', `${node.name} is not a member (${standing}). ${remedy}`);
    }
    const alone = quorumWithout(node.id);
    if (!alone.quorate) return noQuorum(node, alone);
    const incarnation = membership.peer(node.id)?.incarnation ?? record.incarnation;
    // A drill's request can be withdrawn, so it must not replace another one.
    if (drill && requests.has(node.id)) return result('AGAIN', `${node.name} is already being fenced`);
    const before = lastFenceFacts(ledger, node.id)?.id;
    const fencedSince = record.standing === 'fenced' ? record.since : undefined;
    const request = { incarnation, wish, why, drill, before, fencedSince };
    // The request excludes the node from the next view, where it becomes lost and is fenced like any lost node.
    requests.set(node.id, request);
    if (isRepeated) fenceAgain(node.id, record.since);
    membership.consider();
    return outcome(node, request);
  }

  /** Whether this node coordinates a view that records the node as fenced. The node may have hung in its next boot. */
  function isFencedAndSilent(node: NodeConfig): boolean {
    if (deps.coordinator() === undefined || deviceMethods(node).length === 0) return false;
    return nodeRecord(deps.ledger(), node.id).standing === 'fenced' && signOfLifeOf(node, deps) === undefined;
  }

  /**
   * Whether this node is one of two, and has waited in vain for its peer. It does not fence on its own, because the peer
   * may be running services behind a partition. It is as safe as any other fence if an operator accepts that outage.
   */
  function mayFenceAtStartUp(node: NodeConfig): boolean {
    const { decision } = deps.membership().waiting;
    const isWaiting = decision.kind === 'start-up' && decision.decision.kind === 'wait-for-all';
    const sign = signOfLifeOf(node, deps);
    return (
      isWaiting && mayFenceWithoutView(deps.config()) && (sign === undefined || sign.isUnwritable === true)
    );
  }

  function fenceAgain(node: NodeId, since: Millis): void {
    const { agreement } = deps.membership();
    const record = nodeRecord(agreement.ledger, node);
    if (record.standing !== 'fenced' || record.since !== since || !quorumWithout(node).quorate) return;
    if (repeatedFence(agreement.ledger, node) !== undefined) return;
    outdatedProofs.set(node, since);
    agreement.abandonView();
  }

  /** Refuses to fence without a view, because other nodes may be in a view with the target. */
  function notYet(node: NodeConfig): CommandResult {
    const alive = signOfLifeOf(node, deps);
    const why = `this node has not joined a view yet, so it cannot fence other nodes`;
    if (alive !== undefined) return result('QUORUM', `${why}; ${alive.what}; see picket status`);
    const down = confirmDown(node.name);
    return result(
      'QUORUM',
      advise`${why}. To continue without ${node.name}, power it off with its BMC or power button, then run: ${down}`,
    );
  }

  function noFenceDevice({ name, fence }: NodeConfig): CommandResult {
    if (fence.length === 0) return result('INVAL', `${name} has no fence method in cluster.xml`);
    const message = `${name} has no fence device and is reset only by its own watchdog, when its heartbeats stop`;
    return result('INVAL', `${message}; to move its services away, run picket standby ${name}`);
  }

  function noQuorum(node: NodeConfig, { reason }: QuorumVerdict): CommandResult {
    const message = `without ${node.name} there is no quorum (${reason}), and fencing requires quorum`;
    return result(
      'QUORUM',
      `${message}; its power state was not changed. To reset it anyway, use its BMC or power button. ${quorumLoss(deps.config(), node.name)}`,
    );
  }

  /**
   * Evaluates whether the active view would have quorum without that node, assuming that the witness grants its vote.
   */
  function quorumWithout(node: NodeId): QuorumVerdict {
    const members = deps.membership().agreement.activeView?.members ?? [{ id: deps.self }];
    const others = members.map(({ id }) => id).filter((id) => id !== node);
    return judgeQuorum(votesOf(deps.config()), others, true);
  }

  async function outcome(node: NodeConfig, request: FenceRequest): Promise<CommandResult> {
    const deadline = deps.clock.now() + FORWARD_MS;
    // The witness's vote can stay with a silent peer for two deadtimes. Picket repeats its own requests if necessary.
    const timeout = (request.why === undefined ? 3 : 1) * deps.config().heartbeat.deadtime;
    let quorateAt = deps.clock.now();
    while (deps.clock.now() < deadline) {
      await deps.nextChange();
      const { agreement } = deps.membership();
      const { activeView } = agreement;
      const coordinator = deps.coordinator();
      // Only the coordinator knows what all members have stored, so the request is forwarded to it. The exception is a
      // coordinator that is itself the target, which remains coordinator until the next view.
      if (coordinator === undefined && activeView !== undefined && activeView.epoch.proposer !== node.id) {
        return deps.rpc().forward('fence', {
          node: node.name,
          action: request.wish,
          ...(request.drill && { drill: true }),
          ...(request.why === undefined ? {} : { why: request.why }),
        });
      }
      const ledger = committedLedger(agreement);
      const record = nodeRecord(ledger, node.id);
      if (coordinator !== undefined && record.standing === 'fenced' && record.since !== request.fencedSince) {
        return result('SUCCESS', `${node.name} is ${record.why}`);
      }
      const state = coordinator?.fences.job(node.id)?.state;
      if (state?.what === 'backing-off') {
        return result('FAIL', `fencing ${node.name} failed: ${state.lastError}; retrying until it succeeds`);
      }
      // A fence that has begun continues although the node has restarted.
      const isRunning = state !== undefined && awaitsFence(ledger, node.id);
      if (requests.get(node.id) !== request && activeView !== undefined && !isRunning)
        return requestDropped(node, request, ledger);
      const verdict = coordinator?.quorum() ?? { quorate: false, reason: 'no view' };
      if (verdict.quorate || awaitsFence(agreement.ledger, node.id)) quorateAt = deps.clock.now();
      if (deps.clock.now() - quorateAt < timeout) continue;
      // The request must not be executed unexpectedly when quorum returns.
      if (requests.get(node.id) === request) requests.delete(node.id);
      deps.membership().consider();
      return noQuorum(node, verdict);
    }
    return result('AGAIN', `${node.name} is not fenced yet; see picket status`);
  }

  /** The result when the request was dropped because the node restarted or there is no quorum to fence it. */
  function requestDropped(node: NodeConfig, { before, why }: FenceRequest, ledger: Ledger): CommandResult {
    const last = lastFenceFacts(ledger, node.id);
    if (last !== undefined && last.id !== before && last.record.state === 'fenced') {
      return result('SUCCESS', `${node.name} was fenced with ${last.record.method} and has restarted`);
    }
    const alone = quorumWithout(node.id);
    if (!alone.quorate) return noQuorum(node, alone);
    if (why !== undefined) return result('AGAIN', `the request to fence ${node.name} no longer applies`);
    return result('AGAIN', `${node.name} restarted before it was fenced; see picket status`);
  }

  function withdraw(node: NodeId, why: string): void {
    if (requests.get(node)?.why !== why) return;
    requests.delete(node);
    deps.membership().consider();
  }

  return {
    ...confirmations,
    async fence(command) {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return noSuchNode(command.node);
      if (node.id === deps.self) {
        return result('INVAL', 'a node cannot fence itself: run the command on another node');
      }
      const view = deps.membership().agreement.activeView;
      // The coordinator performs the fencing. If it is the target, this node replaces it.
      if (view !== undefined && deps.coordinator() === undefined && view.epoch.proposer !== node.id) {
        return deps.rpc().forward('fence', command);
      }
      return fenceHere(node, command);
    },
    async resetHung(node, why) {
      await fenceHere(node, { node: node.name, action: 'reboot', why }, true);
      withdraw(node.id, why);
    },
    fenceAgain,
    outdatedProofs,
    wish: (node) => requests.get(node)?.wish,
    whyWished(node) {
      const fence = requests.get(node);
      if (fence === undefined) return undefined;
      const { why, wish, drill } = fence;
      if (drill) return { text: 'an operator requested a fencing drill', wish, drill };
      return why === undefined
        ? { text: 'an operator requested fencing', wish }
        : { text: why, wish: undefined };
    },
    bars(peer) {
      const fence = requests.get(peer.id);
      return fence !== undefined && sameIncarnation(fence.incarnation, peer.incarnation);
    },
    withdrawDrill(node) {
      if (requests.get(node)?.drill) requests.delete(node);
    },
    withdraw,
    viewFormed() {
      confirmations.viewFormed();
      outdatedProofs.clear();
      // A request that lacked quorum must not be executed unexpectedly when quorum returns.
      for (const id of [...requests.keys()]) if (!quorumWithout(id).quorate) requests.delete(id);
    },
    seen(peer, incarnation) {
      const fence = requests.get(peer);
      if (fence !== undefined && !sameIncarnation(fence.incarnation, incarnation)) requests.delete(peer);
      confirmations.seen(peer, incarnation);
    },
  };
}
