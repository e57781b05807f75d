/**
 * Powers on the nodes that this node needs, and waits for them. No service starts until they have joined. This applies
 * in two cases: when this node is the first to boot after all nodes were off, because the others may have newer
 * ledgers, and when this node is left without a majority.
 *
 * Each node is powered on only once, and only if the fence devices report every missing node as off. A node that was
 * deliberately left off is not powered on.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { directive, rebootKey, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { wasPoweringOff } from '#src/cluster/ledger/shutdown-record.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { Liveness, PowerOnResult } from '#src/fencing/fence-types.ts';
import { powerOnWith } from '#src/fencing/one-round.ts';
import { readPower } from '#src/fencing/power-state.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import type { Millis } from '#src/host/ports.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { poweredOn } from './messages.ts';

export interface PowerUpDeps extends NodeContext {
  readonly agents: NodeContext['ports'] & { readonly catalog: AgentCatalog };
  readonly quorate: () => boolean;
  /** Whether any traffic arrives from the node. */
  readonly isHeard: (node: NodeId) => boolean;
  readonly liveness: (node: NodeId) => Liveness;
}

export interface PowerUp extends Monitor {
  /** Nodes that were powered on and may still be booting. */
  booting(): ReadonlySet<NodeId>;
  /** The missing nodes that a fence device recently reported as on, with that evidence as text. */
  powered(): ReadonlyMap<NodeId, string>;
}

/** The intervals between checks for missing nodes, and between readings of their power state. */
const CHECK_EVERY: Millis = 1_000;
const READ_EVERY: Millis = 10_000;
/** How long a node may take to appear. Servers test their memory before they boot. */
const BOOT_TIMEOUT: Millis = 10 * 60_000;

/** Outcome of powering on a node. */
interface Outcome {
  /** Wall-clock ms. */
  readonly at: Millis;
  readonly failure: string | undefined;
}

