/** Derives the states of services: failed, down, unknown, flapping, partial, frozen and in transition. */
import { type State, state } from '#src/api/state-condition.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { by, inState } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import { waitsOf } from '../conditions.ts';

const TRANSITIONAL = ['starting', 'stopping', 'recovering', 'recoverable', 'checking'];

export function serviceStates(service: ServiceStatus, status: StatusDocument): readonly State[] {
  const { id, owner, since, unsteady, partial = [], frozenBy } = service;
  const about = { service: id, ...(owner !== null && { node: owner }) };
  const found = [...outage(service, status)];
  if (unsteady !== undefined) {
    const { node, count, why: cause } = unsteady;
    const text = `${id} keeps failing on ${node} (${count} times): ${cause}`;
    const facts = { service: id, node, cause, since: unsteady.since };
    found.push(state('service.unstable', text, facts, [flappingRemedy(service, status)]));
  } else if (TRANSITIONAL.includes(service.state))
    found.push(state('service.in-transition', `${id} ${inState(service.state)}`, { ...about, since }));
  for (const { resource, state: partState, why: cause } of partial) {
    const what =
      partState === 'may-run'
        ? `${resource} of ${id} may still be running`
        : `${id} is running without ${resource}`;
    const facts = { ...about, resource, cause, since };
    found.push(state('service.partial', `${what}: ${cause}`, facts, [picket('repair', id)]));
  }
  if (service.frozen) {
    const text = `${id} is frozen${by(frozenBy?.who ?? '')}; a frozen service is not monitored, restarted or moved, and may be down`;
    found.push(state('service.unmanaged', text, { ...about, since: frozenBy?.since }, [picket('thaw', id)]));
  }
  return found;
}

function outage(service: ServiceStatus, { view, nodes }: StatusDocument): readonly State[] {
  const { id, state: current, owner, since, why, steps = [], only, lastKnown } = service;
  const about = { service: id, ...(owner !== null && { node: owner }), since };
  if (lastKnown?.state === 'disabled') return [];
  const isOwnerLost = nodes.some(({ name, standing }) => name === owner && standing === 'lost');
  if (view === null || lastKnown !== undefined || isOwnerLost)
    return [state('service.unknown', `${id} may be down: ${isOwnerLost ? `${owner} is lost` : why}`, about)];
  const cause = service.summary ?? why;
  // The state `unknown` was set by a newer version of Picket.
  if (current === 'failed' || current === 'error' || current === 'unknown') {
    const summary = `${id} ${inState(current)}${owner === null ? '' : ` on ${owner}`}`;
    const remedy = steps.length > 0 ? steps : [picket('explain', id)];
    return [state('service.failed', `${summary}: ${cause}`, { ...about, summary, cause }, remedy)];
  }
  // An instance that is bound to an offline node is not expected to run.
  const isExpected = only === undefined || view.members.includes(only);
  if (!isExpected || (current !== 'stopped' && current !== 'uninitialized')) return [];
  if (service.yieldedTo !== undefined) {
    const text = `${id} is stopped because it yields to ${service.yieldedTo.join(', ')}; it starts automatically when a node is free`;
    return [state('service.yielded', text, about)];
  }
  const summary = `${id} is not running`;
  return [state('service.down', `${summary}: ${cause}`, { ...about, summary, cause }, [picket('why', id)])];
}

/** Returns the command that `picket status` suggests for a flapping service, but never `picket disable`. */
function flappingRemedy({ id, owner, only }: ServiceStatus, status: StatusDocument): Step {
  const wait = waitsOf(status).find(({ service }) => service === id);
  if (wait !== undefined)
    return wait.steps.find(({ command }) => command[1] !== 'disable') ?? picket('explain', id);
  if (owner === null) return picket('enable', id);
  const canMove = (status.view?.members.length ?? 0) > 1 && only === undefined;
  return picket(canMove ? 'move' : 'explain', id);
}
