/** Leaving the cluster: the services move away, all members record the departure, and only then the node goes. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { isRecalled } from '#src/cluster/ledger/reboot-records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { indispensable, leaverWaits, type Stuck, stuckOn } from '#src/cluster/services/leavers.ts';
import type { Condition } from '#src/conditions/types.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { stopWaves } from '#src/resources/rules/dependents.ts';
import type { NodeLockspaces } from './node-lockspaces.ts';

export interface DepartureDeps
  extends Pick<NodeContext, 'nodeName' | 'clock' | 'log' | 'config' | 'membership' | 'nextChange'> {
  readonly self: NodeId;
  readonly coordinator: () => Coordinator | undefined;
  readonly local: LocalServices;
  /** A node that goes on with a lockspace that the others take for left would write beside them. */
  readonly lockspaces: () => Pick<NodeLockspaces, 'here' | 'has'>;
  /** Why this node is not to leave after all, as long as it has not. */
  readonly recalled?: () => string | undefined;
  readonly quorum: Pick<QuorumController, 'letGo' | 'watchdog'>;
}

export interface Departure {
  readonly leaving: boolean;
  /** Leaves the cluster. Resolves with the reason when something could not be stopped (S7): then the node stays. */
  leave(): Promise<string | undefined>;
  /** Leaves as soon as nothing keeps this node: systemd asks only once. `stays` hears each time why it can't yet. */
  leaveAtLast(stays: (why: string) => void): Promise<void>;
  /** Whether this node stays for now, and leaves as soon as it can. */
  readonly postponed: boolean;
  waits(): readonly Condition[];
  leavers(): ReadonlySet<NodeId>;
  /** Members that stay for now, and leave as soon as they can. */
  wouldLeave(): ReadonlySet<NodeId>;
  /** Records, as coordinator, that leavers which own nothing any more have left. Call it when the ledger changed. */
  recordLeavers(): void;
}

/** Time in which an unmount is told to all others. */
const UNMOUNT_MS: Millis = 15_000;
/** Without an active view for this many deadtimes, nobody is there to hand over to. */
const VIEWLESS_DEADTIMES = 3;

