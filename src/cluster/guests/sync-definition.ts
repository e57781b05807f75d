/** Synchronizes the persistent definition of a guest with the cluster, and records the images that the guest uses. */

import { checksum } from '#src/base/checksum.ts';
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import {
  type GuestRecord,
  guestRecord,
  imagesOfOthers,
  type UsageRecord,
  usageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type DiskImage, diskImages, withDisksOf, withImagesOf } from '#src/libvirt/disk-images.ts';
import { writtenSource } from '#src/libvirt/disk-uses.ts';
import { definitionWithPasswords, type LocalGuest, readGuest } from '#src/libvirt/read-guest.ts';
import { guardedConsoles, withPasswords } from '#src/preflight/guests/console-passwords.ts';
import { defineHere } from '#src/preflight/guests/local-definition.ts';
import { type PartResult, publish, type SyncContext, unavailable } from './sync-context.ts';
import { recordedPasswords } from './sync-passwords.ts';
import { attachedDisks, definitionAction, differingDisks, outdatedDisks, usedDisks } from './sync-rules.ts';

export interface DefinitionResult extends PartResult {
  /** The guest as libvirt has it afterwards; undefined when it is not defined here. */
  readonly local: LocalGuest | undefined;
}

/** `superseded` is true when this node ran the guest and another node has run it since. */
export async function syncDefinition(
  context: SyncContext,
  local: LocalGuest | undefined,
  superseded: boolean,
): Promise<DefinitionResult> {
  const { guest, purpose, baselines } = context;
  const record = guestRecord(context.ledger(), guest);
  if (local === undefined)
    return record !== undefined && purpose === 'start' ? apply(context, record, local) : { local };
  const runsHere = local.live !== undefined;
  if (record === undefined && !runsHere && !context.maySupply) return { local };
  const digest = checksum(local.definition);
  const { definition: baseline } = await baselines.get(guest);
  const differs = record !== undefined && digest !== record.digest;
  const newest = differs ? await context.store.obtain(record.digest) : undefined;
  // libvirt changes the indentation of <metadata> in a migration, and again when the result is defined.
  const isNewest = newest !== undefined && unindented(newest) === unindented(local.definition);
  const action = definitionAction({
    nodeName: context.nodeName,
    local: isNewest ? checksum(newest) : digest,
    record,
    baseline,
    runsHere,
    isUnsafe: newest !== undefined && isUnsafe(context, local.definition, newest, superseded),
  });
  if (record === undefined || action === 'publish' || action === 'overrule') {
    if (action === 'overrule' && newest !== undefined) await saveLoser(context, newest, local.definition);
    return { local, notPublished: await publish(context, 'definition', local.definition, record?.digest) };
  }
  if (action === 'none') {
    if (baseline?.cluster !== record.digest || baseline.local !== digest)
      await baselines.update(guest, { definition: { cluster: record.digest, local: digest } });
    return { local };
  }
  if (action === 'yield' && newest !== undefined) await saveLoser(context, local.definition, newest);
  return apply(context, record, local);
}

function unindented(xml: string): string {
  return xml.replaceAll(/>\s+</g, '><');
}

function isUnsafe(context: SyncContext, edited: string, newest: string, superseded: boolean): boolean {
  const disks = diskImages(edited);
  // The local change is outdated, because the guest has since written to other images on another node. An example is a
  // snapshot that was taken here just before a crash.
  if (superseded && differingDisks(disks, diskImages(newest)).length > 0) return true;
  if (context.runsOn === undefined) return false;
  return outdatedDisks(disks, usageRecord(context.ledger(), context.guest)?.disks ?? []).length > 0;
}

async function saveLoser(
  { guest, hasFile, baselines }: SyncContext,
  loser: string,
  winner: string,
): Promise<void> {
  // If the guest has a definition file, only the disk images are taken from libvirt, so only they can conflict.
  if (hasFile && differingDisks(diskImages(loser), diskImages(winner)).length === 0) return;
  await baselines.saveReplaced(guest, 'definition', loser);
}

