/** The `vm` type: a libvirt guest, controlled with virsh. */
import { withAttributes } from '#src/agents/attributes.ts';
import { agentEnvironment } from '#src/agents/environment.ts';
import { catchHostError, failed } from '#src/agents/outcome-messages.ts';
import type { Cancel } from '#src/base/ports.ts';
import type { Agent, GuestAction, Operation, OperationResult } from '#src/config/agent.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { createEventListener, type EventListener, type Listener } from '#src/libvirt/event-listener.ts';
import { mountOf } from '#src/libvirt/image-locks.ts';
import { isAbsent, isOff } from '#src/libvirt/refusal.ts';
import { announceGuest } from './announce.ts';
import { reviewGuest, VM_ATTRIBUTES } from './attributes.ts';
import { createBandwidthShares } from './bandwidth.ts';
import { kindOf, stateText } from './domain-state.ts';
import { isInPostCopy } from './end-migration.ts';
import { createFullDisks, hasIoError } from './full-disk.ts';
import { connectionOf, isRunning, type Observation, observedKind, openGuest } from './guest.ts';
import { dismissGuard, removeHandoverNote } from './handover-note.ts';
import { createLiveness } from './liveness.ts';
import { migrateGuest, migrationTimeout } from './migrate.ts';
import { monitorGuest } from './monitor.ts';
import { createResidents } from './moved-externally.ts';
import { createPowerOffJudge } from './power-off.ts';
import { prepareGuest } from './prepare.ts';
import { startGuest } from './start.ts';
import { stopGuest } from './stop.ts';
import { TIMING, timingOf } from './timing.ts';

type WatchGuest = (operation: Operation, changed: Listener) => Cancel;

/** The agent's only state is its libvirt event listeners, and the history of the guests on this host. */
export function createVmAgent(): Agent {
  const residents = createResidents();
  const fullDisks = createFullDisks();
  const liveness = createLiveness();
  const withPowerOff = createPowerOffJudge();
  const listeners = new Map<string, EventListener>();
  const shareBandwidth = createBandwidthShares();
  return {
    type: 'vm',
    attributes: VM_ATTRIBUTES,
    openAttributes: false,
    review: reviewGuest,
    timing: TIMING,
    async start(operation) {
      await residents.forget(operation);
      // A start never resumes a paused instance, but replaces it.
      await fullDisks.release(operation);
      const result = await catchHostError(() => startGuest(operation));
      liveness.started(operation);
      if (result.ok) await residents.note(operation);
      return result;
    },
    savesMemory,
    leasedDisk,
    isBooting: liveness.isBooting,
    stop(operation) {
      // The saved memory of a hung guest would still be hung after the next start.
      const stop = liveness.isHung(operation) ? withAttributes(operation, { snapshot: '' }) : operation;
      liveness.forget(operation);
      return catchHostError(async () => {
        await dismissGuard(operation);
        return stopGuest(stop, await residents.has(operation));
      });
    },
    async monitor(operation, depth) {
      const guest = await openGuest(operation);
      const result = await residents.judge(operation, await monitorGuest(guest, depth, fullDisks));
      const hasEvent = (): boolean => listeners.get(guest.uri)?.hasPoweredOff(guest.name) === true;
      return liveness.judge(guest, await withPowerOff(guest, result, hasEvent));
    },
    watch: createGuestWatch(listeners),
    migration: {
      prepare(operation) {
        liveness.forget(operation);
        return catchHostError(() => prepareGuest(operation));
      },
      async migrate(operation, target, progress) {
        liveness.forget(operation);
        await residents.forget(operation);
        return catchHostError(() => migrateGuest(operation, target, { progress, shareBandwidth }));
      },
      async control(operation, action) {
        if (action === 'check-cancel') return catchHostError(() => checkCancel(operation));
        if (action === 'check-discard') return catchHostError(() => checkDiscard(operation));
        await (action === 'pause' ? fullDisks.hold(operation) : fullDisks.release(operation));
        return catchHostError(() => controlGuest(operation, action));
      },
      timeout: migrationTimeout,
    },
    disks: () => [],
    timingOf,
  };
}