export function createDeparture(deps: DepartureDeps): Departure {
  let leaving = false;
  /** Whether this node tries again until it can leave. */
  let insists = false;
  /** Why this node could not leave the last time. */
  let kept = '';
  /** Lockspaces that kept it then, though no service here had them. */
  let foreign: readonly string[] = [];
  /** Since when nodes are known to be leaving, or to want to; wall-clock ms. */
  const since = new Map<NodeId, Millis>();

  function stuck(): readonly Stuck[] {
    return stuckOn(deps.self, deps.membership().agreement.ledger, deps.config());
  }

  /** Stops what runs here, as there is nobody to hand over to and nobody to tell. */
  async function stopAll(): Promise<string | undefined> {
    for (const { id } of stopWaves(deps.config().services).flat()) {
      if (deps.local.localState(id) === 'stopped') continue;
      const result = await deps.local.stop(id);
      if (!result.ok) return `${id} could not be stopped: ${result.reason}`;
    }
    return undefined;
  }

  /** Whether this node is recorded as left; on the coordinator, only when all members have stored that. */
  function hasLeft(): boolean {
    return nodeRecord(ledgerInForce(deps.membership().agreement), deps.self).standing === 'left';
  }

  async function leaveView(): Promise<string | undefined> {
    const patience = deps.config().heartbeat.deadtime * VIEWLESS_DEADTIMES;
    let lastView = deps.clock.now();
    let left: Millis | undefined;
    let stuckSince: Millis | undefined;
    let mountedSince: Millis | undefined;
    for (;;) {
      const { agreement } = deps.membership();
      if (agreement.activeView !== undefined) lastView = deps.clock.now();
      if (hasLeft()) {
        left ??= deps.clock.now();
        // The record is in force once the coordinator goes on without this node, which its heartbeats tell.
        const alone = deps.coordinator() !== undefined || agreement.activeView === undefined;
        if (alone || deps.clock.now() - left > deps.config().heartbeat.deadtime) return undefined;
      }
      const recalled = deps.recalled?.();
      if (recalled !== undefined && !hasLeft()) return recalled;
      if (deps.clock.now() - lastView > patience) {
        deps.log.warn({}, 'no view to leave: stopping what runs here; the others will fence this node');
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
        return `still mounted here, though no service uses it: ${foreign.join(', ')}; findmnt -t gfs2 shows what to unmount`;
      await deps.nextChange();
    }
  }

  /** Lockspaces that something has kept when everything of Picket's had stopped here; empty while that is not so. */
  function stillMounted(): readonly string[] {
    const { ledger } = deps.membership().agreement;
    return servicesOn(deps.self, deps.config(), ledger).length > 0 ? [] : deps.lockspaces().here();
  }

  function stillForeign(): readonly string[] {
    const here = deps.lockspaces().here();
    return foreign.filter((name) => here.includes(name));
  }

  /** Time after which this node knows what the coordinator decided, and the coordinator what this node says. */
  function settling(): Millis {
    return 2 * deps.config().heartbeat.keepalive;
  }

  /** Takes the leave announcement back. True when the coordinator has recorded it already: then it stands. */
  async function tooLate(): Promise<boolean> {
    leaving = false;
    deps.membership().announce('member');
    // Services that have stopped meanwhile may run here again.
    deps.coordinator()?.services.evaluate();
    const end = deps.clock.now() + settling();
    while (deps.clock.now() < end && !hasLeft()) await deps.nextChange();
    return hasLeft();
  }

  function leavers(): ReadonlySet<NodeId> {
    const peers = deps.membership().peers();
    const { ledger, activeView } = deps.membership().agreement;
    const others = peers
      .filter(({ heartbeat, state }) => heartbeat?.state === 'leaving' && state !== 'dead')
      .map(({ id }) => id)
      .filter((id) => !isRecalled(ledger, id, activeView?.epoch));
    return new Set(leaving && deps.recalled?.() === undefined ? [...others, deps.self] : others);
  }

  function isPostponed(): boolean {
    return insists && !leaving;
  }

  function wouldLeave(): ReadonlySet<NodeId> {
    const others = deps
      .membership()
      .peers()
      .filter(({ heartbeat, state }) => heartbeat?.toLeave === true && state !== 'dead')
      .map(({ id }) => id);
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
    for (const node of leavers()) {
      if (coordinator.services.mayRunOn(node) || deps.lockspaces().has(node)) continue;
      if (nodeRecord(ledger, node).standing !== 'member') continue;
      void coordinator.recordLeft(node).then(() => deps.membership().consider());
    }
  }

  /** Services that no other member could run, as the data here is the only current copy. */
  function onlyHere(): readonly Stuck[] {
    const { activeView, ledger } = deps.membership().agreement;
    return (activeView?.members.length ?? 1) > 1 ? indispensable(deps.self, ledger, deps.config()) : [];
  }

  async function leave(): Promise<string | undefined> {
    foreign = [];
    const kept = onlyHere();
    if (kept.length > 0) return `these services can run only here: ${textOf(kept)}`;
    leaving = true;
    deps.membership().announce('leaving');
    const stays = deps.membership().agreement.view === undefined ? await stopAll() : await leaveView();
    if (stays !== undefined && !(await tooLate())) return stays;
    leaving = true;
    // The peer's DRBD takes this word for a proof that the devices here are down.
    if (await deps.quorum.letGo()) deps.membership().announce('left');
    await deps.quorum.watchdog?.left();
    return undefined;
  }

  return {
    get leaving() {
      return leaving;
    },
    leave,
    get postponed() {
      return isPostponed();
    },
    async leaveAtLast(stays) {
      insists = true;
      for (;;) {
        const why = await leave();
        if (why === undefined) return;
        stays(why);
        kept = why;
        // Where the ledger names no service, a stop has failed that may succeed later.
        if (stuck().length + foreign.length === 0) await pause(deps.clock, deps.config().heartbeat.deadtime);
        while (stuck().length + onlyHere().length + stillForeign().length > 0) await deps.nextChange();
      }
    },
    waits() {
      note();
      const { ledger, activeView } = deps.membership().agreement;
      const later = wouldLeave();
      return [...since].flatMap(([node, from]) => {
        const isSelf = node === deps.self;
        // Without a view, what is known of other nodes may be long over.
        if (!isSelf && activeView === undefined) return [];
        const name = isSelf ? 'this node' : deps.nodeName(node);
        const leaver = { node, name, since: from, postponed: later.has(node), why: isSelf ? kept : '' };
        return leaverWaits(leaver, ledger, deps.config());
      });
    },
    leavers,
    wouldLeave,
    recordLeavers,
  };
}

function textOf(stuck: readonly Stuck[]): string {
  return stuck.map(({ id, why, ends }) => `${id} (${why}; ${ends.text})`).join(', ');
}
