/**
 * This node's part in a live migration, as the target or as the source. Neither result shows where the service ends up
 * running, so the coordinator probes both nodes afterwards.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { AgentRegistry, GuestAction, Switchover } from '#src/config/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { migrantOf } from '#src/resources/migratable.ts';
import { type Local, step } from './local-machine.ts';
import type { ProbeResult, TreeResult } from './local-types.ts';
import type { Monitoring } from './monitoring.ts';
import type { Order } from './order-queue.ts';
import type { ResourceRunner, Work } from './resource-runner.ts';
import { treeFailure } from './tree-runner.ts';

export interface LocalMigrationDeps {
  readonly runner: Pick<ResourceRunner, 'share' | 'prepare' | 'migrate'>;
  readonly registry: AgentRegistry;
  readonly monitoring: Pick<Monitoring, 'end'>;
  /** Returns the service as configured when the command arrived, which is how it runs on the source. */
  readonly startsAs: (service: Local, order: Order) => ServiceConfig | undefined;
  readonly probeService: (service: Local, order: Order) => Promise<ProbeResult>;
  /** Records a configuration that changed while the command was queued, which the next daemon needs after a crash. */
  readonly noteConfig: (service: Local, order: Order) => Promise<void>;
}

type LocalMigration = Record<
  'prepare' | 'migrate',
  (service: Local, order: Order, work: Work) => Promise<TreeResult>
>;

const NOT_MIGRATABLE = 'this version of Picket cannot migrate the service as it is configured on that node';
const INTERRUPTED = 'interrupted by a stop';

export function createLocalMigration(deps: LocalMigrationDeps): LocalMigration {
  const { runner } = deps;

  async function prepare(service: Local, order: Order, work: Work): Promise<TreeResult> {
    const found = await deps.probeService(service, order);
    // Refuse if anything is left from an earlier migration, because it could still disappear or start running.
    if (found.state !== 'stopped')
      return treeFailure(found.reason || `the service is already ${found.state} on the target`);
    const config = deps.startsAs(service, order);
    if (config === undefined) return treeFailure('the service is not configured on this node');
    const migrant = migrantOf(config, deps.registry);
    if (migrant === undefined) return treeFailure(NOT_MIGRATABLE);
    await deps.noteConfig(service, order);
    step(service, 'await');
    service.active = config;
    const { guest, underlying: storage } = migrant;
    // Resources that were shared before a failure are stopped here when the migration is abandoned.
    for (const resource of storage) {
      if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
      const shared = await runner.share(resource, work);
      if (!shared.ok) return treeFailure(`${resource.id}: ${shared.reason}`);
    }
    if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
    const result = await runner.prepare(guest, work, order.progressed?.target);
    return result.ok ? { ok: true } : treeFailure(`${guest.id}: ${result.reason}`);
  }

  async function migrate(service: Local, order: Order, work: Work): Promise<TreeResult> {
    const { active } = service;
    const { progressed } = order;
    if (service.phase !== 'running' || active === undefined || progressed === undefined)
      return treeFailure('the service is not known to be running on the source');
    // This uses `active` instead of cluster.xml, because resources from an earlier version may still be running.
    const guest = migrantOf(active, deps.registry)?.guest;
    if (guest === undefined) return treeFailure(NOT_MIGRATABLE);
    await deps.monitoring.end(service.id);
    step(service, 'leave');
    if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
    const result = await runner.migrate(guest, work, progressed);
    return result.ok ? { ok: true } : treeFailure(`${guest.id}: ${result.reason}`);
  }

  return { prepare, migrate };
}

/**
 * Resolves with the result of `migrate`, or as soon as its agent has proven the handover. In that case the command stays
 * in the service's queue, so a probe or a stop still waits until the source has released the guest.
 */
export function untilHandover(
  clock: Pick<Clock, 'now'>,
  migrate: (switchover: Switchover) => Promise<TreeResult>,
): Promise<TreeResult> {
  const { promise, resolve, reject } = Promise.withResolvers<TreeResult>();
  let pausedAt: Millis | undefined;
  const success = (): Extract<TreeResult, { ok: true }> =>
    // On the wire, a duration of 0 means that it is unknown.
    pausedAt === undefined ? { ok: true } : { ok: true, pausedFor: Math.ceil(clock.now() - pausedAt) || 1 };
  migrate({
    paused() {
      pausedAt = clock.now();
    },
    handedOver: () => resolve({ ...success(), handover: 'running' }),
  }).then((result) => resolve(result.ok ? success() : result), reject);
  return promise;
}

/** Grants the migration target access to the guest's storage. This stops nothing, so it bypasses the queue. */
export async function lendStorage(
  runner: Pick<ResourceRunner, 'lend'>,
  registry: AgentRegistry,
  { id, active }: Pick<Local, 'id' | 'active'>,
): Promise<TreeResult> {
  for (const resource of (active && migrantOf(active, registry)?.underlying) ?? []) {
    const lent = await runner.lend(id, resource);
    if (!lent.ok) return treeFailure(`${resource.id}: ${lent.reason}`);
  }
  return { ok: true };
}

/** Applies the action to every guest of the service, even if it fails for one of them. */
export async function controlGuests(
  runner: Pick<ResourceRunner, 'control'>,
  config: ServiceConfig | undefined,
  action: GuestAction,
): Promise<TreeResult> {
  if (config === undefined) return treeFailure('the service is not configured on this node');
  const results = await Promise.all(startOrder(config).map((one) => runner.control(config.id, one, action)));
  const failure = results.find((result) => !result.ok);
  return failure === undefined ? { ok: true } : treeFailure(failure.reason);
}
