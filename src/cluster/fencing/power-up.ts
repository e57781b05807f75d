/**
 * Powers on the nodes without which this one can do nothing, and waits for them: when it is the first one back after
 * all were off, as the others may know more than its own disk does, or when it is left without a majority. Nothing is
 * started before they are here. Each is powered on once, only where the power of every missing node reads off, and only
 * if nobody has left it off on purpose.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { directive, rebootKey, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { FenceDevice, NodeConfig } from '#src/config/model.ts';
import type { Power } from '#src/fencing/power-look.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { ProposalDecision } from '#src/membership/proposal-policy.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export interface PowerUpDeps extends Pick<NodeContext, 'clock' | 'config' | 'emit'> {
  readonly self: NodeId;
  readonly ledger: () => Ledger;
  /** Decision on the next view, with what it waits for; see Membership.waiting. */
  readonly decision: () => ProposalDecision;
  /** The active view that this node coordinates, if it has no majority. */
  readonly minority: () => View | undefined;
  /** Whether anything arrives from the node. */
  readonly isHeard: (node: NodeId) => boolean;
  /** Whether the node was leaving when it was last heard. */
  readonly wasLeaving: (node: NodeId) => boolean;
  /** Never rejects. */
  readonly readPower: (
    node: NodeConfig,
    cancel: AbortSignal,
    doubted: (device: FenceDevice) => boolean,
  ) => Promise<Power>;
  /** Powers the node on with that fence method. Resolves with the reason when that fails. Never rejects. */
  readonly powerOn: (node: NodeConfig, method: string) => Promise<string | undefined>;
}

export interface PowerUp {
  /** Begins to look for missing nodes. */
  start(): void;
  waits(): readonly Condition[];
  /** Nodes that were powered on and may still be booting. */
  booting(): ReadonlySet<NodeId>;
  /** Missing nodes of which a fence device read on a moment ago, in words. */
  powered(): ReadonlyMap<NodeId, string>;
  stop(): void;
}

/** Pauses between two looks for missing nodes, and between two readings of their power. */
const LOOK_EVERY: Millis = 1_000;
const READ_EVERY: Millis = 10_000;
/** How long a node may take to appear: servers test their memory before they boot. */
const COMES_WITHIN: Millis = 10 * 60_000;

/** Outcome of powering on a node. */
interface Told {
  /** Wall-clock ms. */
  readonly at: Millis;
  readonly failure: string | undefined;
}

