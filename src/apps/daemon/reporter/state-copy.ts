/** Copies the core's state to the reporter. Unchanged values are not sent, and keep their identity, on which caches rely. */
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { newRecords } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';

export const LEDGERS = ['initial', 'ledger', 'committed'] as const;

const BY_CHANGES: readonly string[] = [...LEDGERS, 'guests'];

export interface StateUpdate {
  readonly values: Partial<CoreState>;
  /** The changes of each ledger in LEDGERS. */
  readonly records: readonly (readonly LedgerRecord[])[];
  /** The guests that have changed, and the names of those that are gone. */
  readonly guests?: { readonly changed: CoreState['guests']; readonly gone: readonly string[] };
}

export function stateUpdate(before: CoreState | undefined, now: CoreState): StateUpdate {
  const values = Object.entries(now).filter(
    ([name, value]) => !BY_CHANGES.includes(name) && value !== before?.[name as keyof CoreState],
  );
  return {
    values: Object.fromEntries(values),
    records: LEDGERS.map((name) => changes(before?.[name] ?? new Map(), now[name])),
    ...(before?.guests !== now.guests && {
      guests: {
        changed: new Map([...now.guests].filter(([name, guest]) => guest !== before?.guests.get(name))),
        gone: [...(before?.guests.keys() ?? [])].filter((name) => !now.guests.has(name)),
      },
    }),
  };
}

function changes(before: Ledger, now: Ledger): readonly LedgerRecord[] {
  if (before === now) return [];
  const removed = newRecords(now, before).filter(({ key }) => !now.has(key));
  return [...removed.map((record) => ({ ...record, value: null })), ...newRecords(before, now)];
}
