/** Helpers to inspect and tamper with the disk of a simulated node. */
import { decode, encode } from '#src/membership/ledger-store.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Advances time in small steps, because the condition may hold for only a millisecond. Throws on timeout. */
export async function stepUntil(world: World, holds: () => boolean): Promise<void> {
  for (let step = 0; step < 20_000; step++) {
    if (holds()) return;
    await world.run(0.2);
  }
  throw new Error('timed out waiting for the condition');
}

/** Returns the value of the record, or an empty object if there is none. */
export function entryOn({ disk }: SimHost, key: string): Readonly<Record<string, unknown>> {
  const bytes = disk.files.get(LEDGER)?.safe;
  const state = bytes === undefined ? undefined : decode(bytes);
  const value = state?.records.find((record) => record.key === key)?.value ?? {};
  return value as Readonly<Record<string, unknown>>;
}

/** Changes a record without the daemon's knowledge, stamped `later` changes ahead. Throws if there is no record. */
export function tamper(
  { disk }: SimHost,
  key: string,
  change: (value: Readonly<Record<string, unknown>>) => unknown,
  later = 0,
): void {
  const bytes = disk.files.get(LEDGER)?.safe;
  const state = bytes === undefined ? undefined : decode(bytes);
  if (state?.records.some((record) => record.key === key) !== true) throw new Error(`no record ${key}`);
  const records = state.records.map((record) =>
    record.key === key
      ? {
          key,
          stamp: { ...record.stamp, version: record.stamp.version + later },
          value: change(record.value as Readonly<Record<string, unknown>>),
        }
      : record,
  );
  const spoilt = encode({ ...state, records });
  disk.files.set(LEDGER, { now: spoilt, safe: spoilt });
}
