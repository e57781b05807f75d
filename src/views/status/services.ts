/**
 * The services of `picket status`: those that need attention first, the others in the order of cluster.xml. With many of
 * them only their number on each node, and a line for each that is not as it is wanted.
 */

import type { ServicePartStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Cell, Paint, Palette } from '../columns.ts';
import { since } from '../times.ts';

/** With more services than this only those are listed that need a look. */
const FEW = 8;
/** The most that are listed then. */
const LISTED = 8;

/** All services. */
export function serviceRows(status: StatusDocument, palette: Palette): readonly (readonly Cell[])[] {
  return rowsOf(looks(status), status, palette);
}

/** Services that need a person, and not only the fence of their owner. */
export function failedServices(status: StatusDocument): readonly ServiceStatus[] {
  return looks(status).flatMap(({ service, orphaned, urgency }) =>
    urgency === 0 && !orphaned ? [service] : [],
  );
}

/** `service:a has failed on n1`: of a service that needs a person. */
export function stuckText({ id, state, owner }: ServiceStatus): string {
  const words = state === 'failed' ? 'has failed' : state === 'error' ? 'is in error' : `is ${state}`;
  return `${id} ${words}${owner === null ? '' : ` on ${owner}`}`;
}

export interface ServiceSummary {
  /** Number of services in each state on each node; empty where all services are listed. */
  readonly perNode: string;
  readonly rows: readonly (readonly Cell[])[];
  /** Services that need a look and are not in `rows`. */
  readonly unlisted: number;
}

/** `told`: ids of services about which the lines above have said why. */
export function serviceSummary(
  status: StatusDocument,
  told: ReadonlySet<string>,
  palette: Palette,
): ServiceSummary {
  const all = looks(status).map((look) => ({ ...look, told: told.has(look.service.id) }));
  if (all.length <= FEW) return { perNode: '', rows: rowsOf(all, status, palette), unlisted: 0 };
  const known = all.every(({ service }) => service.lastKnown === undefined);
  // Who disabled a service may have forgotten it.
  const isOpen = ({ urgency, service }: Look): boolean => urgency < 2 || service.state === 'disabled';
  const open = known ? all.filter((look) => isOpen(look) && !look.orphaned && !look.told) : [];
  const listed = open.toSorted((a, b) => a.urgency - b.urgency).slice(0, LISTED);
  return {
    perNode: perNode(all),
    rows: rowsOf(listed, status, palette),
    unlisted: open.length - listed.length,
  };
}

/** `node1: 19 started, 1 starting; node2: 20 started`. */
function perNode(all: readonly Look[]): string {
  const places = Map.groupBy(all, ({ service }) => service.owner ?? service.lastKnown?.owner ?? '');
  return [...places]
    .sort(([a], [b]) => (a === '' ? 1 : b === '' ? -1 : a.localeCompare(b, 'en', { numeric: true })))
    .map(([node, there]) => {
      const states = countsOf(there).map(([state, count]) => `${count} ${state}`);
      return `${node === '' ? 'on no node' : node}: ${states.join(', ')}`;
    })
    .join('; ');
}

function rowsOf(
  all: readonly Look[],
  status: StatusDocument,
  palette: Palette,
): readonly (readonly Cell[])[] {
  if (all.length === 0) return [];
  const head = ['Service', 'State', 'Owner', 'Since', 'Why'].map((text) => ({ text, paint: palette.dim }));
  const rows = all
    .toSorted((a, b) => a.urgency - b.urgency)
    .map(({ service, orphaned, urgency, told }): readonly Cell[] => {
      // What the ledger says of a service that ran on a lost node is from before the loss.
      const lost =
        orphaned && service.state === 'started'
          ? status.nodes.find(({ name }) => name === service.owner)
          : undefined;
      const why =
        lost === undefined || service.frozen
          ? whyText(service, urgency)
          : `waits until ${lost.name} is fenced`;
      return [
        { text: service.id },
        { text: stateText(service, orphaned), paint: paint(service, urgency, palette) },
        { text: ownerText(service) },
        { text: since((lost ?? service).since, status.at) },
        { text: told === true ? '' : why },
      ];
    });
  return [head, ...rows];
}

/** Number of services in each state, the most frequent state first. */
export function serviceCounts(status: StatusDocument): readonly (readonly [state: string, count: number])[] {
  return countsOf(looks(status));
}

