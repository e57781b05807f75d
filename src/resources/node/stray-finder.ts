/**
 * Finds resources that are active on this node although their service does not run here. These probes bypass the
 * queue and change no state. Any command cancels them, so they never delay a start, a stop or a migration.
 */
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { probePassively, type TreeDeps } from './tree-runner.ts';

export interface StrayFinder {
  /** Returns the ids of the active resources, or none if the probe was canceled. Never rejects. */
  find(service: ServiceConfig): Promise<readonly string[]>;
  /** Call this after a successful stop, which is the best moment to learn which monitors can report "not running". */
  calibrate(service: ServiceConfig): void;
  cancel(service: string): void;
  cancelAll(): void;
}

export function createStrayFinder(deps: TreeDeps): StrayFinder {
  const { runner } = deps;
  const probes = new Map<AbortController, string>();

  async function isStray(service: string, resource: ResourceConfig, cancel: AbortSignal): Promise<boolean> {
    const { monitors } = await runner.timing(service, resource);
    if (cancel.aborted || monitors.every(({ interval }) => interval === 0)) return false;
    const { status } = await probePassively(deps, service, resource, cancel);
    if (status !== 'running' && status !== 'degraded') return false;
    // Some scripts report success for `status` on every node, whether or not they were started.
    return runner.wasSeenStopped(service, resource) && deps.isUsedByOthers?.(service, resource) !== true;
  }

  async function probe(service: string, resources: readonly ResourceConfig[]): Promise<readonly string[]> {
    const controller = new AbortController();
    probes.set(controller, service);
    const found: string[] = [];
    for (const resource of resources)
      if (await isStray(service, resource, controller.signal)) found.push(resource.id);
    probes.delete(controller);
    return controller.signal.aborted ? [] : found;
  }

  function exclusiveResources(service: ServiceConfig): readonly ResourceConfig[] {
    return startOrder(service).filter(runner.isExclusive);
  }

  return {
    find: (service) => probe(service.id, exclusiveResources(service)),
    calibrate(service) {
      const unproven = exclusiveResources(service).filter((one) => !runner.wasSeenStopped(service.id, one));
      void probe(service.id, unproven);
    },
    cancel(service) {
      for (const [controller, id] of probes) if (id === service) controller.abort();
    },
    cancelAll() {
      for (const controller of probes.keys()) controller.abort();
    },
  };
}
