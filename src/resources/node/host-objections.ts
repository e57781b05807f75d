/** Detects conflicts between new services and this host, such as a service address that belongs to the host. */
import type { Clock } from '#src/base/ports.ts';
import { forEachLimited } from '#src/base/queue.ts';
import { mapInSlices, startSlices } from '#src/base/time-slices.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { ResourceRunner } from './resource-runner.ts';

export interface HostObjection {
  readonly service: string;
  readonly resource: ResourceConfig;
  readonly why: string;
}

/** Each check may start a program, and hundreds of concurrent programs would delay the heartbeats. */
const CONCURRENCY = 4;

/** Skips resources that are unchanged from the active services in `before`, which may run here. Never rejects. */
export async function hostObjections(
  clock: Clock,
  runner: Pick<ResourceRunner, 'objection'>,
  before: readonly ServiceConfig[],
  next: readonly ServiceConfig[],
): Promise<readonly HostObjection[]> {
  const known = new Set((await mapInSlices(clock, before, (one) => startOrder(one).map(identityOf))).flat());
  const changed = await mapInSlices(clock, next, (service) =>
    startOrder(service)
      .filter((resource) => !known.has(identityOf(resource)))
      .map((resource) => ({ service: service.id, resource })),
  );
  const asked = changed.flat();
  const nextSlice = startSlices(clock);
  const reasons: (string | undefined)[] = [];
  await forEachLimited(asked.entries(), CONCURRENCY, async ([index, { service, resource }]) => {
    await nextSlice();
    reasons[index] = await runner.objection(service, resource);
  });
  return asked.flatMap((one, index) => {
    const why = reasons[index];
    return why === undefined ? [] : [{ ...one, why }];
  });
}

/** Whether the service still contains the resource that caused the objection. */
export function stillApplies({ resource }: HostObjection, service: ServiceConfig | undefined): boolean {
  return service !== undefined && startOrder(service).some((one) => identityOf(one) === identityOf(resource));
}

function identityOf({ type, name, attributes }: ResourceConfig): string {
  return JSON.stringify([type, name, attributes]);
}
