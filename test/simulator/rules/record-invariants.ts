/** Checks that every record that a daemon writes passes the validation of its readers, including the fields for display. */
import { handlingOf } from '#src/cluster/ledger/invalid-records.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import type { LedgerStore } from '#src/membership/ledger-store.ts';
import type { Incarnation } from '#src/membership/types.ts';

/** Records of other daemons are skipped, so that a test can damage a stored ledger. */
export function withRecordCheck(
  store: LedgerStore,
  writer: Incarnation,
  report: (description: string) => void,
): LedgerStore {
  return {
    load: store.load,
    save(state) {
      for (const record of state.records) {
        if (!sameIncarnation(record.stamp.epoch.incarnation, writer)) continue;
        const reading = handlingOf(record.key)?.kind.inspect(record.value);
        const field = reading?.invalid ?? reading?.ignored;
        if (field !== undefined)
          report(`the field "${field}" of ${record.key} is invalid: ${JSON.stringify(record.value)}`);
      }
      return store.save(state);
    },
  };
}