export function createPowerUp(deps: PowerUpDeps): PowerUp {
  const { clock, config } = deps;
  const told = new Map<NodeId, Told>();
  const powered = new Map<NodeId, string>();
  /** Nodes that are being powered on, and since when (wall-clock ms). */
  const underWay = new Map<NodeId, Millis>();
  const stopped = new AbortController();
  let timer: Cancel = () => {};
  /** Since when this node coordinates a view without a majority, monotonic ms. */
  let minoritySince: Millis | undefined;

  /** Nodes that keep this one waiting until they return or a person helps. */
  function missing(): readonly NodeConfig[] {
    const { nodes } = config();
    const minority = deps.minority();
    if (minority !== undefined)
      return nodes.filter(({ id }) => !minority.members.some((one) => one.id === id));
    const decision = deps.decision();
    if (decision.kind !== 'start-up' || decision.decision.kind !== 'wait-for-all') return [];
    const ids = decision.decision.missing;
    return nodes.filter(({ id }) => ids.includes(id));
  }

  /** Whether to wait: the others may be fencing each other just now, and late commands may still land. */
  function isEarly(): boolean {
    minoritySince = deps.minority() === undefined ? undefined : (minoritySince ?? clock.now());
    const methods = config().nodes.flatMap(({ fence }) => fence);
    return minoritySince !== undefined && clock.now() - minoritySince < landingTime(methods);
  }

  /** Resolves with the pause until the next look. */
  async function look(): Promise<Millis> {
    const nodes = missing();
    for (const id of told.keys()) if (deps.isHeard(id)) told.delete(id);
    const due = nodes.filter(({ id }) => told.get(id)?.failure !== undefined || !told.has(id));
    const wanted = due.filter(({ id }) => !deps.wasLeaving(id) && isWanted(deps.ledger(), deps.self, id));
    if (isEarly() || wanted.length === 0 || nodes.some(({ id }) => deps.isHeard(id))) {
      // What was read before may have changed since.
      powered.clear();
      return LOOK_EVERY;
    }
    // A node that is on may know why another one is not: then none is powered on.
    const read = await Promise.all(
      nodes.map(async (node) => {
        const doubted = doubtedDevices(config().nodes, deps.ledger(), node);
        const power = await deps.readPower(node, stopped.signal, doubted);
        if (power.is === 'on') powered.set(node.id, `its fence device ${power.device} reads on`);
        else powered.delete(node.id);
        return power;
      }),
    );
    const isCalledOff = stopped.signal.aborted || missing().length < nodes.length;
    if (read.every(({ is }) => is === 'off') && !isCalledOff) await Promise.all(wanted.map(switchOn));
    return READ_EVERY;
  }

  async function switchOn(node: NodeConfig): Promise<void> {
    const { id, name, fence } = node;
    const tell = (event: EventFields['name'], message: string): void =>
      deps.emit({ node: name, name: event, message });
    if (!told.has(id))
      tell('fence.restoring', `powering on ${name}: its power is off, and this node needs it to go on`);
    underWay.set(id, clock.wall());
    let failure: string | undefined = `${name} has no fence method`;
    for (const method of fence) {
      failure = await deps.powerOn(node, method.name);
      if (failure === undefined) break;
    }
    if (failure === undefined) tell('fence.powered-on', `${name} has been powered on`);
    else if (told.get(id)?.failure !== failure)
      tell('fence.power-on-failed', `${name} could not be powered on: ${failure}`);
    underWay.delete(id);
    told.set(id, { at: clock.wall(), failure });
  }

  function lookAgain(): void {
    void look().then((wait) => {
      if (!stopped.signal.aborted) timer = clock.after(wait, lookAgain);
    });
  }

  function isBooting(id: NodeId): boolean {
    if (underWay.has(id)) return true;
    const word = told.get(id);
    return word !== undefined && word.failure === undefined && clock.wall() < word.at + COMES_WITHIN;
  }

  return {
    start: lookAgain,
    powered: () => powered,
    booting: () => new Set([...underWay.keys(), ...told.keys()].filter(isBooting)),
    waits() {
      return missing().flatMap(({ id, name }): readonly Condition[] => {
        const ordered = underWay.get(id);
        if (ordered !== undefined)
          return [condition('power.starting', { node: name, isOn: false, since: ordered })];
        const word = told.get(id);
        if (word === undefined) return [];
        const { at: since, failure } = word;
        if (failure !== undefined) return [condition('power.failed', { node: name, cause: failure, since })];
        if (!isBooting(id)) return [condition('power.overdue', { node: name, since })];
        return [condition('power.starting', { node: name, isOn: true, since, until: since + COMES_WITHIN })];
      });
    },
    stop() {
      stopped.abort();
      timer();
    },
  };
}

/** Whether the node was needed when it went, by this node's ledger, and nobody has left it off on purpose. */
function isWanted(ledger: Ledger, self: NodeId, node: NodeId): boolean {
  // This node left: the others went on, and may have been shut down since. A reboot is too short for that.
  const isRebooted = directive(ledger, rebootKey(self)) !== undefined;
  if (nodeRecord(ledger, self).standing === 'left' && !isRebooted) return false;
  const { standing } = nodeRecord(ledger, node);
  const last = lastFenceOf(ledger, node)?.record;
  if (directive(ledger, standbyKey(node)) !== undefined) return false;
  if (standing === 'fenced') return last?.restore !== undefined;
  const isAsked = last?.asked === true && standing === 'lost';
  return !isAsked && (standing === 'member' || standing === 'lost' || standing === 'held');
}
