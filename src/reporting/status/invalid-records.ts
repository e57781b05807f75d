/** Reports the ledger records that are invalid. */
import { handlingOf } from '#src/cluster/ledger/invalid-records.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Ledger } from '#src/membership/types.ts';

/** The warnings contain no values, because a record may be of any size. */
export function invalidRecordWarnings(ledger: Ledger): readonly Condition[] {
  const warnings: Condition[] = [];
  for (const { key, value } of ledger.values()) {
    const handling = handlingOf(key);
    const field = handling?.kind.inspect(value)?.invalid;
    if (handling !== undefined && field !== undefined)
      warnings.push(condition('ledger.record-invalid', { key, field, repair: handling.remedy }));
  }
  return warnings;
}
