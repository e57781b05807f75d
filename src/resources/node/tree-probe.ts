/** State of a service on this node, from looks at all its resources. */
import type { MonitorResult } from '#src/agents/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { type Place, placesOf } from '#src/resources/independent.ts';
import type { ProbeResult } from './local-types.ts';
import type { LookKind } from './resource-runner.ts';
import { lookAt, type TreeDeps } from './tree-runner.ts';

export interface ProbeOptions extends LookKind {
  /** False: nothing of the service was started in this boot, so a resource without its program does not run. */
  readonly begun: boolean;
  readonly cancel: AbortSignal;
  /** Independent resources (Place.name) that are known to be down. */
  readonly down: ReadonlySet<string>;
}

export interface TreeProbe extends ProbeResult {
  /** Independent resources that do not run as they should while the rest of the service does. */
  readonly found: readonly string[];
}

/**
 * Looks at every resource and changes nothing. `stopped`: nothing of it runs. `running`: every resource outside the
 * independent ones runs, and at least one does; `found` names the independent ones that don't.
 */
export async function probeTree(
  deps: TreeDeps,
  service: ServiceConfig,
  options: ProbeOptions,
): Promise<TreeProbe> {
  const looks = await Promise.all(
    placesOf(service).map(async (place) => {
      const look = await lookAt(deps, service.id, place.resource, options.cancel, options);
      return { place, look };
    }),
  );
  const absent = ({ look }: Seen): boolean =>
    look.status === 'not-running' || (look.notInstalled === true && !options.begun);
  if (looks.every(absent)) {
    const handover = looks.find(({ look }) => look.handover)?.look.handover;
    return { state: 'stopped', reason: '', found: [], ...(handover && { handover }) };
  }
  const down = new Set(options.down);
  const judged = looks.filter(({ place }) => !isIn(down, place));
  const found = nearestRoots(judged.filter((seen) => !runs(seen)));
  const rest = judged.filter(({ place }) => !isIn(found, place));
  if (rest.length > 0 && rest.every(runs)) {
    // A subtree inside another one that was found goes with it.
    const outer = judged
      .map(({ place }) => place)
      .filter(({ name, roots }) => found.has(name) && !isIn(found, { roots: roots.slice(1) }));
    return { state: 'running', reason: '', found: outer.map(({ name }) => name) };
  }
  const words = looks.map(
    ({ place, look }) => `${place.name} ${look.status}${look.reason && ` (${look.reason})`}`,
  );
  const migrating = looks.some(({ look }) => look.migrating);
  const active = looks.some(
    (seen) => (runs(seen) || seen.look.alive) && deps.runner.isExclusive(seen.place.resource),
  );
  return {
    state: 'may-run',
    reason: words.join(', '),
    found: [],
    ...(migrating && { migrating }),
    ...(active && { active }),
  };
}

interface Seen {
  readonly place: Place;
  readonly look: MonitorResult;
}

function runs({ look }: Seen): boolean {
  return look.status === 'running' || look.status === 'degraded';
}

function isIn(roots: ReadonlySet<string>, { roots: around }: Pick<Place, 'roots'>): boolean {
  return around.some(({ name }) => roots.has(name));
}

function nearestRoots(seen: readonly Seen[]): ReadonlySet<string> {
  return new Set(seen.flatMap(({ place }) => place.roots[0]?.name ?? []));
}
