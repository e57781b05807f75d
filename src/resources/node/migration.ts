/**
 * This node's part in a live migration: it prepares for a service that is to arrive, or sends away one that runs here.
 * Neither tells where the service runs in the end: for that, both nodes are looked at.
 */
import type { GuestAction } from '#src/agents/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { ProcessId } from '#src/host/ports.ts';
import type { Migrant } from '#src/resources/migratable.ts';
import type { LocalPhase, LocalStep } from './local-machine.ts';
import { type ProbeResult, type TreeResult, treeFailure } from './local-types.ts';
import type { Monitoring } from './monitoring.ts';
import type { Order } from './order-queue.ts';
import type { ResourceRunner, Work } from './resource-runner.ts';

export interface Migrating {
  readonly id: string;
  readonly phase: LocalPhase;
  active: ServiceConfig | undefined;
}

export interface LocalMigrationDeps<S extends Migrating> {
  readonly runner: Pick<ResourceRunner, 'share' | 'prepare' | 'migrate'>;
  readonly migrant: (service: ServiceConfig) => Migrant | undefined;
  readonly monitoring: Pick<Monitoring, 'end'>;
  /** The service in the configuration with which the order came: it runs like that at its source. */
  readonly startsAs: (service: S, order: Order) => ServiceConfig | undefined;
  readonly step: (service: S, type: LocalStep['type']) => void;
  readonly look: (service: S, order: Order) => Promise<ProbeResult>;
  readonly work: (service: S, order: Order, groups: ProcessId[]) => Work;
  /** Notes a configuration that has changed while the order waited its turn: the next daemon needs it after a crash. */
  readonly noteConfig: (service: S, order: Order) => Promise<void>;
  /** Called when the operation is over. The service may run here, and so may a program that even KILL did not end. */
  readonly ended: (service: S, order: Order, groups: readonly ProcessId[]) => void;
}

export interface LocalMigration<S extends Migrating> {
  /** `problem`: why the order is not on disk. */
  prepare(service: S, order: Order, problem: string | undefined): Promise<TreeResult>;
  migrate(service: S, order: Order, problem: string | undefined): Promise<TreeResult>;
}

const CANNOT = 'this version can not migrate it as it is configured there';
const INTERRUPTED = 'interrupted by a stop';

export function createLocalMigration<S extends Migrating>(deps: LocalMigrationDeps<S>): LocalMigration<S> {
  const { runner, step } = deps;

  async function prepare(
    service: S,
    order: Order,
    problem: string | undefined,
    groups: ProcessId[],
  ): Promise<TreeResult> {
    if (problem !== undefined) return treeFailure(`cannot note the operation on disk: ${problem}`);
    const found = await deps.look(service, order);
    // Remains of an earlier migration may vanish, or start to run.
    if (found.state !== 'stopped')
      return treeFailure(found.reason || `it is found ${found.state} there already`);
    const config = deps.startsAs(service, order);
    if (config === undefined) return treeFailure('the configuration of this node does not have this service');
    const migrant = deps.migrant(config);
    if (migrant === undefined) return treeFailure(CANNOT);
    await deps.noteConfig(service, order);
    step(service, 'await');
    service.active = config;
    const { guest, beneath } = migrant;
    const work = deps.work(service, order, groups);
    // All or none: whatever was shared before a failure is stopped here when the migration is given up.
    for (const resource of beneath) {
      if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
      const shared = await runner.share(resource, work);
      if (!shared.ok) return treeFailure(`${resource.id}: ${shared.reason}`);
    }
    if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
    const result = await runner.prepare(guest, work);
    return result.ok ? { ok: true } : treeFailure(`${guest.id}: ${result.reason}`);
  }

  async function migrate(
    service: S,
    order: Order,
    problem: string | undefined,
    groups: ProcessId[],
  ): Promise<TreeResult> {
    if (problem !== undefined) return treeFailure(`cannot note the operation on disk: ${problem}`);
    const { active } = service;
    const { progressed } = order;
    if (service.phase !== 'running' || active === undefined || progressed === undefined)
      return treeFailure('it is not known to run there');
    // `active` counts, not cluster.xml: resources that an earlier version of it had may still run.
    const guest = deps.migrant(active)?.guest;
    if (guest === undefined) return treeFailure(CANNOT);
    await deps.monitoring.end(service.id);
    step(service, 'leave');
    if (order.cancel.signal.aborted) return treeFailure(INTERRUPTED);
    const result = await runner.migrate(guest, deps.work(service, order, groups), progressed);
    return result.ok ? { ok: true } : treeFailure(`${guest.id}: ${result.reason}`);
  }

  return {
    async prepare(service, order, problem) {
      const groups: ProcessId[] = [];
      const result = await prepare(service, order, problem, groups);
      deps.ended(service, order, groups);
      return result;
    },
    async migrate(service, order, problem) {
      const groups: ProcessId[] = [];
      const result = await migrate(service, order, problem, groups);
      step(service, 'left');
      deps.ended(service, order, groups);
      return result;
    },
  };
}

/** Lets the target of a migration use what the guest stands on. Nothing stops for it, so it waits for no other order. */
export async function lendBeneath(
  runner: Pick<ResourceRunner, 'lend'>,
  migrant: (service: ServiceConfig) => Migrant | undefined,
  { id, active }: Pick<Migrating, 'id' | 'active'>,
): Promise<TreeResult> {
  for (const resource of (active && migrant(active)?.beneath) ?? []) {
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
  if (config === undefined) return treeFailure('the configuration of this node does not have this service');
  const results = await Promise.all(startOrder(config).map((one) => runner.control(config.id, one, action)));
  const failure = results.find((result) => !result.ok);
  return failure === undefined ? { ok: true } : treeFailure(failure.reason);
}
