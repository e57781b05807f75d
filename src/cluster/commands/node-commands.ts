/**
 * Operator commands that fence a node or confirm that it is down.
 *
 * Only the coordinator reports that a node is recorded as down, because operators rely on that report. Another member
 * may have the change on disk slightly before it is committed, and would report it too early.
 */

import type { CommandResult, ConfirmDownCommand, FenceCommand } from '#src/api/types/commands.ts';
import { FORWARD_MS } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { mayBeConfirmed } from '#src/cluster/fencing/controller.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { HostWatch } from '#src/cluster/fencing/host-watch.ts';
import { type SignOfLife, signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import {
  type DownConfirmation,
  namedStarts,
  validConfirmations,
} from '#src/cluster/ledger/down-confirmations.ts';
import type { WhyFenced } from '#src/cluster/ledger/merge-view.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { advise } from '#src/conditions/advise.ts';
import { confirmDown } from '#src/conditions/picket.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { readsOn } from '#src/fencing/power-state.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { Incarnation, Ledger, Member, NodeId } from '#src/membership/types.ts';

export interface NodeCommandsDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'membership' | 'nextChange'> {
  readonly self: NodeId;
  readonly coordinator: () => Coordinator | undefined;
  readonly forward: ClusterRpc['forward'];
  readonly ports: AgentPorts;
  readonly hosts: () => Pick<HostWatch, 'ask' | 'answering'>;
  readonly fenceTimes: Pick<FenceTimes, 'of'>;
}

/** Timeout for reading a node's power state, after which the fence device is treated as unreadable. */
const POWER_READ_TIMEOUT_MS: Millis = 10_000;

export interface NodeCommands {
  fence(command: FenceCommand): Promise<CommandResult>;
  confirmDown(command: ConfirmDownCommand): Promise<CommandResult>;
  /**
   * As coordinator, forms a view in which a fenced node is lost again. `since` identifies the node record that is no
   * longer sufficient proof. Does nothing if that record has been replaced.
   */
  fenceAgain(node: NodeId, since: Millis): void;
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
  /**
   * Returns the nodes that an operator confirmed down during this startup, each with the reason to record. Only
   * confirmations that are still valid in the view formed from `acceptances` are included.
   */
  confirmed(acceptances: readonly Acceptance[]): ReadonlyMap<NodeId, string>;
  /** Called when a peer is up. Discards fence requests and confirmations that concern its earlier incarnations. */
  seen(peer: NodeId, incarnation: Incarnation | undefined): void;
}

interface FenceRequest {
  readonly incarnation: Incarnation | undefined;
  readonly wish: RequestedFenceAction;
  /** The reason if Picket itself requested the fence; undefined if an operator did. */
  readonly why: string | undefined;
  readonly drill: true | undefined;
  /** ID of the node's last fence at the time of this request. */
  readonly before: string | undefined;
}

export function createNodeCommands(deps: NodeCommandsDeps): NodeCommands {
  const requests = new Map<NodeId, FenceRequest>();
  const confirmed = new Map<NodeId, DownConfirmation>();
  const outdatedProofs = new Map<NodeId, Millis>();

  async function fenceHere(
    node: NodeConfig,
    { action: wish, why, drill }: FenceCommand,
  ): Promise<CommandResult> {
    const membership = deps.membership();
    const { activeView, ledger } = membership.agreement;
    if (activeView === undefined) return notYet(node);
    if (deviceMethods(node).length === 0) return noFenceDevice(node);
    const record = nodeRecord(ledger, node.id);
    if (record.standing !== 'member' && record.standing !== 'lost' && record.standing !== 'held') {
      const standing = `${record.standing}: ${record.why}`;
      const isStopped = wish === 'off' && deps.coordinator()?.fences.leaveOff(node.id) === true;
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
    const request = { incarnation, wish, why, drill, before: lastFenceOf(ledger, node.id)?.id };
    // The request excludes the node from the next view, where it becomes lost and is fenced like any lost node.
    requests.set(node.id, request);
    membership.consider();
    return outcome(node, request);
  }

  /** Refuses to fence without a view, because other nodes may be in a view with the target. */
  function notYet(node: NodeConfig): CommandResult {
    const alive = signOfLifeOf(node);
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
    return result('QUORUM', `${message}; its power state was not changed`);
  }

  /**
   * Evaluates whether the active view would have quorum without that node, assuming that the witness grants its vote.
   */
  function quorumWithout(node: NodeId): QuorumVerdict {
    const members = deps.membership().agreement.activeView?.members ?? [];
    const others = members.map(({ id }) => id).filter((id) => id !== node);
    return judgeQuorum(votesOf(deps.config()), others, true);
  }

  async function outcome(node: NodeConfig, request: FenceRequest): Promise<CommandResult> {
    const deadline = deps.clock.now() + FORWARD_MS;
    while (deps.clock.now() < deadline) {
      await deps.nextChange();
      const { agreement } = deps.membership();
      const { activeView } = agreement;
      const coordinator = deps.coordinator();
      // Only the coordinator knows what all members have stored, so the request is forwarded to it. The exception is a
      // coordinator that is itself the target, which remains coordinator until the next view.
      if (coordinator === undefined && activeView !== undefined && activeView.epoch.proposer !== node.id) {
        return deps.forward('fence', {
          node: node.name,
          action: request.wish,
          ...(request.drill && { drill: true }),
          ...(request.why === undefined ? {} : { why: request.why }),
        });
      }
      const ledger = committedLedger(agreement);
      const record = nodeRecord(ledger, node.id);
      if (coordinator !== undefined && record.standing === 'fenced') {
        return result('SUCCESS', `${node.name} is ${record.why}`);
      }
      const state = coordinator?.fences.job(node.id)?.state;
      if (state?.what === 'backing-off') {
        return result('FAIL', `fencing ${node.name} failed: ${state.lastError}; retrying until it succeeds`);
      }
      if (requests.get(node.id) !== request && activeView !== undefined)
        return requestDropped(node, request, ledger);
    }
    return result('AGAIN', `${node.name} is not fenced yet; see picket status`);
  }

  /** The result when the request was dropped because the node restarted or there is no quorum to fence it. */
  function requestDropped(node: NodeConfig, { before, why }: FenceRequest, ledger: Ledger): CommandResult {
    const last = lastFenceOf(ledger, node.id);
    if (last !== undefined && last.id !== before && last.record.state === 'fenced') {
      return result('SUCCESS', `${node.name} was fenced with ${last.record.method} and has restarted`);
    }
    const alone = quorumWithout(node.id);
    if (!alone.quorate) return noQuorum(node, alone);
    if (why !== undefined) return result('AGAIN', `the request to fence ${node.name} no longer applies`);
    return result('AGAIN', `${node.name} restarted before it was fenced; see picket status`);
  }

  /**
   * Handles confirm-down before this node has joined a view. Nothing can be recorded yet, so the confirmation is kept
   * in memory. It allows a view to form, and is then recorded in that view.
   */
  async function confirmAtStartUp(node: NodeConfig, command: ConfirmDownCommand): Promise<CommandResult> {
    const { agreement } = deps.membership();
    const peers = deps.membership().peers();
    const heard = peers.flatMap(({ id, incarnation, state }) =>
      incarnation !== undefined && isHeard(state) ? { id, incarnation } : [],
    );
    confirmed.set(node.id, {
      why: confirmationReason(command),
      knew: namedStarts(agreement, node.id),
      heard,
    });
    deps.membership().confirmDown(node.id);
    const deadline = deps.clock.now() + deps.config().heartbeat.deadtime;
    while (deps.clock.now() < deadline) {
      await deps.nextChange();
      if (deps.membership().agreement.activeView !== undefined) return confirmInView(node, command);
    }
    return result(
      'AGAIN',
      `confirmation accepted but not stored yet, because this node is still waiting; see picket status`,
    );
  }

  /**
   * Handles confirm-down in a view. Only the coordinator can do so, because only it knows what all members have stored.
   */
  async function confirmInView(node: NodeConfig, command: ConfirmDownCommand): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return deps.forward('confirm-down', command);
    const alive = aliveObjection(node);
    if (alive !== undefined) return alive;
    const recorded = nodeRecord(committedLedger(deps.membership().agreement), node.id);
    const renew = isInherited(node);
    coordinator.fences.leaveOff(node.id);
    if (recorded.standing === 'fenced' && !mayBeConfirmed(recorded) && !renew)
      return recordedAsDown(node, recorded.why);
    const why = confirmationReason(command);
    const committed = coordinator.fences.confirmDown(node.id, why, renew);
    if (committed === undefined)
      return result('INVAL', `${node.name} is not lost: there is nothing to confirm`);
    if (await committed) return recordedAsDown(node, why);
    return result('AGAIN', 'the view changed before the confirmation was stored; see picket status');
  }

  /** A lone node keeps the fence that its previous daemon recorded, but DRBD needs a newer proof. */
  function isInherited({ id }: NodeConfig): boolean {
    return votesOf(deps.config()).twoNode && deps.fenceTimes.of(id) === -Infinity;
  }

  function signOfLifeOf(node: NodeConfig): SignOfLife | undefined {
    const membership = deps.membership();
    const { activeView: view } = membership.agreement;
    return signOfLife(node.id, { self: deps.self, config: deps.config(), peers: membership.peers(), view });
  }

  function aliveObjection(node: NodeConfig): CommandResult | undefined {
    const sign = signOfLifeOf(node);
    if (sign === undefined) return undefined;
    const remedy = sign.wayOut.text === '' ? advise`` : advise`. To bring it back: ${sign.wayOut}`;
    return result('INVAL', advise`${sign.what}; nothing was recorded${remedy}`);
  }

  /** Refuses the confirmation if the node sent a heartbeat while its power state was being read. */
  function heardSince(node: NodeConfig, since: Millis): CommandResult | undefined {
    const peer = deps
      .membership()
      .peers()
      .find(({ id }) => id === node.id);
    const silentFor = Math.min(peer?.silentFor ?? Infinity, peer?.unreadFor ?? Infinity);
    if (silentFor >= deps.clock.now() - since) return undefined;
    return result(
      'AGAIN',
      `${node.name} sent a heartbeat during the check; nothing was recorded. Verify again that it is off`,
    );
  }

  /**
   * Refuses the confirmation if the node is powered on, because its services would be started elsewhere. The check runs
   * once: on the coordinator, or on this node if there is no view.
   */
  async function poweredObjection(
    node: NodeConfig,
    { althoughPowerIsOn }: ConfirmDownCommand,
  ): Promise<CommandResult | undefined> {
    const { activeView, ledger } = deps.membership().agreement;
    const record = nodeRecord(ledger, node.id);
    const isGone = deps.coordinator() !== undefined && (mayBeConfirmed(record) || isInherited(node));
    // Only the hosts of lost nodes are pinged continuously.
    const isUnwatched = isGone && record.standing !== 'lost';
    if (althoughPowerIsOn === true || !(isGone || activeView === undefined)) return undefined;
    const [device, address] = await Promise.all([
      readsOn(deps.ports, node, POWER_READ_TIMEOUT_MS),
      // A host that is pinged continuously and has not replied is not pinged again, which would take another second.
      isUnwatched || deps.hosts().answering().has(node.id) ? deps.hosts().ask(node.id) : undefined,
    ]);
    if (device === undefined && address === undefined) return undefined;
    const sign =
      device === undefined
        ? `replies to ping at ${address}`
        : `is powered on according to its fence device ${device}`;
    const seen = `${node.name} ${sign}; nothing was recorded`;
    const again = confirmDown(node.name, '--although-power-is-on');
    return result(
      'INVAL',
      advise`${seen}. Power it off. If you have verified that it is off and ${device === undefined ? 'another host is replying' : 'the device is wrong'}, run: ${again}`,
    );
  }

  return {
    async fence(command) {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return result('NODE', `there is no node ${command.node} in cluster.xml`);
      if (node.id === deps.self) {
        return result('INVAL', 'a node cannot fence itself: run the command on another node');
      }
      const view = deps.membership().agreement.activeView;
      // The coordinator performs the fencing. If it is the target, this node replaces it.
      if (view !== undefined && deps.coordinator() === undefined && view.epoch.proposer !== node.id) {
        return deps.forward('fence', command);
      }
      return fenceHere(node, command);
    },
    async confirmDown(command) {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return result('NODE', `there is no node ${command.node} in cluster.xml`);
      const since = deps.clock.now();
      const against =
        aliveObjection(node) ??
        (await poweredObjection(node, command)) ??
        aliveObjection(node) ??
        heardSince(node, since);
      if (against !== undefined) return against;
      if (deps.membership().agreement.activeView !== undefined) return confirmInView(node, command);
      return confirmAtStartUp(node, command);
    },
    fenceAgain(node, since) {
      const { agreement } = deps.membership();
      const record = nodeRecord(agreement.ledger, node);
      if (record.standing !== 'fenced' || record.since !== since || !quorumWithout(node).quorate) return;
      outdatedProofs.set(node, since);
      agreement.abandonView();
    },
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
    withdraw(node, why) {
      if (requests.get(node)?.why !== why) return;
      requests.delete(node);
      deps.membership().consider();
    },
    viewFormed() {
      outdatedProofs.clear();
      // A request that lacked quorum must not be executed unexpectedly when quorum returns.
      for (const id of [...requests.keys()]) if (!quorumWithout(id).quorate) requests.delete(id);
    },
    confirmed: (acceptances) => validConfirmations(confirmed, acceptances, deps.self),
    seen(peer, incarnation) {
      const fence = requests.get(peer);
      if (fence !== undefined && !sameIncarnation(fence.incarnation, incarnation)) requests.delete(peer);
      confirmed.delete(peer);
    },
  };
}

function confirmationReason({ who }: ConfirmDownCommand): string {
  return `confirmed down by ${who}`;
}

function recordedAsDown(node: NodeConfig, why: string): CommandResult {
  return result('SUCCESS', `${node.name} is recorded as down: ${why}`);
}
