/**
 * The services in `picket status`: first those that need attention, then the rest in the order of cluster.xml. A large
 * cluster shows counts for each node, and lists only the services that are not in their desired state.
 */
import type { ServicePartStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { serviceStates } from '#src/views/derived/services.ts';
import { since } from '../../conditions/times.ts';
import { type Cell, type Paint, type Palette, type Table, titled } from '../columns.ts';

/** With more services than this, only those that need attention are listed. */
const FEW = 8;
/** The maximum number of services to list in that case. */
const LISTED = 8;

export function serviceRows(status: StatusDocument, palette: Palette): Table {
  return rowsOf(assess(status), status, palette);
}

export interface ServiceSummary {
  /** The number of services in each state on each node; empty if all services are listed. */
  readonly perNode: string;
  readonly rows: Table;
  /** The number of services that need attention but are not in `rows`. */
  readonly unlisted: number;
}

/** `explained` holds the IDs of the services whose problems are already shown above the table. */
export function serviceSummary(
  status: StatusDocument,
  explained: ReadonlySet<string>,
  palette: Palette,
): ServiceSummary {
  const all = assess(status).map((assessment) => ({
    ...assessment,
    explained: explained.has(assessment.service.id),
  }));
  if (all.length <= FEW) return { perNode: '', rows: rowsOf(all, status, palette), unlisted: 0 };
  const known = all.every(({ service }) => service.lastKnown === undefined);
  // A disabled service is listed because it may have been forgotten.
  const isOpen = ({ urgency, service }: Assessment): boolean => urgency < 2 || service.state === 'disabled';
  const open = known
    ? all.filter((assessment) => isOpen(assessment) && !assessment.orphaned && !assessment.explained)
    : [];
  const listed = open.toSorted((a, b) => a.urgency - b.urgency).slice(0, LISTED);
  return {
    perNode: perNode(all),
    rows: rowsOf(listed, status, palette),
    unlisted: open.length - listed.length,
  };
}

/** `node1: 19 started, 1 starting; node2: 20 started`. */
function perNode(all: readonly Assessment[]): string {
  const places = Map.groupBy(all, ({ service }) => service.owner ?? service.lastKnown?.owner ?? '');
  return [...places]
    .sort(([a], [b]) => (a === '' ? 1 : b === '' ? -1 : a.localeCompare(b, 'en', { numeric: true })))
    .map(([node, there]) => {
      const states = countsOf(there).map(([state, count]) => `${count} ${state}`);
      return `${node === '' ? 'not running' : node}: ${states.join(', ')}`;
    })
    .join('; ');
}

function rowsOf(all: readonly Assessment[], status: StatusDocument, palette: Palette): Table {
  const isSpared = status.conditions?.some(({ code }) => code === 'fence.spared');
  const rows = all
    .toSorted((a, b) => a.urgency - b.urgency)
    .map(({ service, orphaned, urgency, explained }): readonly Cell[] => {
      // The ledger entry of a service on a lost node predates the loss, so the node's own details are shown instead.
      const lost =
        orphaned && service.state === 'started'
          ? status.nodes.find(({ name }) => name === service.owner)
          : undefined;
      const why =
        lost === undefined || service.frozen
          ? isPaused(service, status)
            ? 'its storage is full'
            : whyText(service, urgency)
          : `waiting for ${lost.name} to ${isSpared ? 'rejoin' : 'be fenced'}`;
      return [
        { text: service.id },
        { text: stateText(service, orphaned, status), paint: paint(service, urgency, palette) },
        { text: ownerText(service) },
        { text: since((lost ?? service).since, status.at) },
        { text: explained === true ? '' : why },
      ];
    });
  return titled(['Service', 'State', 'Owner', 'Since', 'Why'], rows, palette);
}

/** Number of services in each state, the most frequent state first. */
export function serviceCounts(status: StatusDocument): readonly (readonly [state: string, count: number])[] {
  return countsOf(assess(status));
}

function countsOf(all: readonly Assessment[]): readonly (readonly [state: string, count: number])[] {
  const counts = new Map<string, number>();
  for (const { service, orphaned } of all) {
    const state = orphaned ? 'with a lost owner' : (service.lastKnown?.state ?? service.state);
    counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  return [...counts].sort(([, a], [, b]) => b - a);
}

/** 0: needs an operator. 1: in transition or temporarily down. 2: in its desired state. */
type Urgency = 0 | 1 | 2;

interface Assessment {
  readonly service: ServiceStatus;
  /** Whether the owner is lost and not fenced yet, regardless of the service's state in the ledger. */
  readonly orphaned: boolean;
  readonly urgency: Urgency;
  /** Whether the reason is already shown above the table. */
  readonly explained?: boolean;
}

function assess(status: StatusDocument): Assessment[] {
  return status.services.map((service) => {
    const { state, owner } = service;
    const states = serviceStates(service, status);
    const orphaned = status.nodes.some(({ name, standing }) => name === owner && standing === 'lost');
    const isStuck =
      orphaned || isPaused(service, status) || states.some((one) => hasCode(one, 'service.failed'));
    const isSettled =
      state === 'disabled' || (states.length === 0 && (state === 'started' || state === 'stopped'));
    return { service, orphaned, urgency: isStuck ? 0 : isSettled ? 2 : 1 };
  });
}

function isPaused({ id }: ServiceStatus, { conditions = [] }: StatusDocument): boolean {
  return conditions.some((one) => one.service === id && hasCode(one, 'guest.storage-full'));
}

function stateText(service: ServiceStatus, orphaned: boolean, status: StatusDocument): string {
  const state = orphaned ? 'owner lost' : service.state;
  const flags = [
    ...(isPaused(service, status) ? ['paused'] : []),
    ...(service.frozen ? ['frozen'] : []),
    ...(service.partial === undefined ? [] : ['partial']),
    ...(service.unsteady !== undefined && state === 'started' ? ['flapping'] : []),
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
  const isObvious = urgency === 2 || service.partial !== undefined;
  const steady = service.frozen ? `unmanaged until ${commandFor('thaw', service)}` : service.why;
  const running = service.unsteady === undefined ? steady : `keeps failing: ${service.unsteady.why}`;
  const why = service.state !== 'started' ? service.why : isObvious ? '' : running;
  const parts = service.partial ?? [];
  const isRepairable = parts.length > 0 && parts.every(({ state }) => state === 'stopped');
  const down = `${parts.map(partText).join(', ')}${isRepairable ? `; run: ${commandFor('repair', service)}` : ''}`;
  const failed = (service.notTo ?? []).map(({ node, why: text }) => `could not migrate to ${node}: ${text}`);
  return [down, progressText(service.migration), why, ...failed, restarts]
    .filter((part) => part !== '')
    .join('; ');
}

function commandFor(verb: string, { id }: ServiceStatus): string {
  return commandLine(picket(verb, id));
}

/** Progress of a migration: `43 %, 1.2 GiB left`. */
export function progressText(
  migration: { readonly percent: number | null; readonly words: string } | undefined,
): string {
  const { percent = null, words: text = '' } = migration ?? {};
  return [percent === null ? '' : `${Math.floor(percent)} %`, text].filter((part) => part !== '').join(', ');
}

function partText({ resource, state, why }: ServicePartStatus): string {
  const text = {
    stopped: 'is stopped',
    retried: 'is being retried',
    'may-run': 'may still be running',
  } as const;
  return `${resource} ${text[state]} (${why})`;
}
