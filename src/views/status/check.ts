/**
 * `picket status --check`: the cluster in one line and an exit code, as monitoring systems expect them from a plugin
 * (Nagios, Icinga, Naemon, Checkmk ...). Pure.
 */

import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { picket } from '#src/conditions/picket.ts';
import { firstOf, listed } from '#src/conditions/words.ts';
import { oneLine } from '#src/config/harmless.ts';
import { redundancy } from './redundancy.ts';
import { failedServices } from './services.ts';
import { newWarnings } from './trouble.ts';

/** The convention's exit codes. */
const CODES = { OK: 0, WARNING: 1, CRITICAL: 2, UNKNOWN: 3 } as const;

export interface Verdict {
  readonly state: keyof typeof CODES;
  readonly code: number;
  readonly reasons: readonly string[];
}

/** Reasons and names in one line; the rest is counted. */
const SHOWN = 4;

export function check(status: StatusDocument): Verdict {
  const critical = disasters(status);
  const reasons = [...critical, ...worries(status)];
  if (reasons.length > 0) return verdict(critical.length > 0 ? 'CRITICAL' : 'WARNING', reasons);
  const started = status.services.filter(({ state }) => state === 'started').length;
  const others = status.services.length - started;
  const rest = others === 0 ? '' : `, ${others} not wanted or on the move`;
  return verdict('OK', [`${status.nodes.length} nodes, ${started} services started${rest}`]);
}

/** picketd did not answer: nobody knows. */
export function unknown(why: string): Verdict {
  return verdict('UNKNOWN', [why]);
}

/** `PICKET CRITICAL: ...`. What follows a `|` would be read as measurements. */
export function checkLine({ state, reasons }: Verdict): string {
  const shown = reasons.slice(0, SHOWN);
  if (reasons.length > SHOWN) shown.push(`and ${reasons.length - SHOWN} more: picket status`);
  return oneLine(`PICKET ${state}: ${shown.join('; ')}`).replaceAll('|', '/');
}

function verdict(state: Verdict['state'], reasons: readonly string[]): Verdict {
  return { state, code: CODES[state], reasons };
}

/** The reasons without the details that the web page lists in full below them. */
export function headlines(status: StatusDocument): readonly string[] {
  const { state, reasons } = check(status);
  return state === 'OK' ? reasons : [...disasters(status, true), ...worries(status, true)];
}

/** Something does not run that should, or nothing could be started. */
function disasters(status: StatusDocument, brief = false): readonly string[] {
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
      return `${name} is lost and not fenced yet, ${waiting} ${waiting === 1 ? 'service waits' : 'services wait'} for that`;
    }),
    ...about(failedServices(status), 'failed'),
    ...about(
      services.filter((one) => !isOwned(one) && isDown(one, view.members)),
      'not started',
    ),
  ];
}

function isDown({ state, only }: ServiceStatus, members: readonly string[]): boolean {
  // An instance for a node that is away is missed by nobody.
  const isAway = only !== undefined && !members.includes(only);
  return !isAway && (state === 'stopped' || state === 'uninitialized');
}

const PASSING = ['starting', 'stopping', 'recovering', 'recoverable', 'checking'];

/** It runs, but the next failure may not be survived, or somebody has to look at it some time. */
function worries(status: StatusDocument, brief = false): readonly string[] {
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
      'not staying up',
    ),
    ...about(
      services.filter(({ partial }) => partial !== undefined),
      'started in part',
    ),
    ...about(frozen, 'frozen'),
    ...about(
      services.filter(({ state, unsteady }) => unsteady === undefined && PASSING.includes(state)),
      'on the way',
    ),
    ...(none.length === 0 ? [] : [`${listed(none)} can't be fenced`]),
    ...(some.length === 0 ? [] : [`${listed(some)} can be fenced from some nodes only`]),
    ...(brief ? [] : newWarnings(status, thaws).map(({ text }) => text)),
  ];
}

/** `2 services failed: service:a, service:b`. */
function about(services: readonly ServiceStatus[], what: string): readonly string[] {
  if (services.length === 0) return [];
  const ids = services.map(({ id }) => id);
  return [`${ids.length} ${ids.length === 1 ? 'service' : 'services'} ${what}: ${firstOf(ids, SHOWN)}`];
}
