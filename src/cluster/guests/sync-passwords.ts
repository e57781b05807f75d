/**
 * Synchronizes the console passwords of a guest. They are stored apart from its definition, which appears in backups,
 * reports and the output of commands. The latest change on any node wins. A removal is reverted, because `virsh define`
 * of an ordinary dump removes a password too.
 */

import { checksum } from '#src/base/checksum.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { definitionWithPasswords, type LocalGuest } from '#src/libvirt/read-guest.ts';
import {
  type ConsolePasswords,
  consoleTypes,
  passwordsOf,
  withPasswords,
} from '#src/preflight/guests/console-passwords.ts';
import { type PartResult, publish, type SyncContext } from './sync-context.ts';

export interface PasswordsResult extends PartResult {
  /** With `notApplied`: each console has some other password, so the guest may start. */
  readonly isClosed?: true;
}

/** Undefined if the cluster has no record, or if no member has its content. */
export async function recordedPasswords({
  guest,
  ledger,
  store,
}: SyncContext): Promise<ConsolePasswords | undefined> {
  const record = guestRecord(ledger(), guest, 'passwords');
  const text = record && (await store.obtain(record.digest));
  return text === undefined ? undefined : (JSON.parse(text) as { passwords: ConsolePasswords }).passwords;
}

/** `ranLast` is true when no other node has run the guest since this one did. */
export async function syncPasswords(
  context: SyncContext,
  { definition }: LocalGuest,
  ranLast: boolean,
): Promise<PasswordsResult> {
  const { guest, baselines } = context;
  const record = guestRecord(context.ledger(), guest, 'passwords');
  // A definition file contains the passwords, and replaces those in libvirt at each start.
  if (context.hasFile || (record === undefined && consoleTypes(definition).length === 0)) return {};
  const recorded = (await recordedPasswords(context)) ?? {};
  const own = await definitionWithPasswords(context.virsh, guest);
  if (own.kind !== 'known') return own.kind === 'silent' ? { notApplied: own.why } : {};
  const local = passwordsOf(own.definition);
  const { passwords: baseline } = await baselines.get(guest);
  const isEdited = baseline ? baseline.local !== digestOf(local) : ranLast || record === undefined;
  const types = consoleTypes(own.definition);
  const wanted = only(types, isEdited ? { ...recorded, ...local } : { ...local, ...recorded });
  const isNew = isEdited && digestOf(wanted) !== digestOf(recorded);
  const isShared = isNew && context.isUpgraded();
  const notPublished = isShared ? await publishPasswords(context, wanted, record?.digest) : undefined;

  // A start does not wait for a password that only an absent node has, or that libvirt rejects.
  const isStart = context.purpose === 'start';
  const guarded = isStart ? (usageRecord(context.ledger(), guest)?.consoles ?? []) : [];
  let applied = { ...only(types, randomPasswords(context, guarded)), ...wanted };
  const changed = Object.keys(applied).filter((type) => applied[type] !== local[type]);
  const notApplied = changed.length > 0 ? await apply(context, own.definition, applied, wanted) : undefined;
  if (notApplied !== undefined) {
    applied = { ...applied, ...randomPasswords(context, changed) };
    if (!isStart || (await apply(context, own.definition, applied, wanted)) !== undefined)
      return { notApplied, notPublished, ...(changed.every((type) => type in local) && { isClosed: true }) };
  }
  // An edit remains pending until the cluster has it.
  const isPending = isNew && (!isShared || notPublished !== undefined);
  if (!isPending && (baseline !== undefined || Object.keys(applied).length > 0))
    await baselines.update(guest, { passwords: { cluster: '', local: digestOf(applied) } });
  return { notPublished, ...(notApplied !== undefined && { notApplied, isClosed: true }) };
}

/** The ledger has the digest of the text, from which a short password could be guessed without the salt. */
async function publishPasswords(
  context: SyncContext,
  passwords: ConsolePasswords,
  replaces: string | undefined,
): Promise<string | undefined> {
  const salt = Buffer.from(context.ports.random.bytes(16)).toString('hex');
  return publish(context, 'passwords', JSON.stringify({ salt, passwords }), replaces);
}

/** VNC accepts at most 8 characters. */
function randomPasswords({ ports }: SyncContext, types: readonly string[]): ConsolePasswords {
  return Object.fromEntries(
    types.map((type) => [type, Buffer.from(ports.random.bytes(6)).toString('base64')]),
  );
}

/** Returns the error, if any. */
async function apply(
  { guest, service, nodeName, virsh, emit }: SyncContext,
  definition: string,
  passwords: ConsolePasswords,
  known: ConsolePasswords,
): Promise<string | undefined> {
  const answer = await virsh(['define', '/dev/stdin'], withPasswords(definition, passwords));
  if (answer.kind !== 'done') return answer.message;
  const message =
    digestOf(passwords) === digestOf(known)
      ? `Set the console password of ${guest} on ${nodeName} to the one that the cluster has stored`
      : `The console password of ${guest} is not available or not valid on ${nodeName}, so the console has a random one. To show it, run there: virsh domdisplay --include-password ${guest}`;
  emit({ name: 'guest.defined', service, node: nodeName, message });
  return undefined;
}

function only(types: readonly string[], passwords: ConsolePasswords): ConsolePasswords {
  return Object.fromEntries(Object.entries(passwords).filter(([type]) => types.includes(type)));
}

function digestOf(passwords: ConsolePasswords): string {
  return checksum(JSON.stringify(Object.entries(passwords).toSorted(([a], [b]) => a.localeCompare(b))));
}
