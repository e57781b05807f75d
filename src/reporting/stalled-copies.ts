/** Reads the members' reports of disks under DRBD that hang or are extremely slow. */
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import type { PartContext } from './part.ts';

export function hasStalledCopy(
  { state, ledger }: PartContext,
  service: string,
  faults: readonly string[] = ['hung'],
): boolean {
  return (state.view?.members ?? []).some(({ id }) =>
    faults.includes(prerequisiteRecordOf(ledger(), id)?.services[service]?.copy?.fault ?? ''),
  );
}