export function createPowerUp(deps: PowerUpDeps): PowerUp {
  const { clock, config, membership } = deps;
  const results = new Map<NodeId, Outcome>();
  const powered = new Map<NodeId, string>();
  /** Nodes that are being powered on for the first time, and since when (wall-clock ms). */
  const inProgress = new Map<NodeId, Millis>();
  const { start, stop, stopped } = createLoop(clock, check);
  /** Since when this node coordinates a view without a majority, monotonic ms. */
  let minoritySince: Millis | undefined;

  /** The active view that this node coordinates, if it has no majority. */
  function minorityView(): View | undefined {
    const { agreement, state } = membership();
    return agreement.isCoordinator && state === 'member' && !deps.quorate()
      ? agreement.activeView
      : undefined;
  }

  function wasLeaving(node: NodeId): boolean {
    const { state, unwritable } = membership().peer(node)?.heartbeat ?? {};
    // The ledger does not record the departure of a node that cannot write.
    return state === 'leaving' || (state === 'left' && unwritable === true);
  }

  /** The nodes that block this node until they return or an operator intervenes. */
  function missing(): readonly NodeConfig[] {
    const { nodes } = config();
    const minority = minorityView();
    if (minority !== undefined)
      return nodes.filter(({ id }) => !minority.members.some((one) => one.id === id));
    const { decision } = membership().waiting;
    if (decision.kind !== 'start-up' || decision.decision.kind !== 'wait-for-all') return [];
    const ids = decision.decision.missing;
    return nodes.filter(({ id }) => ids.includes(id));
  }

  /** Whether to wait, because the other nodes may be fencing each other and late commands may still take effect. */
  function isEarly(): boolean {
    minoritySince = minorityView() === undefined ? undefined : (minoritySince ?? clock.now());
    const methods = config().nodes.flatMap(({ fence }) => fence);
    return minoritySince !== undefined && clock.now() - minoritySince < landingTime(methods);
  }

  /** Resolves with the delay until the next check. */
  async function check(): Promise<Millis> {
    const nodes = missing();
    for (const id of results.keys()) if (deps.isHeard(id)) results.delete(id);
    const due = nodes.filter(({ id }) => results.get(id)?.failure !== undefined || !results.has(id));
    const wanted = due.filter(({ id }) => !wasLeaving(id) && isWanted(deps.ledger(), deps.self, id));
    if (isEarly() || wanted.length === 0 || nodes.some(({ id }) => deps.isHeard(id))) {
      // Earlier readings may be out of date.
      powered.clear();
      return CHECK_EVERY;
    }
    // A node that is on may have a reason to keep another node off, so in that case none is powered on.
    const read = await Promise.all(
      nodes.map(async (node) => {
        const doubted = doubtedDevices(config().nodes, deps.ledger(), node);
        const power = await readPower(deps.agents, node, stopped, doubted, deps.liveness(node.id));
        if (power.is === 'on') powered.set(node.id, `its fence device ${power.device} reports power on`);
        else powered.delete(node.id);
        return power;
      }),
    );
    const isCanceled = stopped.aborted || missing().length < nodes.length;
    if (read.every(({ is }) => is === 'off') && !isCanceled) await Promise.all(wanted.map(powerOnNode));
    return READ_EVERY;
  }

  async function powerOnNode(node: NodeConfig): Promise<void> {
    const { id, name, fence } = node;
    const report = (event: EventFields['name'], message: string): void =>
      deps.emit({ node: name, name: event, message });
    // During a retry, status must keep showing the failure and its remedies.
    const isFirst = !results.has(id);
    if (isFirst) {
      report('fence.restoring', `powering on ${name}: it is off, and this node cannot continue without it`);
      inProgress.set(id, clock.wall());
    }
    const isOver = (): boolean => deps.isHeard(id) || !missing().some((one) => one.id === id);
    let result: PowerOnResult = { kind: 'failed', reason: `${name} has no fence method` };
    // The action is always `reboot`, because a device that is configured to leave nodes off would not power one on.
    const request = { id: 'start-up', target: { id, name }, methods: fence, action: 'reboot' } as const;
    for (const method of fence) {
      result = await powerOnWith(request, method.name, deps.agents, {
        stop: stopped,
        isOver,
        failFast: true,
      });
      if (result.kind !== 'failed' || stopped.aborted || isOver()) break;
    }
    inProgress.delete(id);
    if (result.kind === 'stopped') return void results.delete(id);
    const failure = result.kind === 'failed' ? result.reason : undefined;
    if (result.kind === 'on') report('fence.powered-on', poweredOn(name, result.verified));
    else if (isFirst) report('fence.power-on-failed', `${name} could not be powered on: ${failure}`);
    results.set(id, { at: clock.wall(), failure });
  }

  function isBooting(id: NodeId): boolean {
    if (inProgress.has(id)) return true;
    const result = results.get(id);
    return result !== undefined && result.failure === undefined && clock.wall() < result.at + BOOT_TIMEOUT;
  }

  return {
    start,
    powered: () => powered,
    booting: () => new Set([...inProgress.keys(), ...results.keys()].filter(isBooting)),
    waits() {
      return missing().flatMap(({ id, name }): readonly Condition[] => {
        const requestedAt = inProgress.get(id);
        if (requestedAt !== undefined)
          return [condition('power.starting', { node: name, isOn: false, since: requestedAt })];
        const result = results.get(id);
        if (result === undefined) return [];
        const { at: since, failure } = result;
        if (failure !== undefined) return [condition('power.failed', { node: name, cause: failure, since })];
        if (!isBooting(id)) return [condition('power.overdue', { node: name, since })];
        return [condition('power.starting', { node: name, isOn: true, since, until: since + BOOT_TIMEOUT })];
      });
    },
    stop,
  };
}

/** Whether, according to the local ledger, the node was in use when it went down and was not left off deliberately. */
function isWanted(ledger: Ledger, self: NodeId, node: NodeId): boolean {
  if (wasPoweringOff(ledger, self)) return false;
  // If this node left the cluster, the other nodes kept running and may have been shut down deliberately since. This
  // does not apply if it left only to reboot, which is too short for that.
  const isRebooted = directive(ledger, rebootKey(self)) !== undefined;
  if (nodeRecord(ledger, self).standing === 'left' && !isRebooted) return false;
  const { standing } = nodeRecord(ledger, node);
  const last = lastFenceOf(ledger, node)?.record;
  if (directive(ledger, standbyKey(node)) !== undefined) return false;
  if (standing === 'fenced') return last?.restore !== undefined;
  const isAsked = last?.asked === true && standing === 'lost';
  return !isAsked && (standing === 'member' || standing === 'lost' || standing === 'held');
}
