/** Determines the state of a service on this node by probing all its resources. */
import type { MonitorResult } from '#src/config/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { type Place, placesOf } from '#src/resources/independent.ts';
import type { ProbeResult } from './local-types.ts';
import type { ProbeKind } from './resource-runner.ts';
import { monitorResource, type TreeDeps } from './tree-runner.ts';

export interface ProbeOptions extends ProbeKind {
  /** If false, the service was never started in this boot, so a resource that is not installed cannot be running. */
  readonly begun: boolean;
  readonly cancel: AbortSignal;
  /** Independent resources (Place.name) that are known to be down. */
  readonly down: ReadonlySet<string>;
}

export interface TreeProbe extends ProbeResult {
  /** Independent resources that are not running although the rest of the service is. */
  readonly found: readonly string[];
  /** With `running`: the state of a resource is unknown, and the monitors must determine it. */
  readonly assumed?: true;
}

/**
 * Probes every resource without changing it. `stopped` means that no resource runs. `running` means that at least one
 * runs, including all that are not independent. `found` lists the independent resources that are not running.
 *
 * An unknown state is not evidence of a failure, so a service that is `expected` here stays `running`. That is safe
 * because the node keeps the service. Only `stopped` would allow a start elsewhere.
 */
export async function probeTree(
  deps: TreeDeps,
  service: ServiceConfig,
  options: ProbeOptions,
): Promise<TreeProbe> {
  const results = await Promise.all(
    placesOf(service).map(async (place) => {
      const result = await monitorResource(deps, service.id, place.resource, options.cancel, options);
      return { place, result };
    }),
  );
  const absent = ({ result }: Probed): boolean =>
    result.status === 'not-running' || (result.notInstalled === true && !options.begun);
  if (results.every(absent)) {
    const handover = results.find(({ result }) => result.handover)?.result.handover;
    return { state: 'stopped', reason: '', found: [], ...(handover && { handover }) };
  }
  const down = new Set(options.down);
  const judged = results.filter(({ place }) => !isIn(down, place));
  const found = nearestRoots(judged.filter((probed) => !runs(probed)));
  const rest = judged.filter(({ place }) => !isIn(found, place));
  const assumed = options.expected === true && judged.some(isUnknown);
  if (assumed ? rest.every((one) => runs(one) || isUnknown(one)) : rest.length > 0 && rest.every(runs)) {
    // A nested subtree is recovered together with the enclosing one.
    const outer = judged
      .map(({ place }) => place)
      .filter(({ name, roots }) => found.has(name) && !isIn(found, { roots: roots.slice(1) }));
    return {
      state: 'running',
      reason: '',
      found: outer.map(({ name }) => name),
      ...(assumed && { assumed }),
    };
  }
  const descriptions = results.map(
    ({ place, result }) => `${place.name} ${result.status}${result.reason && ` (${result.reason})`}`,
  );
  const migrating = results.some(({ result }) => result.migrating);
  const unresponsive = results.some(({ result }) => result.unresponsive);
  const active = results.some(
    (probed) => (runs(probed) || probed.result.alive) && deps.runner.isExclusive(probed.place.resource),
  );
  return {
    state: 'may-run',
    reason: descriptions.join(', '),
    found: [],
    ...(migrating && { migrating }),
    ...(unresponsive && { unresponsive }),
    ...(active && { active }),
  };
}

interface Probed {
  readonly place: Place;
  readonly result: MonitorResult;
}

function runs({ result }: Probed): boolean {
  return result.status === 'running' || result.status === 'degraded';
}

function isUnknown({ result }: Probed): boolean {
  return result.status === 'unknown';
}

function isIn(roots: ReadonlySet<string>, { roots: around }: Pick<Place, 'roots'>): boolean {
  return around.some(({ name }) => roots.has(name));
}

function nearestRoots(probed: readonly Probed[]): ReadonlySet<string> {
  return new Set(probed.flatMap(({ place }) => place.roots[0]?.name ?? []));
}
