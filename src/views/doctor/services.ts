/** Checks for services that have been disabled for a long time, or are active where they should not be. */

import type { MemberLook } from '#src/api/types/doctor.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { picket } from '#src/conditions/picket.ts';
import { type Finding, FORGOTTEN, type HealthyArea } from './finding.ts';

export function disabledFindings({ services, at }: StatusDocument): readonly Finding[] {
  const about = { code: 'service.disabled', area: 'services', severity: 'warning', nodes: [] } as const;
  return services
    .filter(({ state, since }) => state === 'disabled' && at - since > FORGOTTEN)
    .map(({ id, since, why }) => ({
      ...about,
      since,
      text: `${id} is disabled: ${why}`,
      steps: [picket('enable', id)],
    }));
}

/** Copies that the node found during this run of doctor, before the periodic probe has reported them. */
export function strayFindings(node: string, { strays = [], status }: MemberLook): readonly Finding[] {
  return strays.map(({ service, resources }) => {
    const owner = status.services.find(({ id }) => id === service)?.owner ?? null;
    const text =
      owner === null
        ? `${service} should be stopped, but is active on ${node} (${resources.join(', ')})`
        : `${service} is also active on ${node} (${resources.join(', ')}), although ${owner} owns it`;
    const steps = [{ ...picket('test', 'stop', service), on: node }];
    return { code: 'service.stray', area: 'services', severity: 'error', nodes: [node], text, steps };
  });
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
