/** Starts, stops and probes the resources of one service on this node, in order. */
import type { Clock } from '#src/base/ports.ts';
import type { MonitorResult, OperationResult } from '#src/config/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder, stopOrder } from '#src/config/resources/order.ts';
import { type Place, placesOf } from '#src/resources/independent.ts';
import type { LocalEvent, TreeResult } from './local-types.ts';
import type { LockWait } from './lock-wait.ts';
import type { ProbeKind, ResourceRunner, Work } from './resource-runner.ts';

export interface TreeDeps {
  readonly clock: Clock;
  readonly runner: ResourceRunner;
  readonly locks?: Pick<LockWait, 'start'>;
  readonly reported: (event: LocalEvent) => void;
  /** Whether another service that may run on this node has the same resource. */
  readonly isUsedByOthers?: (service: string, resource: ResourceConfig) => boolean;
}

/** With `leftRunning`, `stopped` lists the resources that were stopped before the guest, in stop order. */
export type StopResult = TreeResult & { readonly stopped?: readonly ResourceConfig[] };

/**
 * Starts all resources of a service, up to the first failure or a cancellation. If `leave` is given, a failure inside a
 * non-critical resource skips only that resource: `leave` cleans it up, and the start continues with the others.
 */
export async function startTree(
  deps: TreeDeps,
  service: ServiceConfig,
  work: Work,
  leave?: (root: Place, reason: string) => Promise<void>,
): Promise<TreeResult> {
  const left = new Set<string>();
  const units = deps.runner.unitsOf(startOrder(service));
  for (const { resource, roots } of placesOf(service)) {
    if (work.admit !== undefined) await work.admit(resource);
    if (work.cancel.aborted) return interrupted();
    if (roots.some(({ name }) => left.has(name))) continue;
    const result = await runReported(deps, 'start', resource, { ...work, units });
    if (work.cancel.aborted) return interrupted();
    if (result.ok) continue;
    const root = roots.find((around) => around.resource.independent === 'non-critical');
    if (root === undefined || leave === undefined)
      return { ...failed(resource, undefined, result.reason), ...(result.diskInUse && { diskInUse: true }) };
    left.add(root.name);
    await leave(root, describeFailure(resource, 'start', result.reason));
  }
  return { ok: true };
}

/** Starts the given resources in order, up to the first failure or a cancellation. */
export async function startAll(
  deps: TreeDeps,
  resources: readonly ResourceConfig[],
  work: Work,
): Promise<TreeResult> {
  const cleared = await stopStrays(deps, resources, work);
  if (!cleared.ok) return cleared;
  const units = deps.runner.unitsOf(resources);
  for (const resource of resources) {
    if (work.cancel.aborted) return interrupted();
    const result = await runReported(deps, 'start', resource, { ...work, units });
    if (work.cancel.aborted) return interrupted();
    if (!result.ok)
      return { ...failed(resource, 'start', result.reason), ...(result.diskInUse && { diskInUse: true }) };
  }
  return { ok: true };
}

/**
 * Stops any of the given resources (listed in start order) that may already be active. Starting them would succeed
 * without doing anything, and they would keep using files that they opened before the storage was mounted. A guest that
 * needs nothing but shared disks is adopted instead of stopped, because it may have been migrated here.
 */
export async function stopStrays(
  deps: TreeDeps,
  resources: readonly ResourceConfig[],
  work: Work,
): Promise<TreeResult> {
  const exclusive = resources.filter(deps.runner.isExclusive);
  if (exclusive.every(deps.runner.isGuest)) return { ok: true };
  const found = await Promise.all(
    exclusive.map(async (resource) => {
      const { status, notInstalled } = await probePassively(deps, work.service, resource, work.cancel);
      // An error is no evidence if it comes from an agent that has never reported "not running".
      const isClear = status === 'running' || status === 'degraded';
      const isMeaningful = isClear || deps.runner.wasSeenStopped(work.service, resource);
      const isAbsent = status === 'not-running' || notInstalled === true || !isMeaningful;
      return isAbsent || deps.isUsedByOthers?.(work.service, resource) === true ? [] : [resource];
    }),
  );
  if (work.cancel.aborted) return interrupted();
  const result = await stopAll(deps, found.flat().toReversed(), work);
  return result.ok
    ? result
    : { ...result, reason: `${result.reason} (it may have been active before the start)` };
}

/** See Operation.passive. Never rejects. */
export function probePassively(
  deps: TreeDeps,
  service: string,
  resource: ResourceConfig,
  cancel: AbortSignal,
): Promise<MonitorResult> {
  return monitorResource(deps, service, resource, cancel, { probe: true, passive: true });
}

