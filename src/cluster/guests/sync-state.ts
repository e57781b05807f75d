/**
 * Synchronizes the snapshot metadata and the firmware state of a guest. Both belong to the node that ran the guest
 * last. Other nodes get them only when the guest arrives, so that an operator cannot revert a snapshot of an image that
 * is in use.
 */

import { checksum } from '#src/base/checksum.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { definitionWithPasswords, type LocalGuest } from '#src/libvirt/read-guest.ts';
import { isUnsupported } from '#src/libvirt/refusal.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { withPasswordsOf } from '#src/preflight/guests/console-passwords.ts';
import { firmwarePaths, readFirmware, writeFirmware } from '#src/preflight/guests/firmware-state.ts';
import { type PartResult, publish, type SyncContext, unavailable } from './sync-context.ts';

interface Snapshot {
  readonly kind: 'snapshot' | 'checkpoint';
  readonly name: string;
  readonly xml: string;
  readonly current: boolean;
}

/** `ranLast` is true when no other node has run the guest since this one did. Returns the error, if any. */
export async function syncSnapshots(
  context: SyncContext,
  runsHere: boolean,
  ranLast: boolean,
): Promise<string | undefined> {
  const { guest, purpose, baselines, virsh } = context;
  const record = guestRecord(context.ledger(), guest, 'snapshots');
  const { snapshots: baseline } = await baselines.get(guest);
  const isCurrent = ranLast && baseline?.cluster === record?.digest;
  if (record !== undefined && !isCurrent) {
    if (!runsHere && purpose !== 'start') return undefined;
    const error = await restoreSnapshots(context, record.digest, record.by);
    if (error !== undefined) return error;
  }
  if (!ranLast && !(record === undefined && context.maySupply)) return undefined;
  const local = await readSnapshots(virsh, guest);
  if (local instanceof Error) return local.message;
  if (record === undefined && local.length === 0) return undefined;
  const error = await publish(context, 'snapshots', JSON.stringify(local), record?.digest);
  if (error === undefined) await baselines.update(guest, { snapshotIds: local.map(snapshotId) });
  return error;
}

/** Snapshots that the cluster never had are kept, because their metadata exists nowhere else. */
async function restoreSnapshots(
  context: SyncContext,
  digest: string,
  by: string,
): Promise<string | undefined> {
  const { guest, baselines, virsh } = context;
  const text = await context.store.obtain(digest);
  if (text === undefined) return unavailable(by);
  const wanted = JSON.parse(text) as readonly Snapshot[];
  const local = await readSnapshots(virsh, guest);
  if (local instanceof Error) return local.message;
  const { snapshotIds: shared = [] } = await baselines.get(guest);
  const ids = wanted.map(snapshotId);
  if (JSON.stringify(local) !== text) {
    // libvirt refuses to redefine a snapshot as a different one of the same name, so those are removed first.
    const obsolete = local.filter((one) => [...shared, ...ids].includes(snapshotId(one)));
    await baselines.update(guest, { snapshots: undefined });
    const error =
      (await removeSnapshots(virsh, guest, obsolete)) ?? (await defineSnapshots(virsh, guest, wanted));
    if (error !== undefined) return error;
  }
  await baselines.update(guest, { snapshots: { cluster: digest, local: digest }, snapshotIds: ids });
  return undefined;
}

/**
 * Removes the snapshot metadata before a migration, because libvirt does not migrate a domain that has any. The node
 * that runs the guest afterwards restores it, even if this daemon dies in between. Returns the error, if any.
 */
export async function detachSnapshots(context: SyncContext): Promise<string | undefined> {
  const { guest, virsh } = context;
  const local = await readSnapshots(virsh, guest);
  // libvirt itself refuses the migration if snapshots remain.
  if (local instanceof Error || !local.some(({ kind }) => kind === 'snapshot')) return undefined;
  if (guestRecord(context.ledger(), guest, 'snapshots')?.digest !== checksum(JSON.stringify(local)))
    return 'the cluster has not recorded its snapshots yet';
  await context.baselines.update(guest, { snapshots: undefined });
  return removeSnapshots(
    virsh,
    guest,
    local.filter(({ kind }) => kind === 'snapshot'),
  );
}

