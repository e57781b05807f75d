/**
 * Powers on the nodes that services are waiting for, and allows them time to boot. This applies in three cases: when
 * this node is the first to boot after all nodes were off, because the others may have newer ledgers; when it is left
 * without a majority; and when a service cannot start without a node that is recorded as down.
 *
 * Each node is powered on only once. In the first two cases, the fence devices must also report every missing node as
 * off. A node that an operator has turned off is not powered on (ledger/power-intent.ts).
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { isWanted, mayFollowBlackout } from '#src/cluster/ledger/power-intent.ts';
import { awaitsFence, lastFenceFacts, powerOnOf } from '#src/cluster/ledger/records.ts';
import { shutdownOf, wasPoweringOff } from '#src/cluster/ledger/shutdown-record.ts';
import { mayBeWaived, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { Liveness, PowerOnResult } from '#src/fencing/fence-types.ts';
import { powerOnWith } from '#src/fencing/one-round.ts';
import { type Power, readPower } from '#src/fencing/power-state.ts';
import { BOOT_TIME, landingTime } from '#src/fencing/power-times.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Incarnation, Ledger, NodeId, View } from '#src/membership/types.ts';
import { poweredOn } from './messages.ts';

/** The parts of the coordinator that place services. See services/placer.ts. */
export interface Placing {
  readonly services: {
    entry(service: string): { readonly owner: number } | undefined;
    unplaced(service: string): string | undefined;
    isPassing(service: string): boolean;
  };
  startsBlocked(): string | undefined;
}

export interface PowerUpDeps extends NodeContext {
  readonly incarnation: Incarnation;
  readonly agents: NodeContext['ports'] & { readonly catalog: AgentCatalog };
  readonly quorate: () => boolean;
  /** Whether any traffic arrives from the node. */
  readonly isHeard: (node: NodeId) => boolean;
  readonly liveness: (node: NodeId) => Liveness;
  /** See HostWatch.ask. */
  readonly ping: (node: NodeId) => Promise<string | undefined>;
  readonly coordinator: () => Placing | undefined;
  readonly operators: () => { resetHung(node: NodeConfig, why: string): Promise<void> };
}

export interface PowerUp extends Monitor {
  /** Nodes that were powered on and may still be booting. */
  booting(): ReadonlySet<NodeId>;
  /** The missing nodes that a fence device recently reported as on, with that evidence as text. */
  powered(): ReadonlyMap<NodeId, string>;
  /** The latest power reading of a missing node, if there is one. */
  reading(node: NodeId): Power['is'] | undefined;
  /** How much longer the node may take to boot. It may have begun with this daemon, or when it was last seen off. */
  bootTimeLeft(node: NodeId): Millis;
  /** Whether the node is being powered on or may be booting, and has not already failed to boot once. */
  isExpected(node: NodeId): boolean;
  /** Whether the missing node has had time to join, and is off, has been reset since, has left, or has booted without Picket. */
  runsNothing(node: NodeId): Promise<boolean>;
}

/** The intervals between checks for missing nodes, and between readings of their power state. */
const CHECK_EVERY: Millis = 1_000;
const READ_EVERY: Millis = 10_000;
const HUNG = 'it has power but has not joined in time, and a service is waiting for it';

/** Outcome of powering on a node. */
interface Outcome {
  /** Wall-clock ms. */
  readonly at: Millis;
  readonly failure: string | undefined;
}

