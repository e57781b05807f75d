/**
 * Recovers the independent resources of a local service, by restarting a subtree in place or leaving it stopped. This
 * node decides alone, because the service does not move. If local recovery is impossible, the service fails and the
 * coordinator takes over.
 *
 * A subtree whose stop failed may still be running. The service then keeps its owner and starts nowhere else (S7),
 * because a stop of the whole service either stops that subtree or fails.
 */
import type { Millis } from '#src/base/ports.ts';
import { stopOrderOf } from '#src/config/resources/order.ts';
import { chooseForSubtree, type Place, placesOf, subtreeOf } from '#src/resources/independent.ts';
import type { ServicePart } from '#src/resources/service-entry.ts';
import type { Local } from './local-machine.ts';
import type { LocalEvent, LocalHooks, TreeResult } from './local-types.ts';
import type { Monitoring } from './monitoring.ts';
import { type Order, whyUnjournaled } from './order-queue.ts';
import type { Work } from './resource-runner.ts';
import { setPart, unwatched } from './subtree-state.ts';
import { startAll, stopAll, type TreeDeps, treeFailure } from './tree-runner.ts';

export interface TrackedWork extends Work {
  /** Records the last process if it has survived SIGKILL. It may still complete its work, so a stop would prove nothing. */
  noteHanging(): void;
}

export interface RecoveryDeps extends Pick<LocalHooks, 'mayRestartResources' | 'reported'> {
  readonly trees: TreeDeps;
  readonly monitoring: Monitoring;
  readonly work: (service: Local, order: Order) => TrackedWork;
  /** Describes any leftover operations of the service. While one exists, a successful stop proves nothing. */
  readonly leftoverOperations: (id: string) => Promise<string | undefined>;
  readonly scheduleRecovery: (service: Local) => void;
  readonly serviceFailed: (service: Local, resource: string, reason: string, poweredOff?: true) => void;
}

export interface SubtreeRecovery {
  /** Called when a resource (Place.name) has failed and is no longer monitored. */
  failed(service: Local, name: string, reason: string, poweredOff?: true): void;
  /** Handles all pending failures. */
  recover(service: Local, order: Order): Promise<void>;
  /** Restarts all resources that are down, at an operator's request. Succeeds if none remains down. */
  convalesce(service: Local, order: Order): Promise<TreeResult>;
  /** Skips a non-critical resource that failed during the start of the service. */
  leave(service: Local, order: Order, root: Place, reason: string): Promise<void>;
  /** Adopts a service that was found running, with the parts that the ledger records as down. */
  adopt(service: Local, parts: readonly ServicePart[]): void;
  /** Starts monitoring the resources that should run, and schedules retries for those that failed to start. */
  monitor(service: Local, first: 'interval' | 'now'): void;
}

/** The delay before a failed start is retried, if the agent has no monitor interval. */
const RETRY_MS: Millis = 60_000;
const ASK_AGAIN_MS: Millis = 1_000;
/** The key of the permission timer in `tries`. All other keys are resource names. */
const PERMISSION = '';

type Attempt =
  | { readonly is: 'up' }
  | { readonly is: 'interrupted' }
  | { readonly is: 'down' | 'unclear'; readonly why: string };

