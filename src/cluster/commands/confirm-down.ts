/** `picket confirm-down`: an operator confirms that a node is down. Any sign of life refuses the confirmation. */
import type { CommandResult, ConfirmDownCommand } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { noSuchNode, result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { HostWatch } from '#src/cluster/fencing/host-watch.ts';
import { mayBeConfirmed } from '#src/cluster/fencing/run/proofs.ts';
import { type SignOfLife, signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import {
  type DownConfirmation,
  namedStarts,
  validConfirmations,
} from '#src/cluster/ledger/down-confirmations.ts';
import { fenceKey, lastFenceFacts, repeatedFence } from '#src/cluster/ledger/records.ts';
import { advise } from '#src/conditions/advise.ts';
import { confirmDown } from '#src/conditions/picket.ts';
import { REPLACE_WITNESS, START_WITNESS } from '#src/conditions/remedies.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { readsOn } from '#src/fencing/power-state.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';
import type { Waiver } from './waiver.ts';

export interface NodeCommandsDeps extends NodeContext {
  readonly coordinator: () => Coordinator | undefined;
  readonly hosts: () => Pick<HostWatch, 'ask' | 'answering'>;
  readonly fenceTimes: Pick<FenceTimes, 'of' | 'confirmed'>;
  readonly waiver: () => Waiver;
}

/** Timeout for reading a node's power state, after which the fence device is treated as unreadable. */
export const POWER_READ_TIMEOUT_MS: Millis = 10_000;

export interface ConfirmDown {
  /** Without quorum, the confirmation of the last missing node gives the remaining nodes quorum. */
  confirmDown(command: ConfirmDownCommand): Promise<CommandResult>;
  /** Called when a view has become active. */
  viewFormed(): void;
  /**
   * Returns the nodes that an operator confirmed down during this startup, each with the reason to record. Only
   * confirmations that are still valid in the view formed from `acceptances` are included.
   */
  confirmed(acceptances: readonly Acceptance[]): ReadonlyMap<NodeId, string>;
  /** Called when a peer is up. Discards fence requests and confirmations that concern its earlier incarnations. */
  seen(peer: NodeId, incarnation: Incarnation | undefined): void;
}

export function createConfirmDown(deps: NodeCommandsDeps): ConfirmDown {
  const confirmed = new Map<NodeId, DownConfirmation>();
  /** The confirmations since this node last had quorum. */
  const withoutQuorum = new Map<NodeId, ConfirmDownCommand>();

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
    // DRBD may have been connected since this daemon started. With more nodes, the view may bring an older fence.
    if (deps.config().nodes.length === 2) deps.fenceTimes.confirmed(node.id);
    withoutQuorum.set(node.id, command);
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
  async function confirmInView(
    node: NodeConfig,
    command: ConfirmDownCommand,
    hasWaived = false,
  ): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return deps.rpc().forward('confirm-down', command);
    const alive = aliveObjection(node);
    if (alive !== undefined) return alive;
    if (!hasWaived && !coordinator.quorum().quorate) return confirmWithoutQuorum(node, command);
    const recorded = nodeRecord(committedLedger(deps.membership().agreement), node.id);
    const renew = (hasWaived && coordinator.quorum().quorate) || needsNewProof(node);
    if (recorded.standing === 'fenced' && !mayBeConfirmed(recorded) && !renew) {
      keepOff(deps, node.id);
      return recordedAsDown(node, recorded.why);
    }
    coordinator.fences.leaveOff(node.id);
    const why = confirmationReason(command);
    const committed = coordinator.fences.confirmDown(node.id, why, renew);
    if (committed === undefined) {
      const { quorate, reason } = coordinator.quorum();
      if (!quorate) return noQuorumObjection(node, reason);
      return result('INVAL', `${node.name} is not lost: there is nothing to confirm`);
    }
    if (await committed) return recordedAsDown(node, why);
    return result('AGAIN', 'the view changed before the confirmation was stored; see picket status');
  }

  /** Collects the confirmations of all missing nodes, obtains quorum, and then records them. */
  async function confirmWithoutQuorum(node: NodeConfig, command: ConfirmDownCommand): Promise<CommandResult> {
    const waiver = deps.waiver();
    const view = deps.membership().agreement.activeView;
    const missing = waiver.missing();
    const since = deps.clock.now();
    withoutQuorum.set(node.id, command);
    const next = missing.find(({ id }) => !withoutQuorum.has(id));
    if (next !== undefined)
      return result(
        'AGAIN',
        advise`confirmation accepted but not stored yet, because there is no quorum. If you have verified that ${waiver.premise()}, also run: ${confirmDown(next.name)}`,
      );
    const given = missing.map((one) => [one, withoutQuorum.get(one.id) ?? command] as const);
    withoutQuorum.clear();
    // An earlier confirmation may be hours old.
    const objections = await Promise.all(
      given.map(async ([one, earlier]) => (one.id === node.id ? undefined : objectionTo(one, earlier))),
    );
    const objection = objections.find((one) => one !== undefined);
    if (objection !== undefined) return objection;
    if (deps.membership().agreement.activeView !== view)
      return result('AGAIN', 'the view changed before the confirmation was stored; see picket status');
    const duty = waiver.mayWaive() ? `. ${waiver.duty()}` : '';
    await waiver.apply();
    const outcomes = await Promise.all(
      given.map(async ([one, earlier]) => heardSince(one, since) ?? confirmInView(one, earlier, true)),
    );
    const failure = outcomes.find(({ code }) => code !== 'SUCCESS');
    return failure ?? result('SUCCESS', `${outcomes.map(({ message }) => message).join('; ')}${duty}`);
  }

  function noQuorumObjection({ name }: NodeConfig, reason: string): CommandResult {
    const remedy =
      deps.waiver().refusal() ??
      (deps.config().quorum.witness === undefined
        ? advise`Start or reconnect enough nodes for a majority`
        : advise`If the witness does not respond, ${START_WITNESS}; or, ${REPLACE_WITNESS}`);
    return result(
      'INVAL',
      advise`cannot record ${name} as down without quorum (${reason}). ${remedy}. Then repeat this command, or see picket status for other remedies`,
    );
  }

  /** DRBD needs a newer proof if the fence is being repeated, or if its partner has inherited it from a previous daemon. */
  function needsNewProof({ id }: NodeConfig): boolean {
    if (repeatedFence(deps.membership().agreement.ledger, id) !== undefined) return true;
    return partnerOf(deps.config().nodes, deps.self)?.id === id && deps.fenceTimes.of(id) === -Infinity;
  }

  function aliveObjection(node: NodeConfig): CommandResult | undefined {
    const sign = signOfLifeOf(node, deps);
    if (sign === undefined) return undefined;
    const remedy = sign.wayOut.text === '' ? advise`` : advise`. To bring it back: ${sign.wayOut}`;
    return result('INVAL', advise`${sign.what}; nothing was recorded${remedy}`);
  }

  /** Refuses the confirmation if the node sent a heartbeat while its power state was being read. */
  function heardSince(node: NodeConfig, since: Millis): CommandResult | undefined {
    const peer = deps.membership().peer(node.id);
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
    const isGone =
      deps.coordinator()?.quorum().quorate === false ||
      (activeView === undefined && deps.waiver().isNeeded()) ||
      (deps.coordinator() !== undefined && (mayBeConfirmed(record) || needsNewProof(node)));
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

  async function objectionTo(
    node: NodeConfig,
    command: ConfirmDownCommand,
  ): Promise<CommandResult | undefined> {
    const since = deps.clock.now();
    return (
      aliveObjection(node) ??
      (await poweredObjection(node, command)) ??
      aliveObjection(node) ??
      heardSince(node, since)
    );
  }

  async function confirm(command: ConfirmDownCommand): Promise<CommandResult> {
    const node = deps.config().nodes.find(({ name }) => name === command.node);
    if (node === undefined) return noSuchNode(command.node);
    const against = await objectionTo(node, command);
    if (against !== undefined) return against;
    if (deps.membership().agreement.activeView !== undefined) return confirmInView(node, command);
    return confirmAtStartUp(node, command);
  }

  return {
    confirmDown: confirm,
    viewFormed() {
      if (deps.waiver().hasQuorum()) withoutQuorum.clear();
    },
    confirmed: (acceptances) => validConfirmations(confirmed, acceptances, deps.self),
    seen(peer) {
      confirmed.delete(peer);
      withoutQuorum.delete(peer);
    },
  };
}

/** Records that an operator wants a fenced node to stay off. Returns true if it was being powered on. */
export function keepOff({ coordinator, ledger }: NodeCommandsDeps, node: NodeId): boolean {
  if (coordinator()?.fences.leaveOff(node) === true) return true;
  const last = nodeRecord(ledger(), node).standing === 'fenced' ? lastFenceFacts(ledger(), node) : undefined;
  if (last?.record.state === 'fenced')
    void coordinator()?.store(fenceKey(last.id), { ...last.record, leftOff: true, staysOff: true });
  return false;
}

export function signOfLifeOf(
  { id }: NodeConfig,
  { self, config, membership }: NodeContext,
): SignOfLife | undefined {
  const view = membership().agreement.activeView;
  return signOfLife(id, { self, config: config(), peers: membership().peers(), view });
}

function confirmationReason({ who }: ConfirmDownCommand): string {
  return `confirmed down by ${who}`;
}

function recordedAsDown(node: NodeConfig, why: string): CommandResult {
  return result('SUCCESS', `${node.name} is recorded as down: ${why}`);
}
