/** Provides what the standby checks (reporting/trials) need from the core. They fetch it, so the core never waits for them. */
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { ResourcesInUse, StandbyInput, SyncRound } from '#src/cluster/reporter/standby.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { exclusiveResources } from '#src/libvirt/exclusive-resources.ts';
import type { Ledger } from '#src/membership/types.ts';
import { nameConflicts } from '#src/preflight/guests/findings.ts';
import type { DeviceCheck } from './device-check.ts';
import type { TextStore } from './text-store.ts';

export interface StandbyInputs {
  /** Records a round. Without a result, the guest is no longer managed. `local` is its definition in libvirt. */
  polled(guest: string, result?: { readonly silent?: string | undefined }, local?: string): void;
  /** The last round of each guest, if its number is higher than `after`. */
  rounds(after: number): readonly SyncRound[];
  of(guests: readonly string[]): Promise<readonly StandbyInput[]>;
  /** Includes the guests on this host that Picket does not manage. */
  resourcesInUse(): ResourcesInUse;
}

export interface StandbyInputsDeps {
  readonly ledger: () => Ledger;
  readonly store: Pick<TextStore, 'read'>;
  readonly devices: Pick<DeviceCheck, 'refresh' | 'findings'>;
  readonly deleted?: (guest: string) => Promise<readonly string[]>;
  /** The live XML of the guests on this host. */
  readonly running: () => Iterable<readonly [guest: string, xml: string | undefined]>;
}

export function createStandbyInputs(deps: StandbyInputsDeps): StandbyInputs {
  const { ledger, store, devices, running } = deps;
  const rounds = new Map<string, SyncRound>();
  const definitions = new Map<string, string>();
  let count = 0;
  return {
    polled(guest, result, local) {
      if (local === undefined) definitions.delete(guest);
      else definitions.set(guest, local);
      if (result === undefined) rounds.delete(guest);
      else rounds.set(guest, { guest, number: ++count, isSilent: result.silent !== undefined });
    },
    rounds: (after) => [...rounds.values()].filter(({ number }) => number > after),
    async of(guests) {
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
        const local = definitions.get(guest) ?? definition;
        const twin =
          local === definition
            ? []
            : nameConflicts(parseDomain(local ?? '')?.uuid, parseDomain(definition ?? '')?.uuid);
        inputs.push({
          guest,
          digest,
          definition,
          devices: [...twin, ...found],
          deleted: deleted[index] ?? [],
        });
      }
      return inputs;
    },
    resourcesInUse: () =>
      [...running()].map(([guest, xml]) => [guest, xml === undefined ? [] : exclusiveResources(xml)]),
  };
}
