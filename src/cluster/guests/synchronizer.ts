/**
 * Keeps the state of all guests synchronized with the cluster. A guest gets a round when libvirt or the ledger has
 * changed it. Only a guest that last ran here or has a warning also gets periodic rounds.
 */
import { sameItems } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { createQueue, type Queue } from '#src/base/queue.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { guestKey, guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { hasDefinitionFile, type KeptGuest } from '#src/config/guests.ts';
import type { DiskImage } from '#src/libvirt/disk-images.ts';
import { nextRound } from '#src/libvirt/model.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { Purpose, SyncContext, SyncDeps } from './sync-context.ts';
import { type SyncResult, syncGuest } from './sync-guest.ts';
import { runsElsewhere } from './sync-rules.ts';

export interface SynchronizerDeps extends SyncDeps {
  readonly guests: () => ReadonlyMap<string, KeptGuest>;
  /** Whether this node is in an active view. Without one, its ledger may be outdated. */
  readonly isMember: () => boolean;
  readonly isTakingOver: () => boolean;
  readonly hasWarning: (guest: string) => boolean;
  /** Called after each background round. It is called without `round` when the guest is no longer managed. */
  readonly polled: (
    guest: string,
    round?: { readonly context: SyncContext; readonly result: SyncResult },
  ) => void;
}

export interface Synchronizer {
  /** Runs a round now. `booted`: see syncGuest. Never rejects. */
  sync(guest: string, purpose: Purpose, booted?: readonly DiskImage[]): Promise<SyncResult>;
  /** Runs `work` between two rounds. Resolves with undefined for a guest that is not managed. */
  exclusive<T>(
    guest: string,
    work: (context: SyncContext) => Promise<T>,
    purpose?: Purpose,
  ): Promise<T | undefined>;
  /** Call this when the ledger, the view or the configuration has changed. */
  follow(): void;
  start(): void;
  stop(): void;
}

/** The changes of a guest are gathered for this long, unless it is started here. */
const GATHER: Millis = 1_000;
/** The interval for a running guest with firmware state, and after a round that failed. */
const REFRESH_SOON: Millis = 5_000;

interface Tracked {
  readonly enqueue: Queue;
  isMigrating?: boolean;
  isPolling?: boolean;
  /** When the guest changed, or its next periodic round is due. */
  due: Millis;
  /** The ledger's facts about the guest at the last poll. */
  facts?: readonly unknown[];
  /** See SyncContext. */
  basis?: SyncContext['basis'];
  /** The last poll found nothing that could change without libvirt or the ledger. */
  isQuiet?: boolean;
  /** The number of definitions since the last poll that needed none. */
  defined: number;
}

