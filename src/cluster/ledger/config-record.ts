/**
 * The ledger's record of the configuration: the active version, and the services to which it has not been applied yet.
 * A version becomes active once all members have stored it.
 */

import type { HistoryEntry } from '#src/cluster/base/config-history.ts';
import type { Configuration } from '#src/cluster/base/configuration.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { compareStamps } from '#src/membership/epoch.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';

export const CONFIG_KEY = 'config';

export interface ConfigRecord extends HistoryEntry {
  readonly changing: readonly ChangingService[];
}

export interface ChangingService {
  /** The service ID, such as `service:web`. */
  readonly service: string;
  readonly what: 'added' | 'removed' | 'changed';
  /** The IDs of resources that the service has yet to release. No other service may start them until then. */
  readonly stops: readonly string[];
  /**
   * Only with `removed`: the service is a guest that keeps running. Its resources (`stops`) stay reserved until its
   * node has stopped managing it.
   */
  readonly leave?: true;
}

/** With an invalid record, no version is active, and config/coordinator.ts blocks starts until an operator pushes one. */
export const CONFIG_RECORD = kindOfFields<ConfigRecord, 'version' | 'digest' | 'changing'>({
  deciding: {
    version: is.number,
    digest: is.text,
    changing: is.list(
      is.shape({ service: is.text, what: is.text, stops: is.list(is.text), leave: is.optionalFlag }),
    ),
  },
  details: { at: is.number, by: is.text, why: is.text },
  defaults: { changing: [], at: 0, by: '', why: '' },
});

export function configRecord(ledger: Ledger): ConfigRecord | undefined {
  return CONFIG_RECORD.read(ledger.get(CONFIG_KEY)?.value);
}

/** Cached, because placement queries every service and a record is immutable. */
const indexes = new WeakMap<ConfigRecord, ReadonlyMap<string, ChangingService>>();

export function pendingChange(record: ConfigRecord | undefined, id: string): ChangingService | undefined {
  if (record === undefined) return undefined;
  const index = indexes.getOrInsertComputed(
    record,
    () => new Map(record.changing.map((change) => [change.service, change])),
  );
  return index.get(id);
}

export function isChanging(ledger: Ledger, service: string): boolean {
  return pendingChange(configRecord(ledger), service) !== undefined;
}

/**
 * Returns the merged ledger with the highest configuration version that any member has stored. Versions only grow, so
 * stamps decide only between records with the same version.
 */
export function withHighestConfig(merged: Ledger, acceptances: readonly Acceptance[]): Ledger {
  const records = acceptances.flatMap(({ ledger }) => ledger.get(CONFIG_KEY) ?? []);
  const highest = records.toSorted(compare).at(-1);
  if (highest === undefined || merged.get(CONFIG_KEY) === highest) return merged;
  return new Map(merged).set(CONFIG_KEY, highest);
}

function compare(a: LedgerRecord, b: LedgerRecord): number {
  const version = ({ value }: LedgerRecord): number => CONFIG_RECORD.read(value)?.version ?? 0;
  // An invalid record may be of any version, so an earlier record must not replace it.
  if (CONFIG_RECORD.isInvalid(a.value) || CONFIG_RECORD.isInvalid(b.value))
    return compareStamps(a.stamp, b.stamp) || version(a) - version(b);
  return version(a) - version(b) || compareStamps(a.stamp, b.stamp);
}

/** Abbreviates a digest for display. */
export function shortDigest(digest: string): string {
  return digest.slice(0, 12);
}

/** Formats a version as `version 9 (0123456789ab)`. The digest distinguishes files with the same version number. */
export function nameOf({ config, digest }: Configuration): string {
  return `version ${config.version} (${shortDigest(digest)})`;
}
