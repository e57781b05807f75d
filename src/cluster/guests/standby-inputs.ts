/** Provides what the standby checks (reporting/trials) need from the core. They fetch it, so the core never waits for them. */
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { StandbyInput } from '#src/cluster/reporter/standby.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { DeviceCheck } from './device-check.ts';
import type { TextStore } from './text-store.ts';

export type StandbyInputs = (guests: readonly string[]) => Promise<readonly StandbyInput[]>;

export interface StandbyInputsDeps {
  readonly ledger: () => Ledger;
  readonly store: Pick<TextStore, 'read'>;
  readonly devices: Pick<DeviceCheck, 'refresh' | 'findings'>;
  readonly deleted?: (guest: string) => Promise<readonly string[]>;
}

export function createStandbyInputs(deps: StandbyInputsDeps): StandbyInputs {
  const { ledger, store, devices } = deps;
  return async (guests) => {
    const digests = guests.map((guest) => [guest, guestRecord(ledger(), guest)?.digest ?? ''] as const);
    const stored = new Map<string, string>();
    for (const [guest, digest] of digests) {
      const definition = await store.read(digest);
      if (definition !== undefined) stored.set(guest, definition);
    }
    // One hung storage pool can block the joint examination. Each guest then gets its own.
    const isRefreshed = await devices.refresh(stored);
    const deleted = await Promise.all(guests.map(async (guest) => deps.deleted?.(guest)));
    const inputs: StandbyInput[] = [];
    for (const [index, [guest, digest]] of digests.entries()) {
      const definition = stored.get(guest);
      const found = definition === undefined ? [] : await devices.findings(guest, definition, isRefreshed);
      inputs.push({ guest, digest, definition, devices: found, deleted: deleted[index] ?? [] });
    }
    return inputs;
  };
}
