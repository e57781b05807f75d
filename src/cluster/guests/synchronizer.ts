/**
 * Keeps the state of all guests synchronized with the cluster. A guest gets a round when libvirt or the ledger has
 * changed it, and periodically.
 */
import { afterPeriod, type Cancel, type Millis } from '#src/base/ports.ts';
import { createQueue, type Queue } from '#src/base/queue.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import type { DiskImage } from '#src/libvirt/disk-images.ts';
import type { Ledger } from '#src/membership/types.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { Purpose, SyncContext, SyncDeps } from './sync-context.ts';
import { type SyncResult, syncGuest } from './sync-guest.ts';
import { runsElsewhere } from './sync-rules.ts';

export interface SynchronizerDeps extends SyncDeps {
  readonly guests: () => ReadonlyMap<string, KeptGuest>;
  /** Whether this node is in an active view. Without one, its ledger may be outdated. */
  readonly isMember: () => boolean;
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
  /** Call this when the ledger has changed. */
  follow(): void;
  start(): void;
  stop(): void;
}

const POLL: Millis = 1_000;
/** The longest time between two rounds, for changes outside the definitions, such as the size of a disk. */
const REFRESH: Millis = 30_000;
/** The shorter interval that applies to a running guest with firmware state, and after a round that failed. */
const REFRESH_SOON: Millis = 5_000;

/** The sources of all fingerprints. While they stay the same, only the guests that are due need a poll. */
interface Inputs {
  readonly ledger: Ledger;
  readonly guests: ReadonlyMap<string, KeptGuest>;
  readonly generation: number;
}

interface Tracked {
  readonly enqueue: Queue;
  isMigrating: boolean;
  isPolling: boolean;
  /** libvirt has changed the running guest during the current poll. */
  hasChanged?: boolean;
  fingerprint: string;
  /** The value of `inputs` at the last poll. */
  inputs?: Inputs | undefined;
  due: Millis;
}

export function createSynchronizer(deps: SynchronizerDeps): Synchronizer {
  const { clock } = deps.ports;
  const { model } = deps;
  const tracked = new Map<string, Tracked>();
  let timer: Cancel = () => {};
  let isReconciling = false;
  let isChecking = false;
  let inputs: Inputs | undefined;
  model.listen(pollRunning);

  function track(guest: string): Tracked {
    const state = tracked.get(guest) ?? {
      enqueue: createQueue(),
      isMigrating: false,
      isPolling: false,
      fingerprint: '',
      due: 0,
    };
    tracked.set(guest, state);
    return state;
  }

  function exclusive<T>(
    guest: string,
    work: (context: SyncContext) => Promise<T>,
    purpose: Purpose = 'flush',
  ): Promise<T | undefined> {
    const state = track(guest);
    return state.enqueue(async () => {
      const kept = deps.guests().get(guest);
      if (kept === undefined) return undefined;
      const {
        service,
        resource: { attributes },
      } = kept;
      const virsh = model.changing(await libvirtOf(deps.ports, attributes), guest);
      const entry = serviceEntry(deps.ledger(), service);
      const isElsewhere = runsElsewhere(entry, deps.self);
      const hasFile = (attributes['xmlfile'] ?? '') !== '' || (attributes['path'] ?? '') !== '';
      const ranElsewhere = isElsewhere || ![0, deps.self].includes(entry?.lastOwner ?? 0);
      const maySupply = purpose === 'start' || (purpose === 'flush' && !ranElsewhere);
      return work({
        ...deps,
        guest,
        service,
        purpose,
        virsh,
        hasFile,
        maySupply,
        runsOn: isElsewhere ? entry?.owner : undefined,
      });
    });
  }

  /** Returns a text that changes whenever libvirt's files or the ledger's records for the guest change. */
  async function fingerprint(guest: string, { service }: KeptGuest): Promise<string> {
    const ledger = deps.ledger();
    const entry = serviceEntry(ledger, service);
    const records = (['definition', 'passwords', 'usage', 'accepted'] as const).map(
      (kind) => ledger.get(guestKey(guest, kind))?.value,
    );
    return JSON.stringify([entry?.state, entry?.owner, records, await model.digest(guest)]);
  }

  async function poll(guest: string, kept: KeptGuest, state: Tracked): Promise<void> {
    const current = await fingerprint(guest, kept);
    if (current === state.fingerprint && clock.now() < state.due) return;
    await exclusive(
      guest,
      async (context) => {
        // The ledger can show the end of a migration before libvirt's files are checked.
        if (current !== state.fingerprint) model.forget(guest);
        const result = await syncGuest(context);
        const { local, silent, problems, isPending } = result;
        const hasFirmware = local?.live !== undefined && firmwarePaths(local.live).length > 0;
        const isUrgent = hasFirmware || silent !== undefined || problems.length > 0 || isPending === true;
        state.fingerprint = current;
        state.due = clock.now() + (isUrgent ? REFRESH_SOON : REFRESH);
        deps.polled(guest, { context, result });
      },
      'poll',
    );
  }

  function pollOnce(guest: string, kept: KeptGuest): void {
    const state = track(guest);
    if (state.isPolling) return;
    state.isPolling = true;
    state.inputs = inputs;
    void poll(guest, kept, state).finally(() => {
      state.isPolling = false;
      if (state.hasChanged === true) pollRunning(guest);
    });
  }

  /** Until a change of its disks is recorded, a crash would leave the guest with outdated images. */
  function pollRunning(guest: string): void {
    const kept = deps.guests().get(guest);
    if (kept === undefined) return;
    const { state: serviceState, owner } = serviceEntry(deps.ledger(), kept.service) ?? {};
    const state = track(guest);
    const isDue = deps.isMember() && serviceState === 'started' && owner === deps.self;
    state.hasChanged = isDue && state.isPolling;
    if (isDue) pollOnce(guest, kept);
  }

  async function pollChanged(): Promise<void> {
    isChecking = true;
    const generation = await model.check();
    isChecking = false;
    const [ledger, guests] = [deps.ledger(), deps.guests()];
    if (inputs?.ledger !== ledger || inputs.guests !== guests || inputs.generation !== generation)
      inputs = { ledger, guests, generation };
    const now = clock.now();
    for (const [guest, kept] of guests) {
      const state = track(guest);
      if (state.inputs !== inputs || now >= state.due) pollOnce(guest, kept);
    }
  }

  function tick(): void {
    timer = afterPeriod(clock, POLL, tick);
    if (!deps.isMember()) return;
    const guests = deps.guests();
    for (const guest of [...tracked.keys()].filter((one) => !guests.has(one))) {
      tracked.delete(guest);
      model.forget(guest);
      deps.polled(guest);
      void deps.baselines.forget(guest);
    }
    if (guests.size > 0 && !isChecking) void pollChanged();
    if (isReconciling) return;
    isReconciling = true;
    void deps.store.reconcile().finally(() => {
      isReconciling = false;
    });
  }

  return {
    sync: async (guest, purpose, booted) =>
      (await exclusive(guest, (context) => syncGuest(context, booted), purpose)) ?? { problems: [] },
    exclusive,
    follow() {
      // The snapshot metadata is missing after a migration, so it is restored without waiting for the next poll.
      for (const [guest, kept] of deps.guests()) {
        const state = track(guest);
        const isMigrating = serviceEntry(deps.ledger(), kept.service)?.state === 'migrating';
        if (state.isMigrating && !isMigrating) {
          state.due = 0;
          pollOnce(guest, kept);
        }
        state.isMigrating = isMigrating;
      }
    },
    start: tick,
    stop() {
      timer();
      model.stop();
    },
  };
}
