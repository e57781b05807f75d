/** One round of synchronization between the local libvirt and the cluster, for one guest. */
import { sameItems } from '#src/base/json.ts';
import { errorMessage } from '#src/base/ports.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { guestRecord, type UsageRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { DiskImage } from '#src/libvirt/disk-images.ts';
import type { LocalGuest } from '#src/libvirt/read-guest.ts';
import { runsHere } from '#src/preflight/guests/local-definition.ts';
import type { SyncContext } from './sync-context.ts';
import {
  disksInUse,
  followAttachedDisks,
  followLiveDisks,
  recordStop,
  recordUsage,
  syncDefinition,
} from './sync-definition.ts';
import { syncPasswords } from './sync-passwords.ts';
import { syncFirmware, syncSnapshots } from './sync-state.ts';

export interface SyncResult {
  /** The guest as libvirt has it afterwards; undefined when it is not defined here or libvirt did not respond. */
  readonly local?: LocalGuest | undefined;
  /** Why libvirt could not be asked. */
  readonly silent?: string;
  /** Why the guest must not start here: this node has outdated state. */
  readonly outdated?: string | undefined;
  /** Why the guest must not start elsewhere: this node ran it last, and has newer state than the cluster. */
  readonly unrecorded?: string | undefined;
  /** State that could not be copied, as sentences for status. */
  readonly problems: readonly string[];
  /** Whether the cluster has yet to record the disks in use. */
  readonly isPending?: boolean;
  /** The value for the context of the next round. */
  readonly basis?: SyncContext['basis'];
}

/**
 * If the guest has just been started, `booted` lists the images in the definition that it was started with. Never
 * rejects.
 */
export async function syncGuest(context: SyncContext, booted?: readonly DiskImage[]): Promise<SyncResult> {
  try {
    return await syncAll(context, booted);
  } catch (error) {
    const { guest, nodeName } = context;
    const cause = errorMessage(error);
    const outdated = `cannot synchronize its state: ${cause}`;
    const ranLast = usageRecord(context.ledger(), guest)?.by === nodeName;
    const unrecorded = ranLast ? problem(`get its newest state from ${nodeName}`, cause) : undefined;
    return { outdated, unrecorded, problems: [outdated] };
  }
}

async function syncAll(context: SyncContext, booted?: readonly DiskImage[]): Promise<SyncResult> {
  const { guest, nodeName, baselines } = context;
  const read = context.purpose === 'poll' ? context.model.current : context.model.fresh;
  const { found, readAt } = await read(context.virsh, guest);
  if (found.kind === 'silent') return { silent: found.why, problems: [] };
  let local = found.kind === 'known' ? found : undefined;
  const { ranHere } = await baselines.get(guest);
  if (await isInTransit(context, local, ranHere !== undefined)) {
    if (context.purpose !== 'start' || local === undefined) return { local, problems: [] };
    // The agent destroys a leftover copy before it boots the guest.
    local = { ...local, live: undefined };
  }

  const usage = usageRecord(context.ledger(), guest);
  const isTakenOver = context.runsOn !== undefined || (usage?.by !== nodeName && usageId(usage) !== ranHere);
  let disks = local?.live === undefined ? undefined : disksInUse(context, local.live, booted);
  const ranLast = disks !== undefined || (local !== undefined && ranHere !== undefined && !isTakenOver);
  // The snapshots and the firmware state disappear when a guest is undefined, and must then be restored.
  if (local === undefined) await baselines.update(guest, { ranHere: undefined, snapshots: undefined });
  if (disks !== undefined && (ranHere === undefined || usage?.by !== nodeName))
    await baselines.update(guest, { ranHere: usageId(usage) });

  if (local !== undefined && disks !== undefined) {
    local = await followLiveDisks(context, local, disks);
    [local, disks] = await followAttachedDisks(context, local, disks, booted);
  }
  const definition = await syncDefinition(context, local, ranHere !== undefined && !ranLast);
  local = definition.local;
  if (local === undefined)
    return { outdated: problem('update its definition', definition.notApplied), problems: [] };
  if (!ranLast && definition.notApplied === undefined) await baselines.update(guest, { ranHere: undefined });

  const records = (['passwords', 'snapshots'] as const).map((part) =>
    guestRecord(context.ledger(), guest, part),
  );
  const basis = [local, ranLast, ...records];
  const isRoutine = sameItems(basis, context.basis);
  const passwords = isRoutine ? {} : await syncPasswords(context, local, ranLast);
  // The usage record implies that the recorded definition is current, so it is published only after the definition.
  const observation = disks && { disks, readAt, hasBooted: booted !== undefined, isRoutine };
  const isPending =
    ranLast &&
    (definition.notPublished !== undefined ||
      !(await (observation ? recordUsage(context, local, observation) : recordStop(context, readAt))));
  const firmware = await syncFirmware(context, local, ranLast);
  const snapshots = isRoutine ? undefined : await syncSnapshots(context, disks !== undefined, ranLast);
  const password = problem('set its console password', passwords.notApplied);
  const outdated =
    problem('update its definition', definition.notApplied) ??
    (passwords.isClosed ? undefined : password) ??
    problem('restore its UEFI variables and TPM state', firmware.notApplied);
  const problems = [
    outdated ?? password,
    problem('copy its definition to the other nodes', definition.notPublished),
    problem('copy its console password to the other nodes', passwords.notPublished),
    problem('copy its UEFI variables and TPM state to the other nodes', firmware.notPublished),
    problem('synchronize its snapshot metadata', snapshots),
  ].filter((one) => one !== undefined);
  // If firmware state was never recorded, a failure to publish it causes only a warning.
  const hasFirmwareRecord = guestRecord(context.ledger(), guest, 'firmware') !== undefined;
  const error = definition.notPublished ?? (hasFirmwareRecord ? firmware.notPublished : undefined);
  const unrecorded = ranLast ? problem(`get its newest state from ${nodeName}`, error) : undefined;
  return {
    local,
    outdated,
    unrecorded,
    problems,
    isPending,
    ...(problems.length === 0 && !isPending && { basis }),
  };
}

/** Whether a migration or a start is changing the guest in libvirt, so that a difference is not an operator's edit. */
async function isInTransit(
  context: SyncContext,
  local: LocalGuest | undefined,
  ranHere: boolean,
): Promise<boolean> {
  const entry = serviceEntry(context.ledger(), context.service);
  const isOwner = entry?.owner === context.self;
  const isMigrating = entry?.state === 'migrating';
  if (local?.live === undefined)
    return context.purpose === 'poll' && (isMigrating || (isOwner && entry.state === 'starting'));
  if (isMigrating) return context.purpose === 'poll' || !isOwner;
  if (isOwner && (ranHere || entry.state === 'started')) return false;
  // The state of a second copy is not recorded, because it booted from older state. The exception is an unmanaged
  // guest, which an operator may have migrated here.
  const isSecondCopy = context.runsOn !== undefined || (!isOwner && entry?.state === 'error');
  if (isSecondCopy && !isUnmanaged(context.ledger(), context.service)) return true;
  // A paused copy that a failed migration left behind may have an empty TPM, so its state must not be recorded.
  return !(await runsHere(context.virsh, context.guest));
}

function usageId(usage: UsageRecord | undefined): string {
  return usage === undefined ? '' : `${usage.by} ${usage.since}`;
}

function problem(action: string, error: string | undefined): string | undefined {
  return error === undefined ? undefined : `cannot ${action}: ${error}`;
}
