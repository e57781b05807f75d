/**
 * Why services wait is known to the coordinator alone. Where another node is asked for its status, the coordinator's
 * words are added, so that every node tells the same.
 */

import type { ControlClient } from '#src/api/client.ts';
import {
  type Explanation,
  endsWhen,
  type ServiceStatus,
  type StatusDocument,
  type Wait,
} from '#src/api/types/status.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';

/** States in which a service may wait for a node, or for others to stop. */
const WAITING = ['stopped', 'recovering', 'starting', 'stopping'];
/** More services are not asked about: one screen could not tell it. */
const ASKED = 50;
/** A coordinator that hangs must not keep anybody from reading the rest. */
const PATIENCE: Millis = 1_500;

export async function withCoordinatorsWaits(
  status: StatusDocument,
  client: Pick<ControlClient, 'explain'>,
  clock: Clock,
): Promise<StatusDocument> {
  const open = silentServices(status);
  if (open.length === 0) return status;
  const answers = Promise.all(open.map(({ id }) => client.explain(id).catch(() => [])));
  const explanations = await Promise.race([answers, pause(clock, PATIENCE).then(() => [])]);
  const waits = explanations.flat().flatMap((one) => {
    const service = open.find(({ id }) => id === one.service);
    return service === undefined ? [] : waitOf(service, one);
  });
  if (waits.length === 0) return status;
  const known = status.waits.filter((wait) => !isReferral(wait, status));
  return { ...status, waits: [...known, ...waits] };
}

/** Whether the wait only says which node knows more. */
function isReferral({ steps = [] }: Wait, { view }: StatusDocument): boolean {
  return steps.some(({ command, on }) => on === view?.coordinator && command.join(' ') === 'picket status');
}

function silentServices({ view, node, services, waits }: StatusDocument): readonly ServiceStatus[] {
  if (view === null || view.coordinator === node || !view.mayStart) return [];
  const told = new Set(waits.map(({ service }) => service));
  return services.filter(({ id, state }) => WAITING.includes(state) && !told.has(id)).slice(0, ASKED);
}

function waitOf({ id, since, why }: ServiceStatus, { state, owner, waits }: Explanation): readonly Wait[] {
  if (waits === null) return [];
  const isFailed = state === 'recovering' && owner !== null;
  const isPlaced = isFailed || state === 'starting' || state === 'stopping';
  const cause = isFailed ? `; it has to: ${why}` : '';
  const what = isPlaced ? `${id} ${waits}${cause}` : `${id} waits for a node: ${waits}`;
  const ends = advise`nothing of this stands against it any more; node by node: ${picket('explain', id)}`;
  return [{ what, service: id, since, until: null, ...endsWhen(ends) }];
}
