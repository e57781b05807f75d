/**
 * `picket status --check`: summarizes the cluster in one line and an exit code, following the plugin convention of Nagios,
 * Icinga, Naemon and Checkmk.
 */

import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { isCritical, outline } from '#src/conditions/catalog.ts';
import { firstOf, listed } from '#src/conditions/format.ts';
import { warningsOf } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import { oneLine } from '#src/config/harmless.ts';
import { newWarnings } from './problems.ts';
import { readinessProblems } from './readiness.ts';
import { redundancy } from './redundancy.ts';
import { failedServices, serviceCounts } from './services.ts';

const CODES = { OK: 0, WARNING: 1, CRITICAL: 2, UNKNOWN: 3 } as const;

export interface Verdict {
  readonly state: keyof typeof CODES;
  readonly code: number;
  readonly reasons: readonly string[];
}

/** The maximum number of reasons or names to list. Any others are only counted. */
const SHOWN = 4;

export function check(status: StatusDocument): Verdict {
  const critical = criticalReasons(status);
  const reasons = [...critical, ...warningReasons(status)];
  if (reasons.length > 0) return verdict(critical.length > 0 ? 'CRITICAL' : 'WARNING', reasons);
  const started = status.services.filter(({ state }) => state === 'started').length;
  const rest = serviceCounts(status)
    .flatMap(([state, count]) => (state === 'started' ? [] : `, ${count} ${state}`))
    .join('');
  return verdict('OK', [`${status.nodes.length} nodes, ${started} services started${rest}`]);
}

/** The verdict if picketd does not respond. */
export function unknown(why: string): Verdict {
  return verdict('UNKNOWN', [why]);
}

/** `PICKET CRITICAL: ...`. Monitoring systems would parse the text after a `|` as performance data. */
export function checkLine({ state, reasons }: Verdict): string {
  const shown = reasons.slice(0, SHOWN);
  if (reasons.length > SHOWN) shown.push(`and ${reasons.length - SHOWN} more (see picket status)`);
  return oneLine(`PICKET ${state}: ${shown.join('; ')}`).replaceAll('|', '/');
}

function verdict(state: Verdict['state'], reasons: readonly string[]): Verdict {
  return { state, code: CODES[state], reasons };
}

/** The reasons without the details that the web page lists in full below them. */
export function headlines(status: StatusDocument): readonly string[] {
  const { state, reasons } = check(status);
  return state === 'OK' ? reasons : [...criticalReasons(status, true), ...warningReasons(status, true)];
}

function criticalReasons(status: StatusDocument, brief = false): readonly string[] {
  const dangers = warningsOf(status).filter(isCritical);
  return [...dangers.map((one) => (brief ? outline(one).title : one.text)), ...outages(status, brief)];
}

/** A service is down although it should be running, or no service can be started. */
function outages(status: StatusDocument, brief: boolean): readonly string[] {
  const { view, waits, nodes, services } = status;
  const detail = (text: string): string => (brief ? '' : `: ${text}`);
  if (view === null) {
    const cause = waits[0] === undefined ? `: ${status.state}` : detail(waits[0].what);
    return [`${status.node} has no view of the cluster${cause}`];
  }
  const lost = nodes.filter(({ standing }) => standing === 'lost');
  const isOwned = ({ owner }: ServiceStatus): boolean => lost.some(({ name }) => name === owner);
  return [
    ...(view.quorate ? [] : [`not quorate${detail(view.reason)}`]),
    ...lost.map(({ name }) => {
      const waiting = services.filter(({ owner }) => owner === name).length;
      return `${name} is lost and not fenced yet (${waiting} ${waiting === 1 ? 'service' : 'services'} waiting)`;
    }),
    ...about(failedServices(status), 'failed'),
    ...about(
      services.filter((one) => !isOwned(one) && isDown(one, view.members)),
      'not started',
    ),
  ];
}

/** Whether the service should be running, but is neither running nor being started. */
export function isDown({ state, only }: ServiceStatus, members: readonly string[]): boolean {
  // An instance that is bound to an offline node is not expected to run.
  const isOffline = only !== undefined && !members.includes(only);
  return !isOffline && (state === 'stopped' || state === 'uninitialized');
}

const TRANSITIONAL = ['starting', 'stopping', 'recovering', 'recoverable', 'checking'];

/** The services are running, but the cluster may not survive the next failure, or it needs attention eventually. */
function warningReasons(status: StatusDocument, brief = false): readonly string[] {
  const { view, services, locked, maintenance, nodes } = status;
  if (view === null) return [];
  const missing = redundancy(status);
  const frozen = services.filter((one) => one.frozen);
  const thaws = frozen.map(({ id }) => picket('thaw', id));
  const members = view.members.length > 1 ? nodes.filter(({ name }) => view.members.includes(name)) : [];
  const named = (armed: string): readonly string[] =>
    members.flatMap(({ name, fencing }) => (fencing?.armed === armed ? [name] : []));
  const [none, some] = [named('no'), named('partly')];
  return [
    ...(missing === undefined || (brief && missing.steps.length > 0) ? [] : [missing.text]),
    ...(maintenance === undefined ? [] : ['the cluster is in maintenance']),
    ...(locked === undefined ? [] : ['the cluster is locked']),
    ...about(
      services.filter(({ unsteady }) => unsteady !== undefined),
      'failing repeatedly',
    ),
    ...about(
      services.filter(({ partial }) => partial !== undefined),
      'partially started',
    ),
    ...about(frozen, 'frozen'),
    ...about(
      services.filter(({ state, unsteady }) => unsteady === undefined && TRANSITIONAL.includes(state)),
      'in transition',
    ),
    ...(none.length === 0 ? [] : [`${listed(none)} cannot be fenced`]),
    ...(some.length === 0 ? [] : [`${listed(some)} can only be fenced from some nodes`]),
    ...(brief ? [] : readinessProblems(status).map(({ text }) => text)),
    ...(brief ? [] : newWarnings(status, thaws).flatMap((one) => (isCritical(one) ? [] : one.text))),
  ];
}

/** `2 services failed: service:a, service:b`. */
function about(services: readonly ServiceStatus[], what: string): readonly string[] {
  if (services.length === 0) return [];
  const ids = services.map(({ id }) => id);
  return [`${ids.length} ${ids.length === 1 ? 'service' : 'services'} ${what}: ${firstOf(ids, SHOWN)}`];
}
