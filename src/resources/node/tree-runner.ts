/** Starts, stops and looks at the resources of one service in their order, on this node. */
import type { MonitorResult, OperationResult } from '#src/agents/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder, stopOrder } from '#src/config/order.ts';
import type { Clock } from '#src/host/ports.ts';
import { type Place, placesOf } from '#src/resources/independent.ts';
import type { LocalEvent, TreeResult } from './local-types.ts';
import type { LookKind, ResourceRunner, Work } from './resource-runner.ts';

export interface TreeDeps {
  readonly clock: Clock;
  readonly runner: ResourceRunner;
  readonly reported: (event: LocalEvent) => void;
  /** Whether another service that may run on this node has the same resource. */
  readonly isUsedByOthers?: (service: string, resource: ResourceConfig) => boolean;
}

/**
 * Starts all resources of a service. The first failure, or the cancellation of the work, ends it. A failure inside a
 * non-critical resource leaves out only that resource: `leave` is called to clean up there, and the start goes on with
 * the rest. Without `leave` nothing is left out.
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
    if (work.cancel.aborted) return interrupted();
    if (roots.some(({ name }) => left.has(name))) continue;
    const result = await runReported(deps, 'start', resource, { ...work, units });
    if (work.cancel.aborted) return interrupted();
    if (result.ok) continue;
    const root = roots.find((around) => around.resource.independent === 'non-critical');
    if (root === undefined || leave === undefined) return failed(resource, 'start', result.reason);
    left.add(root.name);
    await leave(root, wordsOf(resource, 'start', result.reason));
  }
  return { ok: true };
}

/** Starts some resources of a service, in the order given. The first failure or a cancellation ends it. */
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
    if (!result.ok) return failed(resource, 'start', result.reason);
  }
  return { ok: true };
}

/**
 * Stops those of the resources (in start order) that may be active already. Their start would succeed without doing
 * anything, and they would keep the files that they opened before the storage was mounted. A guest that needs nothing
 * but shared disks is left alone: it may have been migrated here, and it is adopted.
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
    : { ...result, reason: `it may already be active on this node, and the ${result.reason}` };
}

/** See Operation.passive. Never rejects. */
export function probePassively(
  deps: TreeDeps,
  service: string,
  resource: ResourceConfig,
  cancel: AbortSignal,
): Promise<MonitorResult> {
  return lookAt(deps, service, resource, cancel, { probe: true, passive: true });
}

/**
 * Every resource gets its stop, also after failures; the first failure is the result. A stop that failed while the
 * resource is not known to be down is repeated once.
 */
export function stopTree(deps: TreeDeps, service: ServiceConfig, work: Work): Promise<TreeResult> {
  return stopAll(deps, stopOrder(service), work);
}

/** As stopTree, for some resources of a service, in the order given. */
export async function stopAll(
  deps: TreeDeps,
  resources: readonly ResourceConfig[],
  work: Work,
): Promise<TreeResult> {
  let first: TreeResult = { ok: true };
  for (const resource of resources) {
    const result = await stopResource(deps, resource, work);
    if (result.ok) continue;
    // A resource that may run outside the cluster takes precedence, because fencing this node would not stop it.
    if (result.movedAway) first = { ...failed(resource, 'stop', result.reason), movedAway: true };
    else if (first.ok) first = failed(resource, 'stop', result.reason);
  }
  return first;
}

async function stopResource(deps: TreeDeps, resource: ResourceConfig, work: Work): Promise<OperationResult> {
  const once = await runReported(deps, 'stop', resource, work);
  if (once.ok || !deps.runner.knows(resource)) return once;
  const look = await lookAt(deps, work.service, resource, work.cancel, { probe: false });
  if (look.status === 'not-running') return { ok: true };
  const refused =
    look.status === 'unknown' && deps.runner.untouched.explains(work.service, resource.id, once);
  if (refused && (await isDown(deps, resource, work))) return { ok: true };
  const again = await runReported(deps, 'stop', resource, work);
  if (again.ok) return again;
  const worst = once.movedAway ? once : again;
  return { ...worst, reason: `${worst.reason} (tried twice)` };
}

/**
 * Whether a resource is down that refuses its stop and was down when Picket last knew: that may be long ago, and it may
 * have been started by hand since. Asked as a probe: agents that lack a file answer only that.
 */
async function isDown(deps: TreeDeps, resource: ResourceConfig, work: Work): Promise<boolean> {
  const look = await lookAt(deps, work.service, resource, work.cancel, { probe: true });
  return look.status === 'not-running' || look.notInstalled === true;
}

export async function lookAt(
  deps: TreeDeps,
  service: string,
  resource: ResourceConfig,
  cancel: AbortSignal,
  { probe, unseen = false, passive = false, leftFor }: LookKind,
): Promise<MonitorResult> {
  const { monitors } = await deps.runner.timing(service, resource);
  const timeout = monitors.find(({ depth }) => depth === 0)?.timeout ?? 20_000;
  return deps.runner.monitor(
    resource,
    { service, depth: 0, timeout, probe, unseen, passive, leftFor },
    cancel,
  );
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
  const result = await deps.runner.run(op, resource, work);
  const ms = deps.clock.now() - began;
  if (result.ok) deps.reported({ ...event, phase: 'done', ms, reason: '' });
  else deps.reported({ ...event, phase: 'failed', ms, reason: result.reason });
  return result;
}

function failed(
  resource: ResourceConfig,
  op: 'start' | 'stop',
  reason: string,
): Extract<TreeResult, { ok: false }> {
  return { ok: false, reason: wordsOf(resource, op, reason), dropped: false };
}

function wordsOf(resource: ResourceConfig, op: 'start' | 'stop', reason: string): string {
  return `${op} of ${resource.id} failed: ${reason}`;
}

function interrupted(): TreeResult {
  return { ok: false, reason: 'the start was interrupted by a stop', dropped: false };
}