async function apply(
  context: SyncContext,
  record: GuestRecord,
  local: LocalGuest | undefined,
): Promise<DefinitionResult> {
  const { guest, service, nodeName, virsh } = context;
  const text = await context.store.obtain(record.digest);
  if (text === undefined) return { local, notApplied: unavailable(record.by) };
  // Fetching the text takes time, and a change that was made in the meantime must not be overwritten.
  const now = await readGuest(virsh, guest);
  if (now.kind === 'silent') return { local, notApplied: now.why };
  if (now.kind === 'known' && now.definition !== local?.definition)
    return { local: now, notApplied: 'it is being edited' };
  // libvirt discards the expiry date of a password that is absent.
  const passwords = local === undefined ? await recordedPasswords(context) : undefined;
  let error = await defineHere(virsh, guest, withPasswords(text, passwords ?? {}));
  // syncPasswords replaces a password that libvirt rejects.
  if (error !== undefined && passwords !== undefined) error = await defineHere(virsh, guest, text);
  if (error !== undefined) {
    const message = `Cannot update the definition of ${guest} on ${nodeName}: ${error}`;
    if (context.purpose !== 'start') return { local, notApplied: error };
    context.emit({ name: 'guest.define-failed', service, node: nodeName, message });
    return { local, notApplied: `${error}. To change it, run: picket guest edit ${guest}` };
  }
  const after = await readGuest(virsh, guest);
  if (after.kind !== 'known') return { local, notApplied: 'libvirt did not confirm the new definition' };
  await context.baselines.update(guest, {
    definition: { cluster: record.digest, local: checksum(after.definition) },
  });
  const message = `Updated the definition of ${guest} on ${nodeName}`;
  context.emit({ name: 'guest.defined', service, node: nodeName, message });
  return { local: after };
}

/**
 * Returns the disks of a running guest. If the guest has just been started, `booted` lists the images in the definition
 * that it was started with.
 */
export function disksInUse(
  context: SyncContext,
  live: string,
  booted: readonly DiskImage[] | undefined,
): UsageRecord['disks'] {
  const recorded = usageRecord(context.ledger(), context.guest)?.disks ?? [];
  const before = booted?.map((disk) => {
    const last = recorded.find(({ target }) => target === disk.target);
    const isContinued = last !== undefined && diskImages(live).some(({ source }) => source === last.source);
    return { ...disk, former: isContinued ? last.former : [] };
  });
  return usedDisks(diskImages(live), before ?? recorded);
}

/** Corrects a persistent definition that still names an image which the running guest no longer writes to. */
export async function followLiveDisks(
  context: SyncContext,
  local: LocalGuest,
  used: UsageRecord['disks'],
): Promise<LocalGuest> {
  const { guest, service, nodeName, virsh } = context;
  const targets = outdatedDisks(diskImages(local.definition), used);
  if (local.live === undefined || targets.length === 0) return local;
  const error = await defineHere(virsh, guest, withImagesOf(local.live, local.definition, targets));
  const after = await readGuest(virsh, guest);
  if (error !== undefined || after.kind !== 'known')
    throw new Error(error ?? 'libvirt did not confirm the new definition');
  const message = `The definition of ${guest} referred to an outdated image for ${targets.join(', ')}. It now refers to the image in use`;
  context.emit({ name: 'guest.defined', service, node: nodeName, message });
  return after;
}

/**
 * Adds the disks that were attached without `--config` to the persistent definition, because the guest would lack them
 * after a failover. It removes them again when they are detached in the same way. A disk that the other nodes lack would
 * prevent the failover, so it is excluded until they have it, and status warns.
 */
