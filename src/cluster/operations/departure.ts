/**
 * Makes this node leave the cluster. It leaves only after its services have moved away and all members have recorded
 * the departure. It then takes its DRBD devices down, because every write on a connected peer would depend on this host.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isRecalled } from '#src/cluster/ledger/reboot-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { whyPeerDepends } from '#src/cluster/quorum/held-peers.ts';
import { indispensable, leaverWaits, type Stuck, stuckOn } from '#src/cluster/services/leavers.ts';
import type { Condition } from '#src/conditions/types.ts';
import { isExcluded } from '#src/membership/excluded.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { isHeard, MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { dependentsOf, stopWaves } from '#src/resources/rules/dependents.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { LockspaceManager } from '../lockspaces/manager.ts';
import type { CoordinatorParts } from './coordinator-parts.ts';

export interface DepartureDeps
  extends Pick<NodeContext, 'nodeName' | 'clock' | 'log' | 'config' | 'membership' | 'nextChange'> {
  readonly self: NodeId;
  readonly coordinator: () => CoordinatorParts | undefined;
  readonly local: LocalServices;
  /** A node must not keep a lockspace that the other nodes believe it has left, or it would write without locks. */
  readonly lockspaces: () => Pick<LockspaceManager, 'here' | 'has'>;
  /** The reason if this node's departure has been canceled. This has an effect only until the node has left. */
  readonly recalled?: () => string | undefined;
  readonly isShuttingDown: () => boolean;
  readonly quorum: Pick<QuorumController, 'watchdog' | 'left' | 'handOver'>;
}

export interface Departure {
  readonly leaving: boolean;
  /** Leaves the cluster. If something cannot be stopped, the node stays and this resolves with the reason (S7). */
  leave(): Promise<string | undefined>;
  /** Retries until the node can leave, because systemd asks only once. `stays` receives the reason for each failure. */
  leaveWhenPossible(stays: (why: string) => void): Promise<void>;
  /** Whether this node's departure is postponed until it becomes possible. */
  readonly postponed: boolean;
  readonly disksDown: Heartbeat['disksDown'];
  forbidsPrerequisites(): string | undefined;
  waits(): readonly Condition[];
  leavers(): ReadonlySet<NodeId>;
  /** Members whose departure is postponed until it becomes possible. */
  wouldLeave(): ReadonlySet<NodeId>;
  /**
   * As coordinator, records the departure of leaving nodes that own nothing. Must be called when the ledger changes.
   */
  recordLeavers(): void;
  /** Aborts this node's migrations to leaving nodes, where the guests would have to move or stop again. */
  abortMigrations(): void;
}

/** Time for an unmount to be reported to all other nodes. */
const UNMOUNT_MS: Millis = 15_000;
/**
 * After this many deadtimes without an active view, this node assumes that no other node can take over its services.
 */
const VIEWLESS_DEADTIMES = 3;
/** The names of the resources that stay up must fit into a heartbeat. */
const MAX_DISKS_UP = 8;
const ANNOUNCEMENT_REPEATS = 4;
const ANNOUNCEMENT_INTERVAL_MS: Millis = 50;

