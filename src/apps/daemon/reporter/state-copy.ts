/** Copies the core's state to the reporter. Unchanged values are not sent, and keep their identity, on which caches rely. */
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { newRecords } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';

export const LEDGERS = ['initial', 'ledger', 'committed'] as const;

export interface StateUpdate {
  readonly values: Partial<CoreState>;
  /** The changes of each ledger in LEDGERS. */
  readonly records: readonly (readonly LedgerRecord[])[];
}

export function stateUpdate(before: CoreState | undefined, now: CoreState): StateUpdate {
  const values = Object.entries(now).filter(
    ([name, value]) => !LEDGERS.some((one) => one === name) && value !== before?.[name as keyof CoreState],
  );
  return {
    values: Object.fromEntries(values),
    records: LEDGERS.map((name) => changes(before?.[name] ?? new Map(), now[name])),
  };
}

function changes(before: Ledger, now: Ledger): readonly LedgerRecord[] {
  if (before === now) return [];
  const removed = newRecords(now, before).filter(({ key }) => !now.has(key));
  return [...removed.map((record) => ({ ...record, value: null })), ...newRecords(before, now)];
}