export async function followAttachedDisks(
  context: SyncContext,
  local: LocalGuest,
  used: UsageRecord['disks'],
  booted?: readonly DiskImage[],
): Promise<readonly [LocalGuest, UsageRecord['disks']]> {
  const { guest, service, nodeName, virsh } = context;
  const { live } = local;
  if (live === undefined || context.hasFile) return [local, used];
  const before =
    booted?.map((disk) => ({ ...disk, former: [] })) ?? usageRecord(context.ledger(), guest)?.disks ?? [];
  const foreign = imagesOfOthers(context.ledger(), guest);
  const { added: attached, removed } = attachedDisks(used, before, diskImages(local.definition), foreign);
  const shared = await Promise.all(attached.map((one) => context.isShared(guest, writtenSource(live, one))));
  const added = attached.filter((_, index) => shared[index]);
  const marked = (adopted: readonly string[]): UsageRecord['disks'] =>
    used.map((disk) => {
      if (adopted.includes(disk.target)) return { ...disk, isAdopted: true };
      return attached.includes(disk.target) ? { ...disk, isTransient: true } : disk;
    });
  if (added.length + removed.length === 0) return [local, marked([])];
  // The other nodes can be slow to reply, and a change that was made in the meantime must not be overwritten.
  const now = await readGuest(virsh, guest);
  if (now.kind === 'known' && now.definition !== local.definition)
    return followAttachedDisks(context, { ...now, live }, used, booted);
  const error = await defineHere(virsh, guest, withDisksOf(live, local.definition, added, removed));
  const after = await readGuest(virsh, guest);
  // The disks must not be recorded yet, or the next round would treat them as removed by an operator.
  if (after.kind !== 'known') throw new Error(error ?? 'libvirt did not confirm the new definition');
  if (error !== undefined) return [after, marked([])];
  const changes = [
    ...removed.map((one) => `removed disk ${one}`),
    ...added.map((one) => `added disk ${one}`),
  ];
  const message = `Updated the definition of ${guest} to match the running guest: ${changes.join(', ')}`;
  context.emit({ name: 'guest.defined', service, node: nodeName, message });
  return [after, marked(added)];
}

interface Observation {
  readonly disks: UsageRecord['disks'];
  /** The time just before libvirt was queried. Any snapshot that is missing from `disks` was taken later. */
  readonly readAt: Millis;
  readonly hasBooted: boolean;
  /** libvirt has changed nothing since the last round. */
  readonly isRoutine: boolean;
}

/** Records that this node runs the guest on these disks. Returns false when the cluster has not recorded it. */
export async function recordUsage(
  context: SyncContext,
  local: LocalGuest,
  { disks, readAt, hasBooted, isRoutine }: Observation,
): Promise<boolean> {
  const { guest, nodeName: by } = context;
  const before = usageRecord(context.ledger(), guest);
  const known = isRoutine && before?.by === by ? before.consoles : undefined;
  const secret =
    known === undefined && local.definition.includes('<graphics')
      ? await definitionWithPasswords(context.virsh, guest)
      : undefined;
  const consoles = secret?.kind === 'known' ? guardedConsoles(secret.definition) : (known ?? []);
  const job = disks.some(({ mirror }) => mirror !== undefined) && {
    jobDefinition: guestRecord(context.ledger(), guest)?.digest ?? '',
  };
  const devices = await context.devices.observe(guest, local.definition, local.live ?? '', hasBooted);
  const usage: UsageRecord = {
    by,
    since: before?.since ?? 0,
    disks,
    consoles,
    ...job,
    ...(devices.length > 0 && { devices }),
  };
  if (!hasBooted && JSON.stringify(usage) === JSON.stringify(before)) return true;
  return context.peers.publishUsage(guest, { ...usage, since: readAt });
}

/**
 * Records that the guest has stopped on this node, and with it any block job. The definition on this node shows whether
 * the job completed.
 */
export async function recordStop(context: SyncContext, readAt: Millis): Promise<boolean> {
  const { guest, ledger, nodeName } = context;
  const before = usageRecord(ledger(), guest);
  if (before === undefined) return true;
  const { jobDefinition, ...rest } = before;
  // The record of a node that is starting the guest must not be overwritten.
  const isTaken = ![0, context.self].includes(serviceEntry(ledger(), context.service)?.owner ?? 0);
  const isOwn = before.by === nodeName && (context.purpose !== 'poll' || !isTaken);
  const devices = isOwn && before.devices && (await context.devices.observeStopped(guest));
  const usage: UsageRecord = {
    ...rest,
    ...(jobDefinition !== undefined && { since: readAt }),
    ...(devices && { devices }),
    ...(isOwn && { isStopped: true }),
  };
  if (sameJson(usage, before) || !sameJson(before, usageRecord(ledger(), guest))) return true;
  return context.peers.publishUsage(guest, usage);
}
