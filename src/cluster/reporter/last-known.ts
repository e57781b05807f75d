/** A node without a view or without quorum may have outdated information, so it reports every service as unknown. */
import type { ServiceStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { isServiceKey } from '#src/cluster/ledger/records.ts';
import type { Ledger, NodeRecord } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { CoreState } from './view.ts';

export function withLastKnown(
  services: readonly ServiceStatus[],
  { view, ledger, quorum }: Pick<CoreState, 'view' | 'ledger' | 'quorum'>,
): readonly ServiceStatus[] {
  const at = view === undefined || !quorum.quorate ? lastChange(ledger) : undefined;
  if (at === undefined) return services;
  // A service that needs a cleanup keeps its state and its remedy, because the cleanup does not require quorum.
  const isKnown = ({ id, state }: ServiceStatus): boolean =>
    !ledger.has(id) || (view !== undefined && (state === 'failed' || state === 'error'));
  return services.map((service) => (isKnown(service) ? service : asLastKnown(service, at)));
}

/** Time of the last change in the ledger, wall-clock ms; undefined when the ledger has none. */
export function lastChange(ledger: Ledger): Millis | undefined {
  const times = [...ledger].flatMap(([key, { value }]) => {
    const dated = isServiceKey(key) || key.startsWith('node:');
    return dated ? ((value as ServiceEntry | NodeRecord | null)?.since ?? 0) : [];
  });
  const last = Math.max(0, ...times);
  return last === 0 ? undefined : last;
}

export function asLastKnown(service: ServiceStatus, at: Millis): ServiceStatus {
  const { id, state, owner, lastOwner, frozen, frozenBy, only, restarts, since } = service;
  return {
    id,
    state: 'unknown',
    lastKnown: { state, owner, at },
    owner: null,
    lastOwner: owner ?? lastOwner,
    frozen,
    ...(frozenBy && { frozenBy }),
    ...(only !== undefined && { only }),
    restarts,
    since,
    why: `last known: ${state}${owner === null ? '' : ` on ${owner}`}`,
  };
}
