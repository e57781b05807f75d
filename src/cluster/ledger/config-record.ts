/**
 * The ledger's record of the configuration: the active version, and the services to which it has not been applied yet.
 * A version becomes active once all members have stored it.
 */
import type { HistoryEntry } from '#src/cluster/base/config-history.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { compareStamps } from '#src/membership/epoch.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';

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

export function configRecord(ledger: Ledger): ConfigRecord | undefined {
  return readConfigRecord(ledger.get(CONFIG_KEY)?.value);
}

/** Reads a ConfigRecord. Another version of Picket may have omitted an empty `changing`. */
export function readConfigRecord(value: unknown): ConfigRecord | undefined {
  const record = value as ConfigRecord | null | undefined;
  if (record === undefined || record === null) return undefined;
  return Array.isArray(record.changing) ? record : { ...record, changing: [] };
}

export function isChanging(ledger: Ledger, service: string): boolean {
  return configRecord(ledger)?.changing.some((change) => change.service === service) === true;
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
  const version = ({ value }: LedgerRecord): number => (value as ConfigRecord | null)?.version ?? 0;
  return version(a) - version(b) || compareStamps(a.stamp, b.stamp);
}
