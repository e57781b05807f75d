/** Reports services that fail to start after a push, because the operator expects the services to run as well. */
import type { ConfigPushResult } from '#src/api/types/config-results.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';

export interface StartsDeps extends Pick<NodeContext, 'clock' | 'nextChange'> {
  readonly services: () => Pick<ServiceController, 'entry' | 'unplaced' | 'isPassing'>;
  /** Whether another service is about to release the resource that this service is waiting for. */
  readonly isNext: (service: string) => boolean;
  /** Services that already have a line in the result. */
  readonly reported: readonly string[];
  /** Whether the version is still active and this node is still the coordinator. */
  readonly isCurrent: () => boolean;
}

/** How long to wait for starts. Most finish in this time, and `picket status` shows the rest. */
const LONGEST_START_MS: Millis = 60_000;

/** Adds a line to the result for each service that did not start. Never rejects. */
export async function withStarts(
  done: ConfigPushResult,
  touched: readonly string[],
  { services, isNext, reported, nextChange, isCurrent, clock }: StartsDeps,
): Promise<ConfigPushResult> {
  const isStarting = (id: string): boolean => {
    const entry = services().entry(id);
    if (entry === undefined || entry.held || entry.frozen) return false;
    if (['started', 'disabled', 'failed', 'error'].includes(entry.state)) return false;
    if (entry.owner !== 0 || isNext(id)) return true;
    return services().unplaced(id) === undefined || services().isPassing(id);
  };
  const end = clock.now() + LONGEST_START_MS;
  while (isCurrent() && clock.now() < end && touched.some(isStarting)) await nextChange();
  if (!isCurrent()) return done;
  const idle = touched.flatMap((id) => {
    const entry = services().entry(id);
    if (entry === undefined || isStarting(id)) return [];
    const isStuck = entry.state === 'failed' || entry.state === 'error';
    const why = isStuck ? entry.why : services().unplaced(id);
    return why === undefined ? [] : [{ id, why }];
  });
  if (idle.length === 0) return done;
  const what = idle.length === 1 ? '1 service did not' : `${idle.length} services did not`;
  const unreported = idle.filter(({ id }) => !reported.includes(id));
  return {
    ...done,
    message: `${done.message}; ${what} start: ${idle.map(({ id }) => id).join(', ')}`,
    problems: [...done.problems, ...unreported.map(({ id, why }) => `${id} did not start: ${why}`)],
  };
}
