/** Emits the events for changes to a part's own records, as cluster/events/ledger-events.ts does for those of the core. */
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';
import type { PartContext } from './part.ts';

/** Returns the function to call after each change. `eventsOf` must return nothing for a record with the same value. */
export function followRecords(
  { state, memo, emit }: PartContext,
  isOwn: (key: string) => boolean,
  eventsOf: (key: string, before: Ledger, after: Ledger) => readonly EventFields[],
): () => void {
  const reported = memo<readonly LedgerRecord[]>('records');
  return () => {
    const { view, committed } = state;
    if (view === undefined) return;
    const records = [...committed.values()].filter(({ key }) => isOwn(key));
    const last = reported.get();
    const before = toLedger(last ?? records.filter(({ stamp }) => !sameEpoch(stamp.epoch, view.epoch)));
    const changed = records.filter((record) => before.get(record.key) !== record);
    if (changed.length > 0 || records.length !== last?.length) reported.set(records);
    for (const event of changed.flatMap(({ key }) => eventsOf(key, before, committed)))
      emit(event, 'cluster');
  };
}
