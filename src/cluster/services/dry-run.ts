/**
 * Runs the real placement, moves and drain on a copy of the coordinator's services. The copy stores and sends nothing,
 * and its operations complete immediately.
 */
import type { PlannedMove } from '#src/api/types/move-plans.ts';
import type { Clock } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeId } from '#src/membership/types.ts';
import { stopsFirst } from '#src/resources/rules/dependents.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { displacedBy } from '#src/resources/rules/yielding.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { REVIEW_AFTER_MS, type ServiceController, type ServiceControllerDeps } from './controller.ts';
import { pendingOrder } from './order-outcome.ts';

export interface DryRunDeps extends Pick<NodeContext, 'clock' | 'nodeName'> {
  readonly services: Pick<ServiceController, 'copy'>;
  readonly members: ReadonlySet<NodeId>;
  readonly standby: ServiceControllerDeps['standby'];
  /** Why that migration is known to fail. */
  readonly migrationFault: (service: string, from: NodeId, to: NodeId) => string | undefined;
}

export interface DryRun extends Pick<ServiceControllerDeps, 'clock' | 'perform'> {
  readonly services: ServiceController;
  /** Places and moves services, and completes their operations. Returns false if there was nothing to complete. */
  step(): boolean;
  /** Repeats `step` until the services are at rest. */
  settle(): void;
  /** What has happened to the running services, in order. */
  moves(): readonly PlannedMove[];
  /** The services that were not running before, and are now. */
  started(): readonly string[];
  /** Why a migration of the service has failed in this run. */
  failure(service: string): string | undefined;
}

/** A limit for placement rules that would move a service back and forth. */
export const STEPS_PER_SERVICE = 20;

export function createDryRun(deps: DryRunDeps): DryRun {
  const { members, nodeName } = deps;
  const due: (() => void)[] = [];
  const clock: Clock = {
    now: () => deps.clock.now(),
    wall: () => deps.clock.wall(),
    // No time passes, except for the short delay before the controller's optional moves.
    after(delay, run) {
      if (delay === REVIEW_AFTER_MS) due.push(run);
      return () => {};
    },
  };
  const never = (): Promise<never> => new Promise(() => {});
  const services = deps.services.copy({
    clock,
    standby: deps.standby,
    submit: never,
    perform: never,
    changed: () => {},
    reportMigrationProgress: () => {},
    shutdown: { advance: () => false, stopsFirst: () => [] },
  });
  /** The entry with which each service began its first operation. */
  const begun = new Map<string, ServiceEntry>();
  const stopped = new Set<string>();
  const failures = new Map<string, string>();

  /** The event that ends the service's operation. Undefined if it has none, or must wait for another service. */
  function completion(id: string, entry: ServiceEntry): ServiceEvent | undefined {
    const { index } = services;
    const { owner: node, migration } = entry;
    if (!members.has(node)) return undefined;
    if (pendingOrder(entry)?.type === 'stop')
      return stopsFirst(index, id, node, () => false).length > 0 ? undefined : { type: 'stopped', node };
    const to = migration?.to ?? node;
    if (displacedBy(index, [index.find(id) ?? []].flat(), to).length > 0) return undefined;
    if (entry.state === 'starting') return { type: 'started', node };
    if (entry.state !== 'migrating') return undefined;
    const fault = deps.migrationFault(id, node, to);
    return {
      type: 'migrated',
      node,
      to,
      outcome: fault === undefined ? 'moved' : 'stayed',
      reason: fault ?? '',
    };
  }

  function step(): boolean {
    services.evaluate();
    for (const run of due.splice(0)) run();
    const owned = services.index.where(({ owner }) => owner !== 0);
    const ending = owned.flatMap(({ id }) => {
      const entry = services.entry(id);
      const event = entry && completion(id, entry);
      return entry === undefined || event === undefined ? [] : [{ id, entry, event }];
    });
    for (const { id, entry, event } of ending) {
      if (!begun.has(id)) begun.set(id, entry);
      if (event.type === 'stopped') stopped.add(id);
      if (event.type === 'migrated' && event.outcome === 'stayed') failures.set(id, event.reason);
      services.apply(id, event);
      // A real node would now release the guest's storage.
      services.dropDoubts(id);
    }
    return ending.length > 0;
  }

  function settle(): void {
    let steps = STEPS_PER_SERVICE * services.index.services.length;
    while (steps > 0 && step()) steps -= 1;
  }

  // The operations that are already in progress do not belong to the plan.
  settle();
  for (const record of [begun, stopped, failures]) record.clear();

  return {
    services,
    clock,
    perform: never,
    step,
    settle,
    moves: () =>
      [...begun].flatMap(([service, { state, owner: from, why }]): readonly PlannedMove[] => {
        const owner = services.entry(service)?.owner ?? 0;
        if (state === 'starting' || (owner === from && !stopped.has(service))) return [];
        const action = owner === 0 ? 'stop' : stopped.has(service) ? 'restart' : 'migrate';
        const to = owner === 0 ? null : nodeName(owner);
        return [{ service, action, from: nodeName(from), to, why }];
      }),
    started: () => [...begun].flatMap(([id, { state }]) => (state === 'starting' ? id : [])),
    failure: (id) => failures.get(id),
  };
}
