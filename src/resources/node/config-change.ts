/**
 * Brings a running service from the configuration it was started with to the current one: first `shrink` stops the
 * resources that go or change, later `grow` starts those that are new or have changed, and the rest goes on. In two
 * steps, because another service may wait for what this one gives up.
 */
import type { AgentRegistry } from '#src/agents/agent.ts';
import { type ServiceDelta, serviceDelta } from '#src/config/delta.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import type { LocalPhase } from './local-machine.ts';
import type { TreeResult } from './local-types.ts';
import type { Monitoring } from './monitoring.ts';
import type { Work } from './resource-runner.ts';
import { startAll, stopAll, type TreeDeps } from './tree-runner.ts';

export interface Changing {
  readonly id: string;
  readonly phase: LocalPhase;
  active: ServiceConfig | undefined;
}

export interface ChangerDeps<S extends Changing> {
  readonly registry: AgentRegistry;
  readonly trees: TreeDeps;
  readonly monitoring: Pick<Monitoring, 'end'>;
  readonly configured: (id: string) => ServiceConfig | undefined;
  /** Called when a resource is in no defined state: it may run, and only a stop of the whole service repairs that. */
  readonly broken: (service: S) => void;
  /** Called with the resources (`type:name`) that were just stopped or started. */
  readonly touched: (service: S, resources: readonly string[]) => void;
  /** Whether the resource is inside one that is down on its own, and stays down with it. */
  readonly isDown: (service: S, resource: ResourceConfig) => boolean;
  /** Begins the monitoring of `active`, with a look at once. */
  readonly monitor: (service: S) => void;
}

export interface Changer<S extends Changing> {
  /**
   * Stops the resources that the current configuration lacks or has changed; `active` is then what goes on. A service
   * that does not run, or has nothing to stop, is left as it is.
   */
  shrink(service: S, work: Work): Promise<TreeResult>;
  /** Starts the resources of the current configuration that don't run yet. Fails when others must stop first. */
  grow(service: S, work: Work): Promise<TreeResult>;
}

const DONE: TreeResult = { ok: true };

export function createChanger<S extends Changing>(deps: ChangerDeps<S>): Changer<S> {
  function delta(service: S): ServiceDelta | undefined {
    const now = deps.configured(service.id);
    if (service.phase !== 'running' || service.active === undefined || now === undefined) return undefined;
    return serviceDelta(service.active, now, deps.registry);
  }

  function failed(service: S, result: TreeResult): TreeResult {
    deps.broken(service);
    return result;
  }

  return {
    async shrink(service, work) {
      const { stop = [] } = delta(service) ?? {};
      const { active } = service;
      if (stop.length === 0 || active === undefined) return DONE;
      await deps.monitoring.end(service.id);
      const result = await stopAll(deps.trees, stop, work);
      if (!result.ok) return failed(service, result);
      deps.touched(service, ids(stop));
      service.active = without(active, new Set(stop));
      deps.monitor(service);
      return DONE;
    },
    async grow(service, work) {
      const found = delta(service);
      const now = deps.configured(service.id);
      if (found === undefined || now === undefined) return DONE;
      if (found.stop.length > 0) {
        return failed(service, {
          ok: false,
          reason: `${ids(found.stop).join(', ')} must stop before the rest can start`,
          dropped: false,
        });
      }
      // From here on a stop has to stop what is being started, too.
      service.active = now;
      const start = found.start.filter((resource) => !deps.isDown(service, resource));
      if (start.length > 0) {
        const result = await startAll(deps.trees, start, work);
        if (!result.ok) return failed(service, result);
        deps.touched(service, ids(start));
      }
      deps.monitor(service);
      return DONE;
    },
  };
}

/** Whether the change makes the agents on this node stop, start or monitor anything differently. */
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