export function createSubtreeRecovery(deps: RecoveryDeps): SubtreeRecovery {
  const { trees, monitoring } = deps;
  const { clock, runner } = trees;

  function find(
    service: Local,
    name: string,
  ): { readonly places: readonly Place[]; readonly root: Place } | undefined {
    const places = service.active === undefined ? [] : placesOf(service.active);
    const root = places.find((place) => place.name === name);
    return root === undefined ? undefined : { places, root };
  }

  function report(
    service: Local,
    { name }: Place,
    state: Extract<LocalEvent, { type: 'part' }>['state'],
    reason: string,
  ): void {
    deps.reported({ type: 'part', service: service.id, resource: name, state, reason });
  }

  function isManaged(service: Local): boolean {
    return service.phase === 'running' && !service.frozen;
  }

  async function stop(service: Local, root: Place, work: Work): Promise<string | undefined> {
    const left = await deps.leftoverOperations(service.id);
    if (left !== undefined) return left;
    const result = await stopAll(trees, stopOrderOf(root.resource), {
      ...work,
      cancel: new AbortController().signal, // Once begun, the stop of a subtree is never canceled.
    });
    return result.ok ? undefined : result.reason;
  }

  /** Starts the subtree, except for nested resources that are left stopped. After a failure, stops it again. */
  async function start(
    service: Local,
    order: Order,
    places: readonly Place[],
    root: Place,
  ): Promise<Attempt> {
    const why = whyUnjournaled(order);
    if (why !== undefined) return { is: 'down', why };
    const work = deps.work(service, order);
    const wanted = toStart(service, places, root);
    const resources = wanted.map(({ resource }) => resource);
    const result = await startAll(trees, resources, work);
    if (work.cancel.aborted) return { is: 'interrupted' };
    if (result.ok) {
      for (const { name } of wanted) service.subtrees.parts.delete(name);
      service.subtrees.inProgress = [];
      monitoring.resume(service.id, wanted);
      return { is: 'up' };
    }
    // Reaching the restart limit could move the service to a node where the disk's lock has no effect.
    if (result.diskInUse) service.subtrees.restarts.delete(root.name);
    work.noteHanging();
    const unclear = await stop(service, root, work);
    if (order.cancel.signal.aborted) return { is: 'interrupted' };
    if (unclear !== undefined) return { is: 'unclear', why: `${result.reason}; ${unclear}` };
    return { is: 'down', why: result.reason };
  }

  function toStart(service: Local, places: readonly Place[], root: Place): readonly Place[] {
    const { parts } = service.subtrees;
    const all = subtreeOf(places, root);
    const stays = all.filter(({ name }) => name !== root.name && isLeft(parts.get(name)));
    return all.filter(({ roots }) => !stays.some(({ name }) => roots.some((around) => around.name === name)));
  }

  function put(
    service: Local,
    places: readonly Place[],
    root: Place,
    state: ServicePart['state'],
    why: string,
  ): void {
    setPart(service.subtrees, places, root, { resource: root.name, state, why });
    report(service, root, state, why);
    if (state === 'retried') void scheduleRetry(service, root);
  }

  async function scheduleRetry(service: Local, root: Place): Promise<void> {
    const { subtrees } = service;
    const { monitors } = await runner.timing(service.id, root.resource);
    const intervals = monitors.map(({ interval }) => interval).filter((interval) => interval > 0);
    const delay = intervals.length === 0 ? RETRY_MS : Math.min(...intervals);
    subtrees.tries.get(root.name)?.();
    if (subtrees.parts.get(root.name)?.state !== 'retried') return;
    const cancel = clock.after(delay, () => {
      subtrees.tries.delete(root.name);
      const part = subtrees.parts.get(root.name);
      if (part?.state !== 'retried' || !isManaged(service)) return;
      subtrees.failing.set(root.name, part.why);
      deps.scheduleRecovery(service);
    });
    subtrees.tries.set(root.name, cancel);
  }

  function askAgain(service: Local): void {
    const { tries, failing } = service.subtrees;
    tries.get(PERMISSION)?.();
    const cancel = clock.after(ASK_AGAIN_MS, () => {
      tries.delete(PERMISSION);
      if (failing.size > 0 && isManaged(service)) deps.scheduleRecovery(service);
    });
    tries.set(PERMISSION, cancel);
  }

  /** Recovers one independent resource. Returns a reason if the failure must be escalated to its parent. */
  async function recoverOne(
    service: Local,
    order: Order,
    places: readonly Place[],
    root: Place,
    reason: string,
  ): Promise<string | undefined> {
    const { subtrees } = service;
    const { resource, name } = root;
    const inside = subtreeOf(places, root).map((place) => place.name);
    subtrees.inProgress = inside;
    await monitoring.pause(service.id, inside);
    for (const one of inside) subtrees.failing.delete(one);
    const choice = chooseForSubtree(resource, subtrees.restarts.get(name) ?? [], clock.now());
    subtrees.restarts.set(name, choice.restarts);
    if (choice.after === 'escalate') return `${reason} (restart limit of ${resource.maxRestarts} reached)`;
    const leaves = choice.after === 'leave';
    report(service, root, leaves ? 'leaving' : 'restarting', reason);
    const unclear = await stop(service, root, deps.work(service, order));
    if (order.cancel.signal.aborted) return undefined;
    const attempt: Attempt =
      unclear !== undefined
        ? { is: 'unclear', why: unclear }
        : leaves
          ? { is: 'down', why: reason }
          : await start(service, order, places, root);
    switch (attempt.is) {
      case 'interrupted':
        return undefined;
      case 'up':
        report(service, root, 'restored', '');
        return undefined;
      case 'down':
        put(service, places, root, leaves ? 'stopped' : 'retried', attempt.why);
        return undefined;
      case 'unclear':
        if (resource.independent !== 'non-critical') return attempt.why;
        put(service, places, root, 'may-run', attempt.why);
        return undefined;
    }
  }

  /** Recovers the enclosing independent resources, nearest first. If all of them escalate, the service fails. */
  async function recoverFrom(service: Local, order: Order, name: string, reason: string): Promise<void> {
    const found = find(service, name);
    if (found === undefined) return;
    let why = reason;
    for (const root of found.root.roots) {
      const further = await recoverOne(service, order, found.places, root, why);
      service.subtrees.inProgress = [];
      if (further === undefined) return;
      why = further;
    }
    deps.serviceFailed(service, name, why);
  }

  return {
    failed(service, name, reason, poweredOff) {
      const nearest = find(service, name)?.root.roots[0];
      if (!isManaged(service)) return;
      if (nearest === undefined) return deps.serviceFailed(service, name, reason, poweredOff);
      const message = nearest.name === name ? reason : `${name} ${reason}`;
      if (!service.subtrees.failing.has(nearest.name)) service.subtrees.failing.set(nearest.name, message);
      deps.scheduleRecovery(service);
    },
    async recover(service, order) {
      const { failing } = service.subtrees;
      for (;;) {
        const [next] = failing;
        if (next === undefined || order.cancel.signal.aborted || !isManaged(service)) return;
        if (!deps.mayRestartResources(service.id)) {
          askAgain(service);
          return;
        }
        failing.delete(next[0]);
        await recoverFrom(service, order, ...next);
      }
    },
    async convalesce(service, order) {
      const { subtrees } = service;
      if (!isManaged(service)) return treeFailure('the service is frozen or not running on this node');
      for (const name of [...subtrees.parts.keys()]) {
        const found = find(service, name);
        if (found === undefined) subtrees.parts.delete(name);
        if (found === undefined || !subtrees.parts.has(name)) continue;
        const { places, root } = found;
        subtrees.restarts.delete(name);
        subtrees.inProgress = subtreeOf(places, root).map((place) => place.name);
        report(service, root, 'restarting', 'requested by an operator');
        const unclear = await stop(service, root, deps.work(service, order));
        const attempt: Attempt =
          unclear === undefined ? await start(service, order, places, root) : { is: 'unclear', why: unclear };
        subtrees.inProgress = [];
        if (attempt.is === 'interrupted') return treeFailure('canceled by a stop');
        const critical = root.resource.independent !== 'non-critical';
        if (attempt.is === 'unclear' && critical) {
          deps.serviceFailed(service, name, attempt.why);
          return treeFailure(attempt.why);
        }
        if (attempt.is === 'up') report(service, root, 'restored', '');
        else put(service, places, root, stateAfter(attempt.is, critical), attempt.why);
      }
      const down = [...subtrees.parts.values()].map(({ resource, why }) =>
        why.startsWith(`${resource} `) ? why : `${resource}: ${why}`,
      );
      return down.length === 0 ? { ok: true } : treeFailure(down.join('; '));
    },
    async leave(service, order, root, reason) {
      const { active } = service;
      if (active === undefined) return;
      const unclear = await stop(service, root, deps.work(service, order));
      const why = unclear === undefined ? reason : `${reason}; ${unclear}`;
      put(service, placesOf(active), root, unclear === undefined ? 'stopped' : 'may-run', why);
    },
    adopt(service, parts) {
      const { subtrees } = service;
      for (const part of parts) {
        const found = find(service, part.resource);
        if (found === undefined || !subtrees.found.has(part.resource)) continue;
        setPart(subtrees, found.places, found.root, part);
      }
    },
    monitor(service, first) {
      const { active, subtrees } = service;
      if (active === undefined || !isManaged(service)) return;
      const places = placesOf(active);
      // After a configuration change, resources that are no longer independent are monitored like the others.
      const alone = new Set(places.flatMap(({ roots }) => roots.map(({ name }) => name)));
      for (const name of subtrees.parts.keys()) if (!alone.has(name)) subtrees.parts.delete(name);
      const seen = places.filter(({ roots }) => roots.some(({ name }) => subtrees.found.has(name)));
      const now = new Set(seen.map(({ name }) => name));
      subtrees.found.clear();
      monitoring.begin(active, first === 'now' ? 'now' : now, unwatched(subtrees, active));
      for (const place of places) {
        if (subtrees.parts.get(place.name)?.state === 'retried') void scheduleRetry(service, place);
      }
    },
  };
}

function isLeft(part: ServicePart | undefined): boolean {
  return part !== undefined && part.state !== 'retried';
}

function stateAfter(attempt: 'down' | 'unclear', critical: boolean): ServicePart['state'] {
  if (attempt === 'unclear') return 'may-run';
  return critical ? 'retried' : 'stopped';
}
