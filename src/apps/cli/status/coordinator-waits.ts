/**
 * Only the coordinator has the reasons why services are waiting. This module fetches them and adds them to the status
 * of any other node, so that `picket status` shows the same reasons everywhere.
 */
import type { ControlClient } from '#src/api/client.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import { hasCode, textFields } from '#src/conditions/catalog.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';

/** The states in which a service may be waiting for a node, or for other services to stop. */
const WAITING = ['stopped', 'recovering', 'starting', 'stopping'];
/** More services than this would not fit on a screen. */
const MAX_QUERIES = 50;
/** A hung coordinator must not hold up the rest of the status. */
const TIMEOUT_MS: Millis = 1_500;

export async function withCoordinatorsWaits(
  status: StatusDocument,
  client: Pick<ControlClient, 'explain'>,
  clock: Clock,
): Promise<StatusDocument> {
  const unexplained = unexplainedServices(status);
  if (unexplained.length === 0) return status;
  const answers = Promise.all(unexplained.map(({ id }) => client.explain(id).catch(() => [])));
  const explanations = (await waitAtMost(clock, TIMEOUT_MS, answers)) ?? [];
  const waits = explanations.flat().flatMap((one) => {
    const service = unexplained.find(({ id }) => id === one.service);
    return service === undefined ? [] : waitOf(service, one);
  });
  if (waits.length === 0) return status;
  const conditions = [
    ...(status.conditions ?? []).filter((one) => !hasCode(one, 'service.undecided')),
    ...waits,
  ];
  return { ...status, conditions, waits: textFields(conditions).waits };
}

function unexplainedServices({ view, node, services, waits }: StatusDocument): readonly ServiceStatus[] {
  if (view === null || view.coordinator === node || !view.mayStart) return [];
  const explained = new Set(waits.map(({ service }) => service));
  return services
    .filter(
      ({ id, state, yieldedTo }) => WAITING.includes(state) && yieldedTo === undefined && !explained.has(id),
    )
    .slice(0, MAX_QUERIES);
}

function waitOf(
  { id, since, why }: ServiceStatus,
  { state, owner, waits }: Explanation,
): readonly Condition[] {
  if (waits === null) return [];
  const isFailed = state === 'recovering' && owner !== null;
  const isPlaced = isFailed || state === 'starting' || state === 'stopping';
  const cause = isFailed ? `${waits}; reason for the recovery: ${why}` : waits;
  return [condition('service.explained', { service: id, cause, isPlaced, since })];
}
