/** Checks for services that have failed, are flapping, are frozen, or have been disabled for a long time. */

import type { MemberLook } from '#src/api/types/doctor.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { by } from '#src/conditions/format.ts';
import { waitsOf, withoutRemedy } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import { stuckText } from '../status/services.ts';
import { type Finding, FORGOTTEN, type Well } from './finding.ts';

export function serviceFindings(status: StatusDocument): readonly Finding[] {
  return status.services.flatMap((service) => findingsFor(service, status));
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
    return { area: 'services', severity: 'error', nodes: [node], text, steps };
  });
}

function findingsFor(service: ServiceStatus, status: StatusDocument): readonly Finding[] {
  const { at } = status;
  const { id, state, owner, since, why, steps = [], unsteady, frozen, partial = [] } = service;
  const about = { area: 'services', nodes: owner === null ? [] : [owner], since } as const;
  const found: Finding[] = [];
  const add = (severity: Finding['severity'], text: string, verb: string): void => {
    found.push({ ...about, severity, text, steps: [picket(verb, id)] });
  };
  if (state === 'failed' || state === 'error') {
    // The steps include `enable`, because a service that is only disabled is easily forgotten.
    const text = `${stuckText(service)}: ${service.summary ?? withoutRemedy(why, steps)}`;
    const remedy = steps.length > 0 ? steps : [picket('explain', id)];
    found.push({ ...about, severity: 'error', text, steps: remedy });
  } else if (unsteady !== undefined) {
    const { node, count, why: cause } = unsteady;
    const text = `${id} keeps failing on ${node} (${count} times): ${cause}`;
    const steps = [flappingRemedy(service, status)];
    found.push({ ...about, nodes: [node], since: unsteady.since, severity: 'error', text, steps });
  } else if (state === 'disabled' && at - since > FORGOTTEN) {
    add('warning', `${id} is disabled: ${why}`, 'enable');
  }
  for (const { resource, state: partState, why: cause } of partial) {
    const what =
      partState === 'may-run'
        ? `${resource} of ${id} may still be running`
        : `${id} is running without ${resource}`;
    add('error', `${what}: ${cause}`, 'repair');
  }
  if (frozen) {
    const { since: _, ...rest } = about;
    const { who = '', since: from } = service.frozenBy ?? {};
    const text = `${id} is frozen${by(who)}; a frozen service is not monitored, restarted or moved, and may be down`;
    const when = from === undefined ? {} : { since: from };
    found.push({ ...rest, ...when, severity: 'warning', text, steps: [picket('thaw', id)] });
  }
  return found;
}

/** Returns the command that `picket status` suggests for a flapping service, but never `picket disable`. */
function flappingRemedy({ id, owner, only }: ServiceStatus, status: StatusDocument): Step {
  const wait = waitsOf(status).find(({ service }) => service === id);
  if (wait !== undefined)
    return wait.steps.find(({ command }) => command[1] !== 'disable') ?? picket('explain', id);
  if (owner === null) return picket('enable', id);
  const canMove = (status.view?.members.length ?? 0) > 1 && only === undefined;
  return picket(canMove ? 'relocate' : 'explain', id);
}

export function healthyServices(status: StatusDocument): readonly Well[] {
  if (status.view === null || status.services.length === 0) return [];
  const { members } = status.view;
  // The ledger keeps the last state of a lost node's services until that node is fenced.
  const stateOf = ({ state, owner }: ServiceStatus): string =>
    owner === null || members.includes(owner) ? state : `on ${owner}, which is lost`;
  const states = [...Map.groupBy(status.services, stateOf)];
  const counts = states.toSorted(([, a], [, b]) => b.length - a.length);
  return [{ area: 'services', text: counts.map(([state, all]) => `${all.length} ${state}`).join(', ') }];
}