export function createSynchronizer(deps: SynchronizerDeps): Synchronizer {
  const { clock } = deps.ports;
  const { model } = deps;
  const tracked = new Map<string, Tracked>();
  const task = createTask(onGrid(clock, GATHER), pollDue);
  const wakeAt = (time: Millis): void => task.wake(time - clock.now());
  const inTurn = createQueue();
  let wasUpgraded: boolean | undefined;
  model.listen(changed);

  const entryOf = (guest: string) => serviceEntry(deps.ledger(), deps.guests().get(guest)?.service ?? '');
  const isHere = (guest: string, state: string): boolean =>
    entryOf(guest)?.state === state && entryOf(guest)?.owner === deps.self;
  const track = (guest: string): Tracked =>
    tracked.getOrInsertComputed(guest, () => ({ enqueue: createQueue(), due: clock.now(), defined: 0 }));

  function exclusive<T>(
    guest: string,
    work: (context: SyncContext) => Promise<T>,
    purpose: Purpose = 'flush',
  ): Promise<T | undefined> {
    const state = track(guest);
    return state.enqueue(async () => {
      const kept = deps.guests().get(guest);
      if (kept === undefined) return undefined;
      const libvirt = await libvirtOf(deps.ports, kept.resource.attributes);
      // The next round must not mistake the previous definition for an edit, even if the event is late.
      const virsh: Virsh = async (args, input) => {
        const answer = await libvirt(args, input);
        if (args[0] !== 'define') return answer;
        state.defined += 1;
        model.forget(guest);
        return answer;
      };
      const entry = entryOf(guest);
      const isElsewhere = runsElsewhere(entry, deps.self);
      const ranElsewhere = isElsewhere || ![0, deps.self].includes(entry?.lastOwner ?? 0);
      const maySupply = purpose === 'start' || (purpose === 'flush' && !ranElsewhere);
      const basis = purpose === 'poll' ? state.basis : undefined;
      state.basis = undefined;
      return work({
        ...deps,
        guest,
        service: kept.service,
        purpose,
        virsh,
        hasFile: hasDefinitionFile(kept),
        maySupply,
        basis,
        runsOn: isElsewhere ? entry?.owner : undefined,
      });
    });
  }

  async function round(context: SyncContext, booted?: readonly DiskImage[]): Promise<SyncResult> {
    const result = await syncGuest(context, booted);
    track(context.guest).basis = result.basis;
    return result;
  }

  function factsOf(guest: string): readonly unknown[] {
    const { state, owner } = entryOf(guest) ?? {};
    const records = (['definition', 'passwords', 'snapshots', 'usage', 'accepted'] as const).map(
      (kind) => deps.ledger().get(guestKey(guest, kind))?.value,
    );
    return [deps.guests().get(guest), state, owner, wasUpgraded, ...records];
  }

  async function poll(guest: string, state: Tracked): Promise<void> {
    const { defined } = state;
    let next = nextRound(clock.now());
    state.isPolling = true;
    await exclusive(
      guest,
      async (context) => {
        const isRepeated = sameItems(factsOf(guest), state.facts);
        Object.assign(state, { facts: factsOf(guest), due: Infinity });
        const result = await round(context);
        const { local, silent, problems, isPending } = result;
        const hasFirmware = local?.live !== undefined && firmwarePaths(local.live).length > 0;
        const isUrgent = hasFirmware || silent !== undefined || problems.length > 0 || isPending === true;
        // A disk may grow, and a definition file may change.
        const isUsed = local?.live !== undefined || usageRecord(deps.ledger(), guest)?.by === deps.nodeName;
        state.isQuiet = isRepeated && !isUrgent && !isUsed && guestRecord(deps.ledger(), guest) !== undefined;
        if (isUrgent) next = clock.now() + REFRESH_SOON;
        deps.polled(guest, { context, result });
      },
      'poll',
    );
    state.isPolling = false;
    // Each definition causes another poll, so one that has no effect must not be repeated immediately.
    if (state.defined === defined) state.defined = 0;
    else if (defined > 0) state.due = clock.now() + REFRESH_SOON;
    if (state.due <= clock.now()) changed(guest);
    state.due = Math.min(state.due, next);
    wakeAt(sameItems(factsOf(guest), state.facts) ? state.due : 0);
  }

  function pollNow(guest: string): void {
    const state = track(guest);
    state.due = Math.min(state.due, clock.now());
    if (!state.isPolling && deps.isMember()) void poll(guest, state);
  }

  function changed(name?: string): void {
    for (const guest of name === undefined ? deps.guests().keys() : [name]) {
      if (!deps.guests().has(guest)) continue;
      const state = track(guest);
      Object.assign(state, { due: Math.min(state.due, clock.now()), isQuiet: false });
      // Until a change of its disks is recorded, a crash would leave the guest with outdated images.
      if (name !== undefined && isHere(guest, 'started')) pollNow(guest);
      else task.wake();
    }
  }

  function pollDue(): undefined {
    if (!deps.isMember()) return;
    const [guests, now, isTakingOver] = [deps.guests(), clock.now(), deps.isTakingOver()];
    for (const guest of [...tracked.keys()].filter((one) => !guests.has(one))) {
      tracked.delete(guest);
      deps.polled(guest);
      void deps.baselines.forget(guest);
    }
    const isUpgraded = deps.isUpgraded();
    if (isUpgraded !== wasUpgraded) for (const state of tracked.values()) state.basis = undefined;
    wasUpgraded = isUpgraded;
    for (const guest of guests.keys()) {
      const state = track(guest);
      if (state.isPolling) continue;
      if (!sameItems(factsOf(guest), state.facts)) state.due = Math.min(state.due, now);
      else if (state.isQuiet && model.isCurrent(guest) && !deps.hasWarning(guest)) continue;
      // A start is followed by a round of its own, and must not compete with the polls of the other guests.
      const due = state.due + (isTakingOver && isHere(guest, 'starting') ? REFRESH_SOON : 0);
      if (due <= now) void poll(guest, state);
      else wakeAt(due);
    }
    void inTurn(deps.store.reconcile).then(wakeAt);
  }

  return {
    sync: async (guest, purpose, booted) =>
      (await exclusive(guest, (context) => round(context, booted), purpose)) ?? { problems: [] },
    exclusive,
    follow() {
      task.wake();
      // The snapshot metadata is missing after a migration, so it is restored without waiting for the next poll.
      for (const guest of deps.guests().keys()) {
        const state = track(guest);
        const { isMigrating: wasMigrating } = state;
        state.isMigrating = entryOf(guest)?.state === 'migrating';
        if (!wasMigrating || state.isMigrating) continue;
        model.forget(guest);
        pollNow(guest);
      }
    },
    start: task.start,
    stop: task.stop,
  };
}
