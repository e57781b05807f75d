/**
 * Operators' commands on nodes: to fence one, and to confirm that one is down.
 *
 * Only the coordinator records that a node is down: other members may have a change on disk a moment earlier, and an
 * operator acts on the word "recorded".
 */

import type { CommandResult, ConfirmDownCommand, FenceCommand } from '#src/api/types/commands.ts';
import { FORWARD_MS } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { mayBeConfirmed } from '#src/cluster/fencing/controller.ts';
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
import type { FenceWish } from '#src/fencing/fence-types.ts';
import { readsOn } from '#src/fencing/power-look.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { Incarnation, Ledger, Member, NodeId } from '#src/membership/types.ts';

export interface NodeCommandsDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'membership' | 'nextChange'> {
  readonly self: NodeId;
  readonly coordinator: () => Coordinator | undefined;
  readonly forward: (command: string, argument: object) => Promise<CommandResult>;
  readonly ports: AgentPorts;
  readonly hosts: () => Pick<HostWatch, 'ask' | 'answering'>;
}

/** How long a fence device may take to say whether the node has power, before it counts as one that can't be read. */
const READ_WITHIN_MS: Millis = 10_000;

export interface NodeCommands {
  fence(command: FenceCommand): Promise<CommandResult>;
  confirmDown(command: ConfirmDownCommand): Promise<CommandResult>;
  wish(node: NodeId): FenceWish | undefined;
  whyWished(node: NodeId): WhyFenced | undefined;
  /** Whether an operator has this incarnation fenced: it must be no member. */
  bars(peer: Member): boolean;
  /** Drops requested fences that the new active view must not carry out. */
  viewFormed(): void;
  /** Nodes confirmed down in this start-up, if that counts in a view of `acceptances`, with the reason to record. */
  confirmed(acceptances: readonly Acceptance[]): ReadonlyMap<NodeId, string>;
  /** Drops commands about earlier incarnations of a peer that is up. */
  seen(peer: NodeId, incarnation: Incarnation | undefined): void;
}

interface Asked {
  readonly incarnation: Incarnation | undefined;
  readonly wish: FenceWish;
  /** The cluster's own reason; undefined when an operator asked. */
  readonly why: string | undefined;
  /** Id of the node's last fence when this one was asked for. */
  readonly before: string | undefined;
}

