/**
 * The steps that run before and after the operations of the `vm` agent. They announce this daemon's starts to libvirt's
 * hook, update a guest before it starts, and record the guest's state before it stops or moves.
 */
import { type Millis, pause, waitAtMost } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { isTakingOver } from '#src/cluster/ledger/takeover.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DiskImage, diskImages } from '#src/libvirt/disk-images.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { defineHere, definitionFile, libvirtOf, runsHere } from '#src/preflight/guests/local-definition.ts';
import { onlyResource } from '#src/resources/migratable.ts';
import type { DeviceCheck } from './device-check.ts';
import type { GuestLifecycle } from './guarded-agents.ts';
import type { GuestNotes } from './hook-notes.ts';
import type { Peers } from './peers.ts';
import { correctedFile, whyChainIncomplete, whyDisksOutdated } from './start-check.ts';
import { runsThere } from './start-guard.ts';
import type { SyncDeps } from './sync-context.ts';
import type { SyncResult } from './sync-guest.ts';
import { detachSnapshots } from './sync-state.ts';
import type { Synchronizer } from './synchronizer.ts';

export interface GuestLifecycleDeps extends Pick<NodeContext, 'self' | 'ledger'> {
  readonly config: () => Pick<ClusterConfig, 'services'>;
  readonly notes: GuestNotes;
  readonly devices: Pick<DeviceCheck, 'refusal'>;
  /** The cluster's definition of a guest, if there is one. Never rejects. */
  readonly storedDefinition: (guest: string) => Promise<string | undefined>;
  readonly deletedImages?: (guest: string) => Promise<readonly string[]>;
  /** The last measured size of a guest, if there is one. */
  readonly memoryMiB: (guest: string) => number | undefined;
  readonly synchronizer: Pick<Synchronizer, 'sync' | 'exclusive'>;
  readonly peers: Pick<Peers, 'collect'>;
  /** Returns the name of another member whose libvirt runs the guest, if any responds that it does. Never rejects. */
  readonly runsOn: (guest: string) => Promise<string | undefined>;
  readonly ports: SyncDeps['ports'];
}

export interface NodeGuestLifecycle extends GuestLifecycle {
  /** Call this when the ledger or the configuration has changed. */
  follow(): void;
}

/** How long a start waits for a libvirt that may be restarting. */
const LIBVIRT_WAIT: Millis = 10_000;
const LIBVIRT_RETRY: Millis = 500;
/** How long a stop waits for the guest's state to be recorded. A stop must succeed even without the other nodes. */
const FLUSH_WAIT: Millis = 5_000;
const STORAGE_WAIT: Millis = 120_000;
/** How long the rest of a takeover precedes the record of a started guest. Firmware state is recorded at this interval too. */
const RECORD_WAIT: Millis = 5_000;

interface StartPlan {
  readonly operation: Operation;
  /** The images that the definition names; undefined when the guest already runs. */
  readonly booted?: readonly DiskImage[];
}

