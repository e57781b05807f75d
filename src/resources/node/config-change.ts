/**
 * Applies a new configuration to a running service. `shrink` stops the removed and changed resources, and `grow` later
 * starts the new and changed ones. All other resources keep running. The steps are separate because another service
 * may be waiting for a resource that this one releases.
 */
import type { AgentRegistry } from '#src/config/agent.ts';
import { type ServiceDelta, serviceDelta } from '#src/config/delta.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { type Local, step } from './local-machine.ts';
import type { TreeResult } from './local-types.ts';
import type { Monitoring } from './monitoring.ts';
import type { Work } from './resource-runner.ts';
import { forgetParts, isDown } from './subtree-state.ts';
import { type StopResult, startAll, stopAll, type TreeDeps, treeFailure } from './tree-runner.ts';

export interface ChangerDeps {
  readonly registry: AgentRegistry;
  readonly trees: TreeDeps;
  readonly monitoring: Pick<Monitoring, 'end'>;
  readonly configured: (id: string) => ServiceConfig | undefined;
  /** Starts monitoring `active`, beginning with an immediate check. */
  readonly monitor: (service: Local) => void;
}

export interface Changer {
  /**
   * Stops the resources that the current configuration removes or changes, and leaves the others in `active`. Does
   * nothing if the service is not running or has nothing to stop.
   */
  shrink(service: Local, work: Work): Promise<StopResult>;
  /** Starts the configured resources that are not running yet. Fails if others must be stopped first. */
  grow(service: Local, work: Work): Promise<TreeResult>;
}

const DONE: TreeResult = { ok: true };

export function createChanger(deps: ChangerDeps): Changer {
  function delta(service: Local): ServiceDelta | undefined {
    const now = deps.configured(service.id);
    if (service.phase !== 'running' || service.active === undefined || now === undefined) return undefined;
    return serviceDelta(service.active, now, deps.registry);
  }

  return {
    async shrink(service, work) {
      const { stop = [] } = delta(service) ?? {};
      const { active } = service;
      if (stop.length === 0 || active === undefined) return DONE;
      await deps.monitoring.end(service.id);
      const result = await stopAll(deps.trees, stop, work);
      if (!result.ok) return result.leftRunning ? result : failed(service, result);
      forgetParts(service.subtrees, ids(stop));
      service.active = without(active, new Set(stop));
      deps.monitor(service);
      return DONE;
    },
    async grow(service, work) {
      const found = delta(service);
      const now = deps.configured(service.id);
      if (found === undefined || now === undefined) return DONE;
      if (found.stop.length > 0) {
        const reason = `${ids(found.stop).join(', ')} must be stopped before the remaining resources can start`;
        return failed(service, treeFailure(reason));
      }
      // From this point, a stop must also cover the resources that are being started.
      service.active = now;
      // A resource that is nested in an independent resource that is down must stay down.
      const start = found.start.filter((resource) => !isDown(service.subtrees, now, resource));
      if (start.length > 0) {
        const result = await startAll(deps.trees, start, work);
        if (!result.ok) return failed(service, result);
        forgetParts(service.subtrees, ids(start));
      }
      deps.monitor(service);
      return DONE;
    },
  };
}

/** Whether the change affects how the agents on this node stop, start or monitor any resource. */
export function isTouched(before: ServiceConfig, after: ServiceConfig, registry: AgentRegistry): boolean {
  const found = before === after ? undefined : serviceDelta(before, after, registry);
  return found !== undefined && found.stop.length + found.start.length + found.reconfigure.length > 0;
}

function ids(resources: readonly ResourceConfig[]): readonly string[] {
  return resources.map(({ id }) => id);
}

function without(service: ServiceConfig, gone: ReadonlySet<ResourceConfig>): ServiceConfig {
  const keep = (siblings: readonly ResourceConfig[]): readonly ResourceConfig[] =>
    siblings
      .filter((resource) => !gone.has(resource))
      .map((resource) => ({ ...resource, children: keep(resource.children) }));
  return { ...service, resources: keep(service.resources) };
}

/** A resource is in an undefined state, which only a stop of the whole service can resolve. */
function failed(service: Local, result: TreeResult): TreeResult {
  step(service, 'resource-failed');
  return result;
}
