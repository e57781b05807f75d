/**
 * Why services wait is known to the coordinator alone. Where another node is asked for its status, the coordinator's
 * words are added, so that every node tells the same.
 */

import type { ControlClient } from '#src/api/client.ts';
import type { Explanation, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { condition, hasCode, textFields } from '#src/conditions/catalog.ts';
import { conditionsOf } from '#src/conditions/legacy.ts';
import type { Condition } from '#src/conditions/types.ts';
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
  const conditions = [...conditionsOf(status).filter((one) => !hasCode(one, 'service.undecided')), ...waits];
  return { ...status, conditions, waits: textFields(conditions).waits };
}

function silentServices({ view, node, services, waits }: StatusDocument): readonly ServiceStatus[] {
  if (view === null || view.coordinator === node || !view.mayStart) return [];
  const told = new Set(waits.map(({ service }) => service));
  return services.filter(({ id, state }) => WAITING.includes(state) && !told.has(id)).slice(0, ASKED);
}

function waitOf(
  { id, since, why }: ServiceStatus,
  { state, owner, waits }: Explanation,
): readonly Condition[] {
  if (waits === null) return [];
  const isFailed = state === 'recovering' && owner !== null;
  const isPlaced = isFailed || state === 'starting' || state === 'stopping';
  const cause = isFailed ? `${waits}; it has to: ${why}` : waits;
  return [condition('service.explained', { service: id, cause, isPlaced, since })];
}