/**
 * Stops every resource, even after failures, and returns the first failure. A failed stop is retried once, unless the
 * resource is known to be down. A guest that a graceful stop leaves running ends the stop.
 */
export function stopTree(deps: TreeDeps, service: ServiceConfig, work: Work): Promise<StopResult> {
  return stopAll(deps, stopOrder(service), work, true);
}

/** Like `stopTree`, for the given resources in the given order. */
export async function stopAll(
  deps: TreeDeps,
  resources: readonly ResourceConfig[],
  work: Work,
  isWholeService = false,
): Promise<StopResult> {
  const op = isWholeService ? undefined : 'stop';
  let first: TreeResult = { ok: true };
  for (const [index, resource] of resources.entries()) {
    if (isWholeService && work.admit !== undefined) await work.admit(resource);
    const result = await stopResource(deps, resource, work);
    if (result.ok) continue;
    if (result.leftRunning) {
      const stopped = resources.slice(0, index);
      // An earlier failure still fails the stop (S7).
      return first.ok ? { ...failed(resource, undefined, result.reason), leftRunning: true, stopped } : first;
    }
    // A resource that may run outside the cluster takes precedence, because fencing this node would not stop it.
    if (result.movedAway) first = { ...failed(resource, op, result.reason), movedAway: true };
    else if (first.ok) first = failed(resource, op, result.reason);
  }
  return first;
}

async function stopResource(deps: TreeDeps, resource: ResourceConfig, work: Work): Promise<OperationResult> {
  const once = await runReported(deps, 'stop', resource, work);
  if (once.ok || once.leftRunning || !deps.runner.knows(resource)) return once;
  const monitored = await monitorResource(deps, work.service, resource, work.cancel, { probe: false });
  if (monitored.status === 'not-running' && !once.stillActive) return { ok: true };
  const refused =
    monitored.status === 'unknown' && deps.runner.untouched.explains(work.service, resource.id, once);
  if (refused && (await isDown(deps, resource, work))) return { ok: true };
  const again = await runReported(deps, 'stop', resource, work);
  if (again.ok || again.leftRunning) return again;
  const worst = once.movedAway ? once : again;
  return { ...worst, reason: `${worst.reason} (tried twice)` };
}

/**
 * Verifies that a resource whose agent refused the stop is still down, because it may have been started manually since
 * Picket last checked. This must be a probe, because an agent that lacks a required file refuses all other calls.
 */
async function isDown(deps: TreeDeps, resource: ResourceConfig, work: Work): Promise<boolean> {
  const monitored = await monitorResource(deps, work.service, resource, work.cancel, { probe: true });
  return monitored.status === 'not-running' || monitored.notInstalled === true;
}

export async function monitorResource(
  deps: TreeDeps,
  service: string,
  resource: ResourceConfig,
  cancel: AbortSignal,
  kind: ProbeKind,
): Promise<MonitorResult> {
  const { monitors } = await deps.runner.timing(service, resource);
  const timeout = monitors.find(({ depth }) => depth === 0)?.timeout ?? 20_000;
  return deps.runner.monitor(resource, { ...kind, service, depth: 0, timeout }, cancel);
}

async function runReported(
  deps: TreeDeps,
  op: 'start' | 'stop',
  resource: ResourceConfig,
  work: Work,
): Promise<OperationResult> {
  const event = { type: 'resource', service: work.service, resource: resource.id, op } as const;
  const began = deps.clock.now();
  deps.reported({ ...event, phase: 'begin', ms: 0, reason: '' });
  const run = (): Promise<OperationResult> => deps.runner.run(op, resource, work);
  const result = await (op === 'start' && deps.locks ? deps.locks.start(work, resource, run) : run());
  const ms = deps.clock.now() - began;
  if (result.ok) deps.reported({ ...event, phase: 'done', ms, reason: '' });
  else deps.reported({ ...event, phase: 'failed', ms, reason: result.reason });
  return result;
}

function failed(
  resource: ResourceConfig,
  op: 'start' | 'stop' | undefined,
  reason: string,
): Extract<TreeResult, { ok: false }> {
  return { ok: false, reason: describeFailure(resource, op, reason), dropped: false };
}

/** `op` is omitted when the whole service is started or stopped, because the coordinator's message already names it. */
function describeFailure(resource: ResourceConfig, op: 'start' | 'stop' | undefined, reason: string): string {
  return op === undefined ? `${resource.id}: ${reason}` : `${resource.id} failed to ${op}: ${reason}`;
}

function interrupted(): TreeResult {
  return treeFailure('the start was interrupted by a stop');
}

export function treeFailure(reason: string): TreeResult {
  return { ok: false, reason, dropped: false };
}
