/** Checks for services that have been disabled for a long time. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { picket } from '#src/conditions/picket.ts';
import { SNAPSHOT_SERVICE } from '#src/config/edit/held-guests.ts';
import { FORGOTTEN } from '#src/views/derived/errors.ts';
import type { Finding, HealthyArea } from './finding.ts';

export function disabledFindings({ services, at }: StatusDocument): readonly Finding[] {
  const about = { code: 'service.disabled', area: 'services', severity: 'warning', nodes: [] } as const;
  return services
    .filter(({ state, since }) => state === 'disabled' && at - since > FORGOTTEN)
    .map(({ id, since, why }) => ({
      ...about,
      since,
      ...(id.startsWith(SNAPSHOT_SERVICE)
        ? { text: `${id} still holds the disks of a snapshot`, steps: [picket('disk', 'list')] }
        : { text: `${id} is disabled: ${why}`, steps: [picket('enable', id)] }),
    }));
}

export function healthyServices(status: StatusDocument): readonly HealthyArea[] {
  if (status.view === null || status.services.length === 0) return [];
  const { members } = status.view;
  // The ledger keeps the last state of a lost node's services until that node is fenced.
  const stateOf = ({ state, owner }: ServiceStatus): string =>
    owner === null || members.includes(owner) ? state : `on ${owner}, which is lost`;
  const states = [...Map.groupBy(status.services, stateOf)];
  const counts = states.toSorted(([, a], [, b]) => b.length - a.length);
  return [{ area: 'services', text: counts.map(([state, all]) => `${all.length} ${state}`).join(', ') }];
}