export function createNodeCommands(deps: NodeCommandsDeps): NodeCommands {
  const asked = new Map<NodeId, Asked>();
  const confirmed = new Map<NodeId, DownConfirmation>();

  async function fenceHere(node: NodeConfig, { action: wish, why }: FenceCommand): Promise<CommandResult> {
    const membership = deps.membership();
    const { activeView, ledger } = membership.agreement;
    if (activeView === undefined) return notYet(node);
    if (deviceMethods(node).length === 0) return nothingToSwitch(node);
    const record = nodeRecord(ledger, node.id);
    if (record.standing !== 'member' && record.standing !== 'lost' && record.standing !== 'held') {
      const standing = `${record.standing}: ${record.why}`;
      const wayOut =
        record.standing === 'fenced'
          ? 'it is recorded as off; switch it on with its BMC or power button'
          : 'its power is not touched';
      return result('INVAL', `${node.name} is no member (${standing}): ${wayOut}`);
    }
    const alone = quorumWithout(node.id);
    if (!alone.quorate) return lapsed(node, alone);
    const incarnation = membership.peer(node.id)?.incarnation ?? record.incarnation;
    const mine = { incarnation, wish, why, before: lastFenceOf(ledger, node.id)?.id };
    // A barred node drops out of the next view and so becomes lost: there is one way to be fenced.
    asked.set(node.id, mine);
    membership.consider();
    return outcome(node, mine);
  }

  /** Refuses to fence without a view: others may be in one with that node. */
  function notYet(node: NodeConfig): CommandResult {
    const alive = sightOf(node);
    const why = `this node is in no view yet, and fences nobody before that`;
    if (alive !== undefined) return result('QUORUM', `${why}; ${alive.what}: see picket status`);
    const down = confirmDown(node.name);
    return result(
      'QUORUM',
      advise`${why}. To go on without ${node.name}, switch it off with its BMC or power button, then: ${down}`,
    );
  }

  function nothingToSwitch({ name, fence }: NodeConfig): CommandResult {
    if (fence.length === 0) return result('INVAL', `${name} has no fence method in cluster.xml`);
    const message = `${name} has no fence device: only its own watchdog resets it, when it is not heard any more`;
    return result('INVAL', `${message}; picket standby ${name} gives its services away`);
  }

  function lapsed(node: NodeConfig, { reason }: QuorumVerdict): CommandResult {
    const message = `without ${node.name} there is no quorum (${reason}), and then nobody is fenced`;
    return result('QUORUM', `${message}: its power is not touched`);
  }

  /** Quorum of the active view without that node. A witness may help. */
  function quorumWithout(node: NodeId): QuorumVerdict {
    const members = deps.membership().agreement.activeView?.members ?? [];
    const others = members.map(({ id }) => id).filter((id) => id !== node);
    return judgeQuorum(votesOf(deps.config()), others, true);
  }

  async function outcome(node: NodeConfig, mine: Asked): Promise<CommandResult> {
    const deadline = deps.clock.now() + FORWARD_MS;
    while (deps.clock.now() < deadline) {
      await deps.nextChange();
      const { agreement } = deps.membership();
      const { activeView } = agreement;
      const coordinator = deps.coordinator();
      // Only a coordinator knows what all members have stored. Until the next view, that may be the target itself.
      if (coordinator === undefined && activeView !== undefined && activeView.epoch.proposer !== node.id) {
        return deps.forward('fence', {
          node: node.name,
          action: mine.wish,
          ...(mine.why === undefined ? {} : { why: mine.why }),
        });
      }
      const ledger = ledgerInForce(agreement);
      const record = nodeRecord(ledger, node.id);
      if (coordinator !== undefined && record.standing === 'fenced') {
        return result('SUCCESS', `${node.name} is ${record.why}`);
      }
      const state = coordinator?.fences.job(node.id)?.state;
      if (state?.what === 'backing-off') {
        return result(
          'FAIL',
          `fencing ${node.name} failed: ${state.lastError}; it is tried again until it succeeds`,
        );
      }
      if (asked.get(node.id) !== mine && activeView !== undefined) return wishIsOver(node, mine, ledger);
    }
    return result('AGAIN', `${node.name} is not fenced yet; see picket status`);
  }

  /** Answer when the fence is no longer wanted: the node was restarted since, or there is no quorum to fence it. */
  function wishIsOver(node: NodeConfig, { before }: Asked, ledger: Ledger): CommandResult {
    const last = lastFenceOf(ledger, node.id);
    if (last !== undefined && last.id !== before && last.record.state === 'fenced') {
      return result(
        'SUCCESS',
        `${node.name} was fenced with ${last.record.method} and has been started again`,
      );
    }
    const alone = quorumWithout(node.id);
    if (!alone.quorate) return lapsed(node, alone);
    return result('AGAIN', `${node.name} was restarted before it was fenced: see picket status`);
  }

  /** Notes the confirmation, as there is no ledger yet: it goes into the view that it lets this node form. */
  async function confirmAtStartUp(node: NodeConfig, command: ConfirmDownCommand): Promise<CommandResult> {
    const { agreement } = deps.membership();
    const peers = deps.membership().peers();
    const heard = peers.flatMap(({ id, incarnation, state }) =>
      incarnation !== undefined && isHeard(state) ? { id, incarnation } : [],
    );
    confirmed.set(node.id, { why: wordsOf(command), knew: namedStarts(agreement, node.id), heard });
    deps.membership().confirmDown(node.id);
    const deadline = deps.clock.now() + deps.config().heartbeat.deadtime;
    while (deps.clock.now() < deadline) {
      await deps.nextChange();
      if (deps.membership().agreement.activeView !== undefined) return confirmInView(node, command);
    }
    return result('AGAIN', `noted, but not stored yet, as this node still waits: see picket status`);
  }

  /** Has the coordinator answer: what this node has stored says nothing of the others. */
  async function confirmInView(node: NodeConfig, command: ConfirmDownCommand): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return deps.forward('confirm-down', command);
    const alive = aliveObjection(node);
    if (alive !== undefined) return alive;
    const recorded = nodeRecord(ledgerInForce(deps.membership().agreement), node.id);
    if (recorded.standing === 'fenced' && !mayBeConfirmed(recorded))
      return recordedAsDown(node, recorded.why);
    const why = wordsOf(command);
    const inForce = coordinator.fences.confirmDown(node.id, why);
    if (inForce === undefined)
      return result('INVAL', `${node.name} is not lost: there is nothing to confirm`);
    if (await inForce) return recordedAsDown(node, why);
    return result('AGAIN', 'the view changed before that was stored; see picket status');
  }

  function sightOf(node: NodeConfig): SignOfLife | undefined {
    const membership = deps.membership();
    const { activeView: view } = membership.agreement;
    return signOfLife(node.id, { self: deps.self, config: deps.config(), peers: membership.peers(), view });
  }

  function aliveObjection(node: NodeConfig): CommandResult | undefined {
    const sign = sightOf(node);
    if (sign === undefined) return undefined;
    const wayOut = sign.wayOut.text === '' ? advise`` : advise`. To have it back: ${sign.wayOut}`;
    return result('INVAL', advise`${sign.what}; nothing was recorded${wayOut}`);
  }

  /** Objection if the node was there while its power was read: the operator's word is about the time before. */
  function heardSince(node: NodeConfig, since: Millis): CommandResult | undefined {
    const peer = deps
      .membership()
      .peers()
      .find(({ id }) => id === node.id);
    const silentFor = Math.min(peer?.silentFor ?? Infinity, peer?.unreadFor ?? Infinity);
    if (silentFor >= deps.clock.now() - since) return undefined;
    return result(
      'AGAIN',
      `${node.name} was heard meanwhile; nothing was recorded. Make sure again that it is off`,
    );
  }

  /** Objection if the node has power, and others would take over from it. Read once, by the coordinator if any. */
  async function poweredObjection(
    node: NodeConfig,
    { althoughPowerIsOn }: ConfirmDownCommand,
  ): Promise<CommandResult | undefined> {
    const { activeView, ledger } = deps.membership().agreement;
    const record = nodeRecord(ledger, node.id);
    const isGone = deps.coordinator() !== undefined && mayBeConfirmed(record);
    // Only the hosts of lost nodes are pinged all along.
    const isUnwatched = isGone && record.standing !== 'lost';
    if (althoughPowerIsOn === true || !(isGone || activeView === undefined)) return undefined;
    const [device, address] = await Promise.all([
      readsOn(deps.ports, node, READ_WITHIN_MS),
      // One that was silent until now is not asked: that would take a second more.
      isUnwatched || deps.hosts().answering().has(node.id) ? deps.hosts().ask(node.id) : undefined,
    ]);
    if (device === undefined && address === undefined) return undefined;
    const sign =
      device === undefined ? `answers ping at ${address}` : `has power, as its fence device ${device} reads`;
    const seen = `${node.name} ${sign}; nothing was recorded`;
    const again = confirmDown(node.name, '--although-power-is-on');
    return result(
      'INVAL',
      advise`${seen}. Switch it off; or, if you have seen that it is off and ${device === undefined ? 'another host answers' : 'the device is wrong'}: ${again}`,
    );
  }

  return {
    async fence(command) {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return result('NODE', `there is no node ${command.node} in cluster.xml`);
      if (node.id === deps.self) {
        return result('INVAL', 'a node does not fence itself: give the command on another node');
      }
      const view = deps.membership().agreement.activeView;
      // The coordinator carries out the fence; when it is the target, this node takes its place.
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
    wish: (node) => asked.get(node)?.wish,
    whyWished(node) {
      const fence = asked.get(node);
      if (fence === undefined) return undefined;
      const { why, wish } = fence;
      return why === undefined
        ? { text: 'an operator asked for its fence', wish }
        : { text: why, wish: undefined };
    },
    bars(peer) {
      const fence = asked.get(peer.id);
      return fence !== undefined && sameIncarnation(fence.incarnation, peer.incarnation);
    },
    viewFormed() {
      // A fence that lacked quorum is not carried out unasked when quorum is back.
      for (const id of [...asked.keys()]) if (!quorumWithout(id).quorate) asked.delete(id);
    },
    confirmed: (acceptances) => validConfirmations(confirmed, acceptances, deps.self),
    seen(peer, incarnation) {
      const fence = asked.get(peer);
      if (fence !== undefined && !sameIncarnation(fence.incarnation, incarnation)) asked.delete(peer);
      confirmed.delete(peer);
    },
  };
}

function wordsOf({ who }: ConfirmDownCommand): string {
  return `confirmed down by ${who}`;
}

function recordedAsDown(node: NodeConfig, why: string): CommandResult {
  return result('SUCCESS', `${node.name} is recorded as down: ${why}`);
}