function savesMemory(attributes: Readonly<Record<string, string>>): boolean {
  return (attributes['snapshot']?.trim() ?? '') !== '';
}

async function controlGuest(operation: Operation, action: GuestAction): Promise<OperationResult> {
  if (action !== 'keep-paused') {
    if (action === 'pause') await dismissGuard(operation);
    const guest = await openGuest(operation);
    const answer = await guest.call([action === 'pause' ? 'suspend' : 'resume', guest.name]);
    if (action === 'pause') {
      const isIdle =
        answer.kind === 'done' || (answer.kind === 'refused' && (isOff(answer) || isAbsent(answer)));
      // A suspend that timed out may still have taken effect. Check, because after a reported failure the other copy
      // of the guest would be paused too.
      return isIdle || isPaused(await guest.observe()) ? { ok: true } : failed(answer.message);
    }
    // The guard of the migration may have resumed the guest first.
    if (answer.kind === 'silent' || (answer.kind === 'refused' && !isRunning(await guest.observe())))
      return failed(answer.message);
    announceGuest(operation);
  }
  await removeHandoverNote(operation);
  return { ok: true };
}

/** Whether the guest stays paused until it is resumed. libvirt may end the other kinds of pause automatically. */
function isPaused(observation: Observation): boolean {
  if (observation.kind !== 'known' || observation.domain.state !== 'paused') return false;
  const { domain } = observation;
  const isSuspended = domain.reason === 'user' && kindOf(domain) === 'suspended';
  return hasIoError(observation) || isSuspended || domain.kind === 'held';
}

/** Watches guests with one shared event listener per libvirt connection. */
function createGuestWatch(listeners: Map<string, EventListener>): WatchGuest {
  return (operation, changed) => {
    const { name } = operation.resource;
    let leave: Cancel | undefined;
    let over = false;
    void connectionOf(operation).then((uri) => {
      if (over) return;
      const log = operation.log.child({ libvirt: uri });
      const listener =
        listeners.get(uri) ?? createEventListener(operation.ports, log, uri, () => listeners.delete(uri));
      listeners.set(uri, listener);
      listener.add(name, changed);
      leave = () => listener.remove(name, changed);
    });
    return () => {
      over = true;
      leave?.();
      leave = undefined;
    };
  };
}

/** Finds a disk of a guest that is on NFSv4. See Agent.leasedDisk. */
export async function leasedDisk(operation: Operation): Promise<string | undefined> {
  const guest = await openGuest(operation);
  const defined = await guest.call(['dumpxml', '--inactive', guest.name]);
  const disks = defined.kind === 'done' ? (parseDomain(defined.stdout)?.disks ?? []) : [];
  for (const { source } of disks.filter(({ kind, readonly }) => kind === 'file' && !readonly)) {
    // Even a stat of a delegated file can block, so the directory is inspected.
    const directory = source.slice(0, source.lastIndexOf('/') + 1);
    const mount = await mountOf(operation.ports.commands, directory, agentEnvironment(operation));
    if (mount?.type === 'nfs4') return source;
  }
  return undefined;
}

/** Checks the target. An unknown state is an objection, because the guest may already run there. */
async function checkDiscard(operation: Operation): Promise<OperationResult> {
  const observation = await (await openGuest(operation)).observe();
  if (observation.kind === 'silent') return failed(observation.message);
  if (observation.kind === 'absent' || ['off', 'copy'].includes(kindOf(observation.domain)))
    return { ok: true };
  return failed(`the guest is ${stateText(observation.domain)} on the target`);
}

/** Checks the source. An unknown state is no objection, because the abort is safe in every state. */
async function checkCancel(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  if (!guest.driver.cancels) return failed("libvirt's Xen driver cannot abort a migration");
  const observation = await guest.observe();
  if (isInPostCopy(observation))
    return failed('it has switched to post-copy, so the guest already runs on the target');
  const hasLeft = observation.kind === 'absent' || observedKind(observation) === 'off';
  return hasLeft ? failed('the guest has already left the source') : { ok: true };
}
