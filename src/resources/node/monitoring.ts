/** Monitors the resources of running services at their intervals, and reports failures. */
import type { ServiceConfig } from '#src/config/model.ts';
import { type Place, placesOf } from '#src/resources/independent.ts';
import type { Degraded, LocalEvent } from './local-types.ts';
import { type ResourceWatch, type WatchDeps, watchResource } from './resource-watch.ts';

export interface Monitoring {
  /**
   * Starts or restarts monitoring a service. The first check runs after one interval or `now`. A set names the
   * resources (Place.name) to check immediately. Resources in `without` are not monitored.
   */
  begin(
    service: ServiceConfig,
    first: 'interval' | 'now' | ReadonlySet<string>,
    without?: ReadonlySet<string>,
  ): void;
  /** Stops monitoring these resources, and resolves when no check of them is in progress. */
  pause(serviceId: string, names: readonly string[]): Promise<void>;
  /** Resumes monitoring these resources, unless the service is no longer monitored. */
  resume(serviceId: string, places: readonly Place[]): void;
  /** Stops monitoring the service, and resolves when no check of it is in progress. */
  end(serviceId: string): Promise<void>;
  endAll(): Promise<void>;
  /** Returns the resources that were degraded at their last check. */
  degraded(): readonly Degraded[];
}

export interface MonitoringDeps extends WatchDeps {
  /** Called when a resource (Place.name) has failed. It is no longer monitored, but the other resources are. */
  readonly failed: (service: string, name: string, reason: string, poweredOff?: true) => void;
  readonly reported: (event: LocalEvent) => void;
}

type Session = Map<string, ResourceWatch>;

export function createMonitoring(deps: MonitoringDeps): Monitoring {
  const sessions = new Map<string, Session>();
  /** Last report for each degraded resource, by service and resource. */
  const degraded = new Map<string, Degraded>();

  function watch(session: Session, service: string, place: Place, first: 'interval' | 'now'): void {
    const { resource, name } = place;
    void session.get(name)?.end();
    const own = watchResource(deps, {
      service,
      resource,
      first,
      degraded: (reason, details) => reportDegraded({ ...details, service, resource: name, reason }),
      failed: (reason, poweredOff) => {
        if (session.get(name) === own) session.delete(name);
        degraded.delete(`${service} ${name}`);
        deps.failed(service, name, reason, poweredOff);
      },
    });
    session.set(name, own);
  }

  function reportDegraded(report: Degraded): void {
    const { service, resource, reason } = report;
    const key = `${service} ${resource}`;
    const before = degraded.get(key)?.reason ?? '';
    if (reason === '') degraded.delete(key);
    else degraded.set(key, report);
    if (before === reason) return;
    deps.reported({ type: 'degraded', service, resource, reason });
  }

  async function end(serviceId: string): Promise<void> {
    const session = sessions.get(serviceId);
    if (session === undefined) return;
    sessions.delete(serviceId);
    await Promise.all([...session.values()].map((own) => own.end()));
  }

  return {
    begin(service, first, without) {
      void end(service.id);
      const session: Session = new Map();
      sessions.set(service.id, session);
      for (const place of placesOf(service)) {
        if (without?.has(place.name)) continue;
        const when = typeof first === 'string' ? first : first.has(place.name) ? 'now' : 'interval';
        watch(session, service.id, place, when);
      }
    },
    async pause(serviceId, names) {
      const session = sessions.get(serviceId);
      const paused = names.flatMap((name) => session?.get(name) ?? []);
      for (const name of names) session?.delete(name);
      await Promise.all(paused.map((own) => own.end()));
    },
    resume(serviceId, places) {
      const session = sessions.get(serviceId);
      if (session === undefined) return;
      for (const place of places) watch(session, serviceId, place, 'interval');
    },
    end,
    endAll: async () => {
      await Promise.all([...sessions.keys()].map(end));
    },
    degraded: () =>
      [...degraded.values()].filter(({ service, resource }) => sessions.get(service)?.has(resource) === true),
  };
}