function countsOf(all: readonly Look[]): readonly (readonly [state: string, count: number])[] {
  const counts = new Map<string, number>();
  for (const { service, orphaned } of all) {
    const state = orphaned ? 'with a lost owner' : (service.lastKnown?.state ?? service.state);
    counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  return [...counts].sort(([, a], [, b]) => b - a);
}

/** How urgent a service is. 0: a person must look. 1: in transition, or down for now. 2: as it is wanted. */
type Urgency = 0 | 1 | 2;

interface Look {
  readonly service: ServiceStatus;
  /** Whether the owner is lost and not fenced yet, whatever the ledger still says of the service. */
  readonly orphaned: boolean;
  readonly urgency: Urgency;
  /** Whether the screen has said why already. */
  readonly told?: boolean;
}

function looks(status: StatusDocument): Look[] {
  const lost = new Set(status.nodes.filter((node) => node.standing === 'lost').map((node) => node.name));
  return status.services.map((service) => {
    const orphaned = service.owner !== null && lost.has(service.owner);
    return { service, orphaned, urgency: orphaned ? 0 : isAway(service, status) ? 2 : urgencyOf(service) };
  });
}

/** Whether this is an instance on a node that is away: it starts when that is back. */
function isAway({ only, state }: ServiceStatus, { view }: StatusDocument): boolean {
  return only !== undefined && state === 'stopped' && view !== null && !view.members.includes(only);
}

function urgencyOf(service: ServiceStatus): Urgency {
  switch (service.state) {
    case 'failed':
    case 'error':
      return 0;
    case 'started':
      return service.frozen || service.partial !== undefined || service.unsteady !== undefined ? 1 : 2;
    case 'disabled':
      return 2;
    case 'unknown':
      // Without a view all services are unknown; in a view, only one in a state of a later version.
      return service.lastKnown === undefined ? 0 : 1;
    default:
      return 1;
  }
}

function stateText(service: ServiceStatus, orphaned: boolean): string {
  const state = orphaned ? 'owner lost' : service.state;
  const flags = [
    ...(service.frozen ? ['frozen'] : []),
    ...(service.partial === undefined ? [] : ['partial']),
    ...(service.unsteady !== undefined && state === 'started' ? ['unsteady'] : []),
  ];
  return flags.length === 0 ? state : `${state} [${flags.join(', ')}]`;
}

function paint(service: ServiceStatus, urgency: Urgency, palette: Palette): Paint {
  if (urgency === 0) return palette.bad;
  if (urgency === 1) return palette.careful;
  return service.state === 'started' ? palette.good : palette.dim;
}

function ownerText(service: ServiceStatus): string {
  if (service.owner !== null)
    return service.migration === undefined ? service.owner : `${service.owner} > ${service.migration.to}`;
  return service.lastOwner === null ? '-' : `(${service.lastOwner})`;
}

function whyText(service: ServiceStatus, urgency: Urgency): string {
  const restarts = service.restarts > 0 ? `restarts: ${service.restarts}` : '';
  const goesWithoutSaying = urgency === 2 || service.partial !== undefined;
  const steady = service.frozen ? `left alone until ${typed('thaw', service)}` : service.why;
  const running = service.unsteady === undefined ? steady : `does not stay up: ${service.unsteady.why}`;
  const why = service.state !== 'started' ? service.why : goesWithoutSaying ? '' : running;
  const parts = service.partial ?? [];
  const isMendable = parts.length > 0 && parts.every(({ state }) => state === 'stopped');
  const down = `${parts.map(partText).join(', ')}${isMendable ? `: ${typed('repair', service)}` : ''}`;
  const failed = (service.notTo ?? []).map(
    ({ node, why: words }) => `could not migrate to ${node}: ${words}`,
  );
  return [down, far(service), why, ...failed, restarts].filter((part) => part !== '').join('; ');
}

function typed(verb: string, { id }: ServiceStatus): string {
  return commandLine(picket(verb, id));
}

/** Progress of a migration: `43 %, 1.2 GiB left`. */
function far({ migration }: ServiceStatus): string {
  const { percent = null, words = '' } = migration ?? {};
  return [percent === null ? '' : `${Math.floor(percent)} %`, words].filter((part) => part !== '').join(', ');
}

function partText({ resource, state, why }: ServicePartStatus): string {
  const words = { stopped: 'is stopped', retried: 'is tried again', 'may-run': 'may run' } as const;
  return `${resource} ${words[state]} (${why})`;
}