export async function syncFirmware(
  context: SyncContext,
  { definition, live }: LocalGuest,
  ranLast: boolean,
): Promise<PartResult> {
  const { guest, purpose, baselines, ports } = context;
  const paths = firmwarePaths(live ?? definition);
  const record = guestRecord(context.ledger(), guest, 'firmware');
  // A guest that has never run in the cluster may have its firmware state on any node.
  const isFirst = record === undefined && context.maySupply;
  if (paths.length === 0 || !(ranLast || isFirst || purpose === 'start')) return {};
  const text = await readFirmware(ports.commands, paths);
  if (text instanceof Error)
    return ranLast || record === undefined ? { notPublished: text.message } : { notApplied: text.message };
  const { firmware: baseline } = await baselines.get(guest);
  const isChanged = checksum(text) !== baseline?.local;
  if (record === undefined || (ranLast && (isChanged || live !== undefined)))
    return record === undefined && text === ''
      ? {}
      : { notPublished: await publish(context, 'firmware', text, record?.digest) };
  if (purpose !== 'start' || checksum(text) === record.digest) return {};
  const newest = await context.store.obtain(record.digest);
  if (newest === undefined) return { notApplied: unavailable(record.by) };
  // The keys in a TPM cannot be recreated, so state that the cluster never had is kept.
  if (isChanged && text !== '') await baselines.saveReplaced(guest, 'firmware', text);
  const notApplied = await writeFirmware(ports.commands, paths, newest);
  if (notApplied === undefined)
    await baselines.update(guest, { firmware: { cluster: record.digest, local: record.digest } });
  return { notApplied };
}

// Reads, removes and restores libvirt's metadata of snapshots and backup checkpoints. It never touches an image.

function snapshotId({ kind, name }: Snapshot): string {
  return `${kind} ${name}`;
}

/** Returns the snapshots and checkpoints with parents before their children. Never rejects. */
async function readSnapshots(virsh: Virsh, guest: string): Promise<readonly Snapshot[] | Error> {
  const found: Snapshot[] = [];
  for (const kind of ['snapshot', 'checkpoint'] as const) {
    const listed = await virsh([`${kind}-list`, '--name', '--topological', '--domain', guest]);
    if (listed.kind === 'refused' && isUnsupported(listed)) continue;
    if (listed.kind !== 'done') return new Error(listed.message);
    const names = listed.stdout.split('\n').filter((name) => name !== '');
    const current =
      kind === 'snapshot' && names.length > 0
        ? await virsh(['snapshot-current', '--name', '--domain', guest])
        : undefined;
    // libvirt refuses the request when no snapshot is current.
    if (current?.kind === 'silent') return new Error(current.message);
    for (const name of names) {
      const dumped = await virsh([`${kind}-dumpxml`, '--domain', guest, `--${kind}name`, name]);
      if (dumped.kind !== 'done') return new Error(dumped.message);
      found.push({
        kind,
        name,
        xml: dumped.stdout,
        current: current?.kind === 'done' && current.stdout.trim() === name,
      });
    }
  }
  return found;
}

/** Removes the metadata, children first. Returns the first error, if any. Never rejects. */
async function removeSnapshots(
  virsh: Virsh,
  guest: string,
  snapshots: readonly Snapshot[],
): Promise<string | undefined> {
  for (const { kind, name } of snapshots.toReversed()) {
    const answer = await virsh([`${kind}-delete`, '--metadata', '--domain', guest, `--${kind}name`, name]);
    if (answer.kind !== 'done') return answer.message;
  }
  return undefined;
}

/**
 * Defines the metadata, with the console passwords that the guest has on this host. Returns the first error, if any.
 */
async function defineSnapshots(
  virsh: Virsh,
  guest: string,
  snapshots: readonly Snapshot[],
): Promise<string | undefined> {
  const own = await definitionWithPasswords(virsh, guest);
  if (own.kind !== 'known') return own.kind === 'silent' ? own.why : 'the guest is not defined';
  for (const { kind, xml, current } of snapshots) {
    const args = [`${kind}-create`, '--redefine', ...(current ? ['--current'] : []), '--domain', guest];
    const answer = await virsh([...args, '--xmlfile', '/dev/stdin'], withPasswordsOf(own.definition, xml));
    if (answer.kind !== 'done') return answer.message;
  }
  return undefined;
}