export function createPowerUp(deps: PowerUpDeps): PowerUp {
  const { clock, config, membership, ledger } = deps;
  const self = { id: deps.self, incarnation: deps.incarnation };
  const results = new Map<NodeId, Outcome>();
  const readings = new Map<NodeId, Power>();
  /** Nodes that are being powered on for the first time, and since when (wall-clock ms). */
  const inProgress = new Map<NodeId, Millis>();
  /** The latest time at which each node may have begun to boot, monotonic ms. The default is `startedAt`. */
  const bootsFrom = new Map<NodeId, Millis>();
  /** The fence after which each awaited node was first checked. */
  const fenceSeen = new Map<NodeId, string>();
  const wasReset = new Set<NodeId>();
  /** The time of each node's record when this daemon started, which identifies that record. */
  const recordedAtStart = new Map<NodeId, Millis>();
  const startedAt = clock.now();
  const { start, resume, stop, stopped } = createTask(clock, check);
  /** Since when this node coordinates a view without a majority, monotonic ms. */
  let minoritySince: Millis | undefined;

  /** The active view that this node coordinates, if it has no majority. */
  function minorityView(): View | undefined {
    const { agreement, state } = membership();
    return agreement.isCoordinator && state === 'member' && !deps.quorate()
      ? agreement.activeView
      : undefined;
  }

  const hasView = (): boolean => membership().agreement.activeView !== undefined;
  const mayAct = (): boolean => hasView() && deps.quorate();

  function wasLeaving(node: NodeId): boolean {
    const { state, unwritable } = membership().peer(node)?.heartbeat ?? {};
    // The ledger does not record the departure of a node that cannot write.
    return state === 'leaving' || (state === 'left' && unwritable === true);
  }

  function isShuttingDown(): boolean {
    const isSameBoot = nodeRecord(ledger(), self.id).incarnation?.boot === deps.boot;
    return shutdownOf(ledger(), [self]) !== undefined || (isSameBoot && wasPoweringOff(ledger(), self.id));
  }

  /** The nodes that block services until they return or an operator intervenes. */
  function missing(): readonly NodeConfig[] {
    const { nodes } = config();
    const minority = minorityView();
    if (minority !== undefined)
      return nodes.filter(({ id }) => !minority.members.some((one) => one.id === id));
    const coordinator = deps.coordinator();
    if (coordinator !== undefined)
      return awaitedNodes(config(), ledger(), coordinator).filter(
        ({ id }) => !deps.isHeard(id) && powerOnOf(ledger(), id) !== 'pending' && isNeeded(id),
      );
    const { decision } = membership().waiting;
    if (decision.kind !== 'start-up' || decision.decision.kind !== 'wait-for-all') return [];
    const ids = decision.decision.missing;
    return nodes.filter(({ id }) => ids.includes(id));
  }

  function isNeeded(id: NodeId): boolean {
    return !wasLeaving(id) && !isShuttingDown() && isWanted(ledger(), self.id, id);
  }

  /** Whether the node's last fence has powered it on. If the node is off again, an operator is probably at work. */
  function wasRestored(id: NodeId): boolean {
    const isFenced = nodeRecord(ledger(), id).standing === 'fenced';
    return (
      isFenced &&
      lastFenceFacts(ledger(), id)?.record.method !== 'self' &&
      powerOnOf(ledger(), id) === undefined
    );
  }

  function isDue({ id }: NodeConfig): boolean {
    const isDone = results.has(id) && results.get(id)?.failure === undefined;
    return !isDone && isNeeded(id) && !(mayAct() && wasRestored(id));
  }

  /** Whether to wait, because the other nodes may be fencing each other and late commands may still take effect. */
  function isEarly(): boolean {
    minoritySince = minorityView() === undefined ? undefined : (minoritySince ?? clock.now());
    const methods = config().nodes.flatMap(({ fence }) => fence);
    return minoritySince !== undefined && clock.now() - minoritySince < landingTime(methods);
  }

  function forgetReturned(): void {
    for (const { id } of config().nodes.filter((node) => deps.isHeard(node.id)))
      for (const known of [results, wasReset]) known.delete(id);
  }

  /** No node can be missing before such a view has ended or its ledger has changed. */
  function isComplete(): boolean {
    const members = membership().agreement.activeView?.members ?? [];
    return config().nodes.every(
      ({ id }) => members.some((one) => one.id === id) && nodeRecord(ledger(), id).standing === 'member',
    );
  }

  async function check(): Promise<NextRound> {
    const nodes = missing();
    forgetReturned();
    const isNew = nodes.every(({ id }) => nodeRecord(ledger(), id).standing === 'never');
    const isIdle = isNew || (minorityView() !== undefined && !nodes.some(isDue));
    if (isEarly() || isIdle || nodes.some(({ id }) => deps.isHeard(id))) {
      // Earlier readings may be out of date.
      readings.clear();
      return isComplete() ? undefined : CHECK_EVERY;
    }
    const couldAct = mayAct();
    if (couldAct) nodes.forEach(noteFence);
    await Promise.all(nodes.map(read));
    const isSame = mayAct() === couldAct && nodes.every(({ id }) => missing().some((one) => one.id === id));
    if (stopped.aborted || !isSame) return CHECK_EVERY;
    const off = nodes.filter(({ id }) => readings.get(id)?.is === 'off');
    // Without quorum, a node that is on may have a reason to keep another node off, so in that case none is powered on.
    if (couldAct || off.length === nodes.length) await Promise.all(off.filter(isDue).map(powerOnNode));
    if (couldAct) await Promise.all(nodes.filter(isHung).map(reset));
    return READ_EVERY;
  }

  /** A fence may have restarted the node, unless it was only a timeout during the node's boot. */
  function noteFence({ id }: NodeConfig): void {
    const last = lastFenceFacts(ledger(), id);
    if (last === undefined || fenceSeen.get(id) === last.id) return;
    fenceSeen.set(id, last.id);
    if (last.record.method !== 'self' || last.record.mayBeBooting !== true) bootsFrom.set(id, clock.now());
  }

  async function read(node: NodeConfig): Promise<void> {
    const doubted = doubtedDevices(config().nodes, ledger(), node);
    const power = await readPower(deps.agents, node, stopped, doubted, deps.liveness(node.id));
    // A node that stays off although it was powered on must become overdue.
    const wasOff = readings.get(node.id)?.is === 'off' && !results.has(node.id);
    // A node that may be reset gets a whole boot time, because it may have been plugged in just before this reading.
    const isNewlyOn = mayAct() && power.is === 'on' && readings.get(node.id)?.is !== 'on';
    if (isNewlyOn || (wasOff && power.is !== 'off')) bootsFrom.set(node.id, clock.now());
    readings.set(node.id, power);
  }

  /** Whether the node has been on for too long, and no fence has reset it yet. */
  function isHung({ id }: NodeConfig): boolean {
    const last = lastFenceFacts(ledger(), id)?.record;
    if (nodeRecord(ledger(), id).standing !== 'fenced' || wasReset.has(id)) return false;
    const mayHaveWaived = mayBeWaived(witnessRole(ledger()), deps.boot) && !wasFencedAgain(id);
    const wasNotReset = last?.method === 'self' || last?.alreadyOff === true || mayHaveWaived;
    return wasNotReset && readings.get(id)?.is === 'on' && bootTimeLeft(id) <= 0;
  }

  /** Whether the node has been confirmed off since this daemon started. */
  function wasFencedAgain(id: NodeId): boolean {
    const { standing, byTime, since } = nodeRecord(ledger(), id);
    return standing === 'fenced' && byTime !== true && since !== recordedAtStart.get(id);
  }

  async function runsNothing(id: NodeId): Promise<boolean> {
    if (clock.now() - startedAt < bootTime() || deps.isHeard(id)) return false;
    if (wasFencedAgain(id) || readings.get(id)?.is === 'off') return true;
    // A node that has left is never reset, and does not reply to ping while its firmware is being updated.
    const isAway = nodeRecord(ledger(), id).standing === 'left' || (await deps.ping(id)) !== undefined;
    return isAway && membership().keeperBoot(id) === undefined;
  }

  async function reset(node: NodeConfig): Promise<void> {
    const { id } = node;
    // A host that replies has booted, and a reset would not start its daemon.
    if ((await deps.ping(id)) !== undefined || stopped.aborted || !missing().some((one) => one.id === id))
      return;
    wasReset.add(id);
    await deps.operators().resetHung(node, HUNG);
    results.delete(id);
  }

  async function powerOnNode(node: NodeConfig): Promise<void> {
    const { id, name, fence } = node;
    const report = (event: EventFields['name'], message: string): void =>
      deps.emit({ node: name, name: event, message });
    // During a retry, status must keep showing the failure and its remedies.
    const isFirst = !results.has(id);
    if (isFirst) {
      const need = mayAct() ? 'a service is waiting for it' : 'this node cannot continue without it';
      report('fence.restoring', `powering on ${name}: it is off, and ${need}`);
      inProgress.set(id, clock.wall());
    }
    const isOver = (): boolean => deps.isHeard(id) || !missing().some((one) => one.id === id);
    let result: PowerOnResult = { kind: 'failed', reason: `${name} has no fence method` };
    // The action is always `reboot`, because a device that is configured to leave nodes off would not power one on.
    const request = { id: 'start-up', target: { id, name }, methods: fence, action: 'reboot' } as const;
    bootsFrom.set(id, clock.now());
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
    bootsFrom.set(id, clock.now());
  }

  const bootTime = (): Millis => Math.max(BOOT_TIME, config().fencing.postJoinDelay ?? 0);

  function bootTimeLeft(id: NodeId): Millis {
    return (bootsFrom.get(id) ?? startedAt) + bootTime() - clock.now();
  }

  function isBooting(id: NodeId): boolean {
    if (inProgress.has(id)) return true;
    // The node may have joined and failed again between two checks.
    if ((membership().peer(id)?.silentFor ?? Infinity) < bootTime() - bootTimeLeft(id)) return false;
    return results.has(id) && results.get(id)?.failure === undefined && bootTimeLeft(id) > 0;
  }

  /** Whether a node that this monitor has not powered on is on, and has a reason to be booting. */
  function isFoundOn(id: NodeId): boolean {
    return readings.get(id)?.is === 'on' && (mayAct() || (!hasView() && mayFollowBlackout(ledger(), self)));
  }

  /** Whether the node was reset because it had not joined within its boot time. */
  function hasFailedToBoot(id: NodeId): boolean {
    const { mayBeBooting, method, alreadyOff } = lastFenceFacts(ledger(), id)?.record ?? {};
    const wasFenced = nodeRecord(ledger(), id).standing === 'fenced' && method !== 'self' && !alreadyOff;
    return wasReset.has(id) || (wasFenced && mayBeBooting === true && clock.now() - startedAt >= bootTime());
  }

  function waitFor({ id, name }: NodeConfig): readonly Condition[] {
    const requestedAt = inProgress.get(id);
    if (requestedAt !== undefined)
      return [condition('power.starting', { node: name, stage: 'requested', since: requestedAt })];
    const { at, failure } = results.get(id) ?? {};
    const isFound = isFoundOn(id) && (at === undefined || failure !== undefined);
    if (!isFound && at === undefined) return [];
    const until = Math.round(clock.wall() + bootTimeLeft(id));
    const since = isFound || at === undefined ? until - bootTime() : at;
    if (!isFound && failure !== undefined)
      return [condition('power.failed', { node: name, cause: failure, since })];
    if (bootTimeLeft(id) > 0)
      return [condition('power.starting', { node: name, stage: isFound ? 'found' : 'on', since, until })];
    return [condition('power.overdue', { node: name, isFound, mayFence: mayAct(), since })];
  }

  return {
    start() {
      for (const { id } of config().nodes) recordedAtStart.set(id, nodeRecord(ledger(), id).since);
      start();
    },
    follow: resume,
    viewEnded: resume,
    powered: () =>
      new Map(
        [...readings].flatMap(([id, power]) =>
          power.is === 'on' ? [[id, `its fence device ${power.device} reports power on`] as const] : [],
        ),
      ),
    reading: (id) => readings.get(id)?.is,
    booting: () => new Set([...inProgress.keys(), ...results.keys()].filter(isBooting)),
    bootTimeLeft,
    runsNothing,
    isExpected: (id) => !hasFailedToBoot(id) && (isBooting(id) || (isFoundOn(id) && bootTimeLeft(id) > 0)),
    waits: () => missing().flatMap(waitFor),
    stop,
  };
}

/**
 * Finds the nodes that are recorded as down, but without which a service cannot start. Whether such a node could really
 * run the service is unknown until it has joined and reported its disks and memory.
 */
function awaitedNodes(config: ClusterConfig, ledger: Ledger, coordinator: Placing): readonly NodeConfig[] {
  const down = config.nodes.filter(
    ({ id }) => ['fenced', 'left'].includes(nodeRecord(ledger, id).standing) && !awaitsFence(ledger, id),
  );
  if (down.length === 0 || coordinator.startsBlocked() !== undefined) return [];
  const { services } = coordinator;
  const lacksNode = ({ id, only, depend }: ServiceConfig): boolean =>
    only === undefined &&
    depend.every((other) => services.entry(other)?.owner !== 0) &&
    services.unplaced(id) !== undefined &&
    !services.isPassing(id);
  const waiting = config.services.filter(lacksNode);
  return down.filter(({ id }) => waiting.some((service) => mayRunOn(service, config, id)));
}