export function createGuestLifecycle(deps: GuestLifecycleDeps): NodeGuestLifecycle {
  const { notes, synchronizer, peers, ports } = deps;
  const { clock } = ports;
  /** The guests that the hook admits for an incoming live migration. */
  const incoming = new Set<string>();
  /** The deadlines of the stops in progress, by guest. A failed stop keeps an expired entry. */
  const stopDeadlines = new Map<string, Millis>();

  let takeover: PromiseWithResolvers<void> | undefined;

  /**
   * A record costs as much as the next start. After a crash, the previous record causes the same search for newer images,
   * so the guest's rounds can wait for the remaining starts.
   */
  function record(guest: string, booted: StartPlan['booted']): void {
    const hasCrashed = (usageRecord(deps.ledger(), guest) ?? { isStopped: true }).isStopped !== true;
    if (hasCrashed && isTakingOver(deps.ledger(), deps.config(), deps.self)) {
      takeover ??= Promise.withResolvers();
      const { promise } = takeover;
      void synchronizer.exclusive(guest, () => waitAtMost(clock, RECORD_WAIT, promise));
    }
    void synchronizer.sync(guest, 'flush', booted);
  }

  async function whyOnlyCopy(guest: string): Promise<string | undefined> {
    const [deleted] = (await deps.deletedImages?.(guest)) ?? [];
    return deleted && `${deleted} was deleted or replaced; see picket status`;
  }

  async function update({ resource: { name }, service, cancel }: Operation): Promise<SyncResult> {
    const lastOwner = serviceEntry(deps.ledger(), service)?.lastOwner ?? 0;
    // A guest that has never run in the cluster starts with this node's definition, if there is one.
    if (lastOwner === 0) await synchronizer.sync(name, 'flush');
    const outdated = await peers.collect(name);
    if (outdated !== undefined) return { outdated, problems: [] };
    const end = clock.now() + LIBVIRT_WAIT;
    for (;;) {
      const result = await synchronizer.sync(name, 'start');
      if (result.silent === undefined || clock.now() >= end || cancel.aborted) return result;
      await pause(clock, LIBVIRT_RETRY, cancel);
    }
  }

  /** Returns how to start the guest, or why it must not start. */
  async function planStart(operation: Operation): Promise<StartPlan | string> {
    const { resource } = operation;
    const { name: guest } = resource;
    const { local, silent, outdated } = await update(operation);
    const virsh = await libvirtOf(ports, resource.attributes);
    if (local?.live !== undefined && (await runsHere(virsh, guest))) return { operation };
    const refusal = silent ?? outdated;
    if (refusal !== undefined) return refusal;
    const file = (await definitionFile(ports, resource))?.xml;
    const ledger = deps.ledger();
    const corrected =
      file !== undefined && local !== undefined
        ? correctedFile(file, local.definition, usageRecord(ledger, guest))
        : undefined;
    const named = file ?? local?.definition ?? '';
    const timeout = Math.min(STORAGE_WAIT, operation.timeout);
    const definition = corrected ?? named;
    const check = { guest, disks: diskImages(definition), ledger, commands: ports.commands, timeout };
    const why =
      (await deps.devices.refusal(guest, definition)) ??
      (await whyDisksOutdated(check)) ??
      (await whyChainIncomplete(definition, check));
    if (why !== undefined) return why;
    const booted = diskImages(named);
    if (corrected === undefined) return { operation, booted };
    const error = await defineHere(virsh, guest, corrected);
    if (error !== undefined) return `cannot define it with its current disk images: ${error}`;
    // The agent would otherwise define the guest again from the uncorrected file.
    const attributes = { ...resource.attributes, xmlfile: '', path: '' };
    return { operation: { ...operation, resource: { ...resource, attributes } }, booted };
  }

  function isAlone({ service }: Operation): boolean {
    const found = deps.config().services.find(({ id }) => id === service);
    return found !== undefined && onlyResource(found) !== undefined;
  }

  function withTimeLeft(operation: Operation, began: Millis): Operation {
    return { ...operation, timeout: Math.max(1, operation.timeout - (clock.now() - began)) };
  }

  return {
    async start(operation, run) {
      const { name } = operation.resource;
      const began = clock.now();
      stopDeadlines.delete(name);
      await notes.admit(name, 'start');
      try {
        // If the guest is the only resource of its service, the coordinator has probed for it
        // (services/order-runner.ts).
        const there = isAlone(operation) ? undefined : await deps.runsOn(name);
        const plan = there === undefined ? await planStart(operation) : `it ${runsThere(there)}`;
        if (typeof plan === 'string') return refused(plan);
        const result = await run(withTimeLeft(plan.operation, began));
        if (result.ok) record(name, plan.booted);
        return result;
      } finally {
        await notes.done(name, 'start');
      }
    },
    async stop(operation, run) {
      const { name } = operation.resource;
      // The disks in use must be recorded now, because libvirt no longer reports them once the guest is off.
      void synchronizer.sync(name, 'flush');
      // A failback, a fallback and a configuration change have no command that could be refused.
      const loss = operation.isGraceful?.() === true ? await whyOnlyCopy(name) : undefined;
      if (loss !== undefined) return { ok: false, reason: loss, timedOut: false, leftRunning: true };
      if (!stopDeadlines.has(name)) stopDeadlines.set(name, clock.now() + operation.timeout);
      const result = await run(operation).finally(() => stopDeadlines.set(name, -Infinity));
      if (result.ok || result.leftRunning) stopDeadlines.delete(name);
      if (!result.ok) return result;
      await waitAtMost(clock, FLUSH_WAIT, synchronizer.sync(name, 'flush'));
      return result;
    },
    async migrate(operation, run) {
      const { name } = operation.resource;
      const began = clock.now();
      // The migration overwrites the definition on the target, so an edit made there is fetched first.
      await peers.collect(name);
      await synchronizer.sync(name, 'flush');
      // The target would open the file that has the path now.
      const loss = await whyOnlyCopy(name);
      if (loss !== undefined) return refused(loss);
      const error = await synchronizer.exclusive(name, detachSnapshots).catch(String);
      return error === undefined
        ? run(withTimeLeft(operation, began))
        : refused(`cannot migrate a guest with snapshots: ${error}`);
    },
    async prepare(operation, run) {
      const { resource } = operation;
      const definition = (await deps.storedDefinition(resource.name)) ?? '';
      const why = await deps.devices.refusal(resource.name, definition, true);
      if (why !== undefined) return refused(why);
      if (!incoming.has(resource.name)) {
        incoming.add(resource.name);
        await notes.admit(resource.name, 'coming');
      }
      // Before the guest's first migration to this host, the local libvirt does not know how much memory it needs.
      const stored = parseDomain(definition);
      if (stored === undefined) return run(operation);
      const memory = stored.hugePages ? '' : String(Math.ceil(stored.memoryKiB / 1024));
      return run(withMemory(operation, memory));
    },
    withSize(operation) {
      const size = deps.memoryMiB(operation.resource.name);
      return size === undefined ? operation : withMemory(operation, String(size));
    },
    isStopping: () => [...stopDeadlines.values()].some((deadline) => clock.now() < deadline),
    follow() {
      void notes.managed(deps.config());
      if (takeover !== undefined && !isTakingOver(deps.ledger(), deps.config(), deps.self)) {
        takeover.resolve();
        takeover = undefined;
      }
      const guests = guestsOf(deps.config());
      for (const name of incoming) {
        const entry = serviceEntry(deps.ledger(), guests.get(name)?.service ?? '');
        if (entry?.state === 'migrating' && entry.migration?.to === deps.self) continue;
        incoming.delete(name);
        void notes.done(name, 'coming');
      }
    },
  };
}

function withMemory({ resource, ...operation }: Operation, memory: string): Operation {
  return { ...operation, resource: { ...resource, attributes: { ...resource.attributes, memory } } };
}

function refused(reason: string): OperationResult {
  return { ok: false, reason, timedOut: false };
}
