/** The ledger records of a guest: the digests of its current state, and the disk images that it used last. */
import * as v from 'valibot';
import { type Infer, list, number, object, onlyTrue, optional, text } from '#src/api/types/schema.ts';
import type { Millis } from '#src/base/ports.ts';
import { fingerprint, replacementList } from '#src/cluster/base/call-schemas.ts';
import { conforms, kindOfSchema, strict } from '#src/cluster/base/validation.ts';
import type { Ledger } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';

/** The kinds of guest state that every member stores in files. See guests/text-store.ts. */
export const PARTS = ['definition', 'snapshots', 'firmware', 'passwords'] as const;
export type Part = (typeof PARTS)[number];

export interface GuestRecord {
  /** SHA-256 of the stored content, in hex. */
  readonly digest: string;
  /**
   * Digests of earlier definitions, newest first. They are needed by nodes that have no baseline yet, and by earlier
   * releases.
   */
  readonly earlier: readonly string[];
  /** Wall-clock ms. */
  readonly at: Millis;
  readonly by: string;
}

export type UsedDisk = Infer<typeof UsedDisk>;
const UsedDisk = object({
  target: text(),
  /** The image that the guest wrote to. */
  source: text(),
  backing: list(text()),
  /** Images that the disk was switched away from while the guest ran. They lack its later writes. */
  former: list(text()),
  /** The destination of a block job that was in progress. */
  mirror: optional(text()),
  /** The disk was attached only to the running guest, and Picket has added it to the definition. */
  isAdopted: optional(onlyTrue()),
  /** The disk was attached in that way, and is not in the definition yet. */
  isTransient: optional(onlyTrue()),
});

export type UsedDevice = Infer<typeof UsedDevice>;
const UsedDevice = object({
  source: text(),
  fingerprint,
  /** libvirt's ID of the running domain. Absent for a device that the guest gets at its next start. */
  openedBy: optional(text()),
});

/** What the guest used when it last ran. */
export type UsageRecord = Infer<typeof UsageRecord>;
export const UsageRecord = object({
  by: text(),
  /** When the guest started on that node, or last switched a disk to another image (wall-clock ms). */
  since: number(),
  disks: list(UsedDisk),
  /** The kinds of consoles that had a password. */
  consoles: list(text()),
  /** During a block job, the digest of the definition. A later edit shows that an operator has chosen the image. */
  jobDefinition: optional(text()),
  /** A node with an earlier release removes this when it runs the guest, so the list cannot become outdated. */
  devices: optional(list(UsedDevice)),
  /** The node has seen the guest stop, so the record misses no snapshot or block job. */
  isStopped: optional(onlyTrue()),
});

/** Earlier releases use only the `guest:` records, and pass the others on unchanged. */
const PREFIXES = {
  definition: 'guest:',
  snapshots: 'guest-snapshots:',
  firmware: 'guest-firmware:',
  passwords: 'guest-passwords:',
  usage: 'guest-usage:',
  accepted: 'guest-accepted:',
  held: 'guest-held:',
} as const;
const EARLIER_KEPT = 8;

export function guestKey(guest: string, kind: keyof typeof PREFIXES = 'definition'): string {
  return `${PREFIXES[kind]}${guest}`;
}

export function isGuestKey(key: string): boolean {
  return key.startsWith('guest') && Object.values(PREFIXES).some((prefix) => key.startsWith(prefix));
}

export function guestName(key: string): string {
  return key.slice(key.indexOf(':') + 1);
}

export const GUEST_RECORD = kindOfFields<GuestRecord, 'digest'>({
  deciding: { digest: is.text },
  details: { earlier: is.list(is.text), at: is.number, by: is.text },
  defaults: { earlier: [], at: 0, by: '' },
});
export const USAGE_RECORD = kindOfSchema(UsageRecord);

