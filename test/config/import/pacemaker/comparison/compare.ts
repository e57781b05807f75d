/**
 * Compares an imported cluster with its original. Whatever runs under Pacemaker after an incident must also run under
 * Picket, without an additional restart, unless a note of the import names the difference.
 */
import type { Remark } from '#src/admin/import/findings.ts';
import { idOf, parseCib } from '#src/admin/import/pacemaker/document.ts';
import { descendants } from '#src/base/xml/tree.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { locate } from '../constraints.ts';
import { describeIncident, type Incident, type Outcome } from './outcome.ts';
import { type Pacemaker, startPacemaker } from './pacemaker.ts';
import { type Counterpart, simulatePicket } from './picket.ts';

export interface Comparison {
  readonly incidents: number;
  /** One line for each difference that no note names. */
  readonly unnoted: readonly string[];
  /** One line for each other difference, with its note. */
  readonly noted: readonly string[];
}

interface Deviation {
  readonly resource: string;
  readonly impact: 'stays-down' | 'restarts';
  readonly detail: string;
}

export async function compare(
  cib: string,
  config: ClusterConfig,
  notes: readonly Remark[],
): Promise<Comparison> {
  const pacemaker = startPacemaker(cib);
  const counterparts = counterpartsOf(cib, config);
  const resources = [...counterparts.keys()];
  const before = pacemaker.after({ kind: 'boot' });
  if (
    resources.length > 0 &&
    resources.every((one) => before.nodesOf(one).length === 0) &&
    config.services.some(({ autostart }) => autostart)
  )
    throw new Error('Pacemaker starts nothing, so there is nothing to compare');
  const incidents = incidentsOf(pacemaker, config, resources);
  const [unnoted, noted]: [string[], string[]] = [[], []];
  for (const incident of incidents) {
    const expected = pacemaker.after(incident);
    const actual = await simulatePicket(config, counterparts, before, incident);
    for (const deviation of resources.flatMap((one) => deviationOf(one, incident, expected, actual) ?? [])) {
      const line = `${describeIncident(incident)}: ${deviation.resource} ${deviation.detail}`;
      const isUnused =
        deviation.impact === 'stays-down' && isUnusedStorage(deviation.resource, counterparts, expected);
      // If Pacemaker has migrated the resource, the difference is caused by that move, whatever has triggered it.
      const { resource } = deviation;
      const isMigrated =
        expected.startsOf(resource) === 0 &&
        expected.nodesOf(resource).join() !== before.nodesOf(resource).join();
      const failed = incident.kind === 'failure' && !isMigrated ? incident.resource : undefined;
      const note = notes.find(
        (one) =>
          one.resources?.includes(deviation.resource) &&
          (isUnused ? one.causes?.includes(deviation.resource) : explains(one, deviation, failed)),
      );
      if (note === undefined) unnoted.push(line);
      else noted.push(`${line} [${note.message}]`);
    }
  }
  return { incidents: incidents.length, unnoted, noted };
}

/** Omits the primitives that Picket does not need. constraints.ts verifies that each of them has a note. */
function counterpartsOf(cib: string, { services }: ClusterConfig): ReadonlyMap<string, Counterpart> {
  return new Map(
    descendants(parseCib(cib), 'primitive').flatMap((primitive) => {
      const { service, position = 0 } = locate(services, primitive) ?? {};
      const resource = service && startOrder(service)[position];
      if (service === undefined || resource === undefined) return [];
      const instances = services.filter(
        ({ id, instanceOf = id }) => instanceOf === (service.instanceOf ?? service.id),
      );
      return [[idOf(primitive), { services: instances.map(({ id }) => id), resource }] as const];
    }),
  );
}

function incidentsOf(
  pacemaker: Pacemaker,
  { nodes }: ClusterConfig,
  resources: readonly string[],
): readonly Incident[] {
  const before = pacemaker.after({ kind: 'boot' });
  const onNode = (node: string): readonly Incident[] => [
    ...(nodes.length > 1 ? (['loss', 'standby'] as const).map((kind) => ({ kind, node })) : []),
    ...pacemaker.connectivity.map((resource) => ({ kind: 'disconnection', resource, node }) as const),
    ...resources
      .filter((resource) => before.nodesOf(resource).includes(node) && pacemaker.isMonitored(resource, node))
      .map((resource) => ({ kind: 'failure', resource, node }) as const),
  ];
  return [{ kind: 'boot' }, { kind: 'switch' }, ...nodes.flatMap(({ name }) => onNode(name))];
}

function deviationOf(
  resource: string,
  incident: Incident,
  expected: Outcome,
  actual: Outcome,
): Deviation | undefined {
  // A resource is of no use on a node that has lost its network, or that is about to be shut down.
  const unusable =
    incident.kind === 'disconnection' || incident.kind === 'standby' ? incident.node : undefined;
  const usable = (outcome: Outcome): number =>
    outcome.nodesOf(resource).filter((node) => node !== unusable).length;
  const place = (outcome: Outcome): string => outcome.nodesOf(resource).join(' and ') || 'no node';
  const [wanted, found] = [expected.nodesOf(resource).length, actual.nodesOf(resource).length];
  if (found < wanted || usable(actual) < usable(expected))
    return {
      resource,
      impact: 'stays-down',
      detail: `runs on ${place(actual)} instead of ${place(expected)}`,
    };
  const [allowed, starts] = [expected.startsOf(resource), actual.startsOf(resource)];
  // An instance that only Picket runs has to be started, too.
  return wanted > 0 && starts > allowed + found - wanted
    ? { resource, impact: 'restarts', detail: `has ${starts} starts instead of ${allowed}` }
    : undefined;
}

/**
 * Whether the resource is storage in the service of a user that Pacemaker does not run either. No client loses anything
 * if such storage is down, so the note that the two restart and stop together is sufficient.
 */
function isUnusedStorage(
  id: string,
  counterparts: ReadonlyMap<string, Counterpart>,
  expected: Outcome,
): boolean {
  const { services, resource } = counterparts.get(id) as Counterpart;
  const isStopped = ([other, one]: readonly [string, Counterpart]): boolean =>
    one.services[0] === services[0] && expected.nodesOf(other).length < expected.nodesOf(id).length;
  return ['drbd', 'lvm', 'clvm'].includes(resource.type) && [...counterparts].some(isStopped);
}

/** A note about the failure of a resource explains nothing else, and no other note explains such a failure. */
function explains({ impact, causes }: Remark, deviation: Deviation, failed: string | undefined): boolean {
  if (impact !== deviation.impact) return false;
  return failed === undefined ? causes === undefined : causes?.includes(failed) === true;
}