export function createDeparture(deps: DepartureDeps): Departure {
  let leaving = false;
  /** Whether this node retries until it can leave. */
  let keepsRetrying = false;
  let isTakingDown = false;
  let disksDown: Heartbeat['disksDown'];
  /** Why the last attempt to leave failed. */
  let kept = '';
  /** Lockspaces that blocked the last attempt although no service here used them. */
  let foreign: readonly string[] = [];
  /** When each node was first seen leaving or waiting to leave, in wall-clock ms. */
  const since = new Map<NodeId, Millis>();

  function stuck(): readonly Stuck[] {
    return stuckOn(deps.self, deps.membership().agreement.ledger, deps.config());
  }

  /** Stops all local services. Used when there is no other node that could take them over or record the departure. */
  async function stopAll(): Promise<string | undefined> {
    const { services } = deps.config();
    const stops = new Map<string, Promise<string | undefined>>();
    for (const wave of stopWaves(services)) {
      const earlier = [...stops.keys()];
      for (const { id, instanceOf } of wave) {
        // Any service may use a per-node instance. The others wait only for their dependents.
        const first = instanceOf === undefined ? dependentsOf(services, id) : earlier;
        const awaited = first.flatMap((other) => stops.get(other) ?? []);
        stops.set(id, stopAfter(id, awaited));
      }
    }
    return firstFailure([...stops.values()]);
  }

  async function stopAfter(
    id: string,
    first: readonly Promise<string | undefined>[],
  ): Promise<string | undefined> {
    const failure = await firstFailure(first);
    if (failure !== undefined || deps.local.localState(id) === 'stopped') return failure;
    const result = await deps.local.stop(id);
    return result.ok ? undefined : `${id} could not be stopped: ${result.reason}`;
  }

  /**
   * Whether this node is recorded as left; on the coordinator, only when all members have stored that. A view without
   * this node ends its own before the commit, and replaces it.
   */
  function hasLeft(): boolean {
    const { agreement } = deps.membership();
    return (
      nodeRecord(isLeftBehind() ? agreement.ledger : committedLedger(agreement), deps.self).standing ===
      'left'
    );
  }

  function isLeftBehind(): boolean {
    const membership = deps.membership();
    return isExcluded(deps.self, membership.agreement, (id) => membership.peer(id));
  }

  function isIdle(): boolean {
    const isStopped = deps.config().services.every(({ id }) => deps.local.localState(id) === 'stopped');
    return isStopped && deps.lockspaces().here().length === 0;
  }

  async function leaveView(): Promise<string | undefined> {
    const viewTimeout = deps.config().heartbeat.deadtime * VIEWLESS_DEADTIMES;
    let lastView = deps.clock.now();
    let left: Millis | undefined;
    let stuckSince: Millis | undefined;
    let mountedSince: Millis | undefined;
    for (;;) {
      const { agreement } = deps.membership();
      if (agreement.activeView !== undefined) lastView = deps.clock.now();
      if (hasLeft()) {
        left ??= deps.clock.now();
        // This node knows that the record is committed when the coordinator's heartbeats show a view without this node.
        // A proposal with this node also ends the view, but would make it a member again.
        const isOut = agreement.activeView === undefined && !agreement.isInProposal;
        const alone = deps.coordinator() !== undefined || isOut;
        if (alone || deps.clock.now() - left > deps.config().heartbeat.deadtime) return undefined;
      } else left = undefined;
      // The view may have ended because the other nodes have recorded the departure, which only the next one shows.
      const isUndecided =
        agreement.activeView === undefined && deps.clock.now() - lastView <= deps.config().heartbeat.deadtime;
      if (!isUndecided && isLeftBehind() && isIdle()) return undefined;
      // A peer's disk may fail during the drain.
      const obstacle = (isUndecided ? undefined : deps.recalled?.()) ?? whyNeeded();
      if (obstacle !== undefined && !hasLeft()) return obstacle;
      if (deps.clock.now() - lastView > viewTimeout) {
        deps.log.warn({}, 'no view to leave; stopping local services. The other nodes will fence this node');
        return stopAll();
      }
      deps.coordinator()?.services.evaluate();
      recordLeavers();
      const stayed = stuck();
      if (stayed.length === 0) stuckSince = undefined;
      else stuckSince ??= deps.clock.now();
      if (stuckSince !== undefined && deps.clock.now() - stuckSince >= settling())
        return `these services could not be stopped: ${textOf(stayed)}`;
      foreign = stillMounted();
      if (foreign.length === 0) mountedSince = undefined;
      else mountedSince ??= deps.clock.now();
      if (mountedSince !== undefined && deps.clock.now() - mountedSince >= UNMOUNT_MS)
        return `still mounted here but not used by any service: ${foreign.join(', ')}; findmnt -t gfs2 shows what to unmount`;
      await deps.nextChange();
    }
  }

  /** Lockspaces that remain after all of Picket's services have stopped here. Empty while any service remains. */
  function stillMounted(): readonly string[] {
    const { ledger } = deps.membership().agreement;
    return servicesOn(deps.self, deps.config(), ledger).length > 0 ? [] : deps.lockspaces().here();
  }

  function stillForeign(): readonly string[] {
    const here = deps.lockspaces().here();
    return foreign.filter((name) => here.includes(name));
  }

  /** Time for the coordinator's decisions to reach this node, and for this node's state to reach the coordinator. */
  function settling(): Millis {
    return 2 * deps.config().heartbeat.keepalive;
  }

  /** Withdraws the leave announcement. Resolves with true if the departure is already recorded and therefore final. */
  async function tooLate(): Promise<boolean> {
    leaving = false;
    deps.membership().announce('member');
    // Services that have already stopped may run here again.
    deps.coordinator()?.services.evaluate();
    const end = deps.clock.now() + settling();
    while (deps.clock.now() < end && !hasLeft()) await deps.nextChange();
    // Without a view, the record describes the departure of an earlier daemon.
    return hasLeft() && deps.membership().usableView !== undefined;
  }

  function peersThat(announce: (heartbeat: Heartbeat) => boolean | undefined): readonly NodeId[] {
    const peers = deps.membership().peers();
    return peers.flatMap(({ id, heartbeat, state }) =>
      heartbeat && announce(heartbeat) && state !== 'dead' ? id : [],
    );
  }

  function leavers(): ReadonlySet<NodeId> {
    const { ledger, activeView } = deps.membership().agreement;
    const announced = peersThat(({ state }) => state === 'leaving');
    const others = announced.filter((id) => !isRecalled(ledger, id, activeView?.epoch));
    // A departure that is about to be withdrawn must not stop a service.
    const isSelf = leaving && (deps.recalled?.() ?? whyPeerNeeds()) === undefined;
    return new Set(isSelf ? [...others, deps.self] : others);
  }

  function isPostponed(): boolean {
    return keepsRetrying && !leaving;
  }

  function wouldLeave(): ReadonlySet<NodeId> {
    const others = peersThat(({ toLeave }) => toLeave);
    return new Set(isPostponed() ? [...others, deps.self] : others);
  }

  function note(): void {
    const all = new Set([...leavers(), ...wouldLeave()]);
    for (const node of since.keys()) if (!all.has(node)) since.delete(node);
    for (const node of all) if (!since.has(node)) since.set(node, deps.clock.wall());
  }

  function recordLeavers(): void {
    note();
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return;
    const { ledger } = deps.membership().agreement;
    const all = [...leavers()];
    const ready = all.filter((node) => {
      if (coordinator.services.mayRunOn(node) || deps.lockspaces().has(node)) return false;
      if (node === deps.self && whyNeeded() !== undefined) return false;
      return nodeRecord(ledger, node).standing === 'member' && onlyOn(node).length === 0;
    });
    if (!deps.quorum.handOver(all.length === 1 && !deps.isShuttingDown() ? ready[0] : undefined)) return;
    for (const node of ready) void coordinator.recordLeft(node).then(() => deps.membership().consider());
  }

  function abortMigrations(): void {
    const targets = leavers();
    const { ledger, activeView } = deps.membership().agreement;
    if (targets.size === 0 || activeView === undefined) return;
    for (const { id } of deps.config().services)
      if (targets.has(serviceEntry(ledger, id)?.migration?.to ?? 0)) deps.local.breakOff(id);
  }

  /** Running services for which the node has the only current copy of the data. */
  function onlyOn(node: NodeId): readonly Stuck[] {
    const { activeView, ledger } = deps.membership().agreement;
    return (activeView?.members.length ?? 1) > 1 ? indispensable(node, ledger, deps.config()) : [];
  }

  const whyPeerNeeds = (): string | undefined => (deps.isShuttingDown() ? undefined : whyPeerDepends(deps));

  function whyNeeded(): string | undefined {
    const services = onlyOn(deps.self);
    return services.length > 0 ? `these services need this node: ${textOf(services)}` : whyPeerNeeds();
  }

  /** Whether the peers still count this node as a member, and this daemon may be about to join them. */
  function isRejoining(): boolean {
    const membership = deps.membership();
    if (membership.state !== 'joining') return false;
    if (nodeRecord(membership.agreement.ledger, deps.self).standing !== 'member') return false;
    const isNew =
      deps.clock.now() - membership.waiting.since < MISSED_KEEPALIVES * deps.config().heartbeat.keepalive;
    return isNew || membership.peers().some(({ state }) => isHeard(state));
  }

  async function leave(): Promise<string | undefined> {
    foreign = [];
    // Only a member's departure can be recorded. The `left` heartbeat is no substitute, because a daemon without a view
    // sends it even if a lockspace is still mounted. The peers would therefore fence a node that exits before it joins.
    const joinBy = deps.clock.now() + deps.config().heartbeat.deadtime;
    while (isRejoining() && deps.clock.now() < joinBy) await deps.nextChange();
    const needed = whyNeeded();
    if (needed !== undefined) return needed;
    leaving = true;
    deps.membership().announce('leaving');
    const stays = deps.membership().usableView === undefined ? await stopAll() : await leaveView();
    if (stays !== undefined && !(await tooLate())) return stays;
    // A node that announces itself as a member would be admitted again.
    if (!leaving) deps.membership().announce('leaving');
    leaving = true;
    await takeDisksDown();
    // If a watchdog protects the devices, peers treat this announcement alone as proof that they are down.
    const isProof = deps.quorum.watchdog?.guardsDisks() === true;
    if (!isProof || !deps.local.prerequisites.mayBeUp()) deps.membership().announce('left');
    await probeUncertain();
    await deps.quorum.left();
    await repeatAnnouncement();
    return undefined;
  }

  /** The watchdog is disarmed only if nothing may run here. A failed migration leaves that unknown on its target. */
  async function probeUncertain(): Promise<void> {
    const active = (): readonly string[] =>
      deps.config().services.flatMap(({ id }) => (deps.local.localState(id) === 'stopped' ? [] : id));
    if (deps.quorum.watchdog?.armed() !== true || active().length === 0) return;
    await Promise.all(active().map(deps.local.probe));
    if (active().length > 0)
      deps.log.warn({ services: active() }, 'services may still be active, so the watchdog stays armed');
  }

  function remainingPeers(): readonly PeerView[] {
    const peers = deps.membership().peers();
    return peers.filter(({ state, heartbeat }) => isHeard(state) && heartbeat?.state !== 'leaving');
  }

  /** Whether any node will continue to use DRBD without this one. */
  function hasDiskPeers(): boolean {
    const usesDrbd = deps.local.prerequisites.known('drbd').length > 0;
    return usesDrbd && !deps.isShuttingDown() && remainingPeers().length > 0;
  }

  async function takeDisksDown(): Promise<void> {
    const { prerequisites } = deps.local;
    isTakingDown = true;
    // A peer that is starting this node's former services promotes their devices fastest while they are connected.
    if (hasDiskPeers()) await pause(deps.clock, settling());
    await prerequisites.takeDown();
    const up = prerequisites.known('drbd').filter(({ mayBeUp }) => mayBeUp);
    const except = [...new Set(up.map(({ resource }) => resource.attributes['resource'] ?? resource.name))];
    if (except.length <= MAX_DISKS_UP) disksDown = { except };
    if (except.length === 0) return;
    deps.log.warn(
      { reason: 'a device is in use', resources: except },
      'DRBD is still up, so the peer depends on this host; run drbdadm down all before you cut its power',
    );
  }

  /** The peers need one heartbeat with `disksDown` to promote their copies, and a datagram may be lost. */
  async function repeatAnnouncement(): Promise<void> {
    if (disksDown === undefined || !hasDiskPeers()) return;
    for (let repeat = 0; repeat < ANNOUNCEMENT_REPEATS; repeat += 1) {
      await pause(deps.clock, ANNOUNCEMENT_INTERVAL_MS);
      deps.membership().announce('left');
    }
  }

  return {
    get leaving() {
      return leaving;
    },
    leave,
    get postponed() {
      return isPostponed();
    },
    get disksDown() {
      return disksDown;
    },
    forbidsPrerequisites: () => (isTakingDown ? 'this node has left the cluster' : undefined),
    async leaveWhenPossible(stays) {
      keepsRetrying = true;
      for (;;) {
        const why = await leave();
        if (why === undefined) return;
        stays(why);
        kept = why;
        // If the ledger lists no blocking service, a stop has failed and may succeed later.
        if (stuck().length + foreign.length === 0) await pause(deps.clock, deps.config().heartbeat.deadtime);
        while (stuck().length + stillForeign().length > 0 || whyNeeded() !== undefined)
          await deps.nextChange();
      }
    },
    waits() {
      note();
      const { ledger, activeView } = deps.membership().agreement;
      const later = wouldLeave();
      return [...since].flatMap(([node, from]) => {
        const isSelf = node === deps.self;
        // Without a view, the information about other nodes may be stale.
        if (!isSelf && activeView === undefined) return [];
        const name = isSelf ? 'this node' : deps.nodeName(node);
        const leaver = { node, name, since: from, postponed: later.has(node), why: isSelf ? kept : '' };
        return leaverWaits(leaver, ledger, deps.config());
      });
    },
    leavers,
    wouldLeave,
    recordLeavers,
    abortMigrations,
  };
}

async function firstFailure(stops: readonly Promise<string | undefined>[]): Promise<string | undefined> {
  return (await Promise.all(stops)).find((failure) => failure !== undefined);
}

function textOf(stuck: readonly Stuck[]): string {
  return stuck.map(({ id, why, ends }) => `${id} (${why}; ${ends.text})`).join(', ');
}