/** The key of an invalid record of the guest. Such a record is read as absent, so guests/start-check.ts refuses the start. */
export function invalidGuestKey(ledger: Ledger, guest: string): string | undefined {
  const texts = PARTS.map((part) => guestKey(guest, part));
  const usages = [guestKey(guest, 'usage'), guestKey(guest, 'held')];
  return (
    texts.find((key) => GUEST_RECORD.isInvalid(ledger.get(key)?.value)) ??
    usages.find((key) => USAGE_RECORD.isInvalid(ledger.get(key)?.value))
  );
}

export function guestRecord(
  ledger: Ledger,
  guest: string,
  part: Part = 'definition',
): GuestRecord | undefined {
  return GUEST_RECORD.read(ledger.get(guestKey(guest, part))?.value);
}

export function usageRecord(ledger: Ledger, guest: string): UsageRecord | undefined {
  const value = ledger.get(guestKey(guest, 'usage'))?.value;
  return USAGE_RECORD.read(value);
}

export function imagesOfOthers(ledger: Ledger, guest: string): ReadonlySet<string> {
  const others = new Set([...ledger.keys()].filter(isGuestKey).map(guestName));
  others.delete(guest);
  const disks = [...others].flatMap((name) => usageRecord(ledger, name)?.disks ?? []);
  return new Set(disks.flatMap(({ source, backing }) => [source, ...backing]));
}

/** From a rollback until the guest's next start, this is the record from before the rollback. */
export function lastUsage(ledger: Ledger, guest: string): UsageRecord | undefined {
  const held = ledger.get(guestKey(guest, 'held'))?.value;
  return usageRecord(ledger, guest) ?? USAGE_RECORD.read(held);
}

/**
 * The changes that remove the records of guests that are not in cluster.xml. A guest that is `held` for a rollback keeps
 * the identities of its devices, because a disk that is not in the backup stays attached.
 */
export function obsoleteRecords(
  ledger: Ledger,
  stateOf: (guest: string) => 'managed' | 'held' | 'removed',
): ReadonlyMap<string, UsageRecord | null> {
  const changes = new Map<string, UsageRecord | null>();
  for (const key of [...ledger.keys()].filter(isGuestKey)) {
    const guest = guestName(key);
    const [state, usage, heldKey] = [stateOf(guest), usageRecord(ledger, guest), guestKey(guest, 'held')];
    if (state === 'managed') {
      if (key === heldKey && usage !== undefined) changes.set(key, null);
    } else if (state === 'removed' || ![heldKey, guestKey(guest, 'accepted')].includes(key)) {
      changes.set(key, null);
      if (state === 'held' && usage !== undefined) changes.set(heldKey, { ...usage, disks: [] });
    }
  }
  return changes;
}

export type Replacement = Infer<typeof replacementList>['replacements'][number];

/** The decisions of `picket guest accept-devices`, newest first. */
export function acceptedReplacements(ledger: Ledger, guest: string): readonly Replacement[] {
  const value = ledger.get(guestKey(guest, 'accepted'))?.value;
  return conforms(replacementList, value) ? value.replacements : [];
}

export type TextReport = Infer<typeof TextReport>;
export const TextReport = object({
  digest: strict(v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/))),
  by: text(),
  /** The digest of the version that this one replaces, or empty for the first version. Earlier releases omit it. */
  replaces: optional(text()),
});

/** The value of the record after a member's report; undefined when the report is redundant or outdated. */
export function nextGuestRecord(
  ledger: Ledger,
  key: string,
  report: TextReport | UsageRecord,
  at: Millis,
): GuestRecord | UsageRecord | undefined {
  if (isUsage(key, report)) return report;
  const before = GUEST_RECORD.read(ledger.get(key)?.value);
  const { digest, by, replaces } = report;
  if (digest === before?.digest || (replaces !== undefined && replaces !== (before?.digest ?? '')))
    return undefined;
  const hasHistory = before !== undefined && key.startsWith(PREFIXES.definition);
  const earlier = hasHistory ? [before.digest, ...before.earlier] : [];
  return { digest, by, at, earlier: earlier.filter((one) => one !== digest).slice(0, EARLIER_KEPT) };
}

function isUsage(key: string, _report: TextReport | UsageRecord): _report is UsageRecord {
  return key.startsWith(PREFIXES.usage);
}
