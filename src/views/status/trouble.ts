/** The top of `picket status`: what has failed, what is waited for, and warnings; each cause once. Pure. */

import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Advice, alternatives } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { legacy, waitsOf, warningsOf } from '#src/conditions/legacy.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { firstOf } from '#src/conditions/words.ts';
import { duration } from '#src/config/lengths-of-time.ts';
import { type Cell, columns, type Look } from '../columns.ts';
import { clockTime, since } from '../times.ts';
import { redundancy } from './redundancy.ts';
import { failedServices, stuckText } from './services.ts';

type Rows = readonly (readonly Cell[])[];

/** The most that one section tells in full, so that the screen holds what follows; `--all` tells all. */
const TOLD = 5;
/** Names that stand beside the first service with the same cause. */
const NAMED = 4;

/** Something about one service or more, in the words for the first of them. */
export interface Told<T> {
  readonly first: T;
  readonly others: readonly string[];
}

/** Services that need a person, with the way out; with `all` the table of services has the same. */
export function failures(status: StatusDocument, look: Look): readonly string[] {
  if (look.all === true) return [];
  const same = sameFailures(status);
  const rows = same.slice(0, TOLD).flatMap(({ first, others }): Rows => {
    const text = `${stuckText(first)} since ${since(first.since, status.at)}: ${first.why}`;
    return [[{ text: '!' }, { text, steps: first.steps }], ...also(others, '', 'the same for ')];
  });
  return section('FAILED', look.palette.bad, [...columns(rows, look.width, 2), ...more(same.length, look)]);
}

/** Services that need a person, each cause once. */
export function sameFailures(status: StatusDocument): readonly Told<ServiceStatus>[] {
  return together(
    failedServices(status).map((service) => ({ ...service, service: service.id })),
    ({ why, owner }) => `${owner}\n${why}`,
  );
}

export function waits(status: StatusDocument, look: Look): readonly string[] {
  const { palette, width, all } = look;
  const same = all === true ? waitsOf(status).map((first) => ({ first, others: [] })) : sameWaits(status);
  const lines = same
    .slice(0, all === true ? undefined : TOLD)
    .flatMap(({ first, others }) => [
      ...columns([[{ text: first.text, paint: palette.careful }]], width, 2),
      ...columns([...also(others, 'also:'), ...waitRows(first, status.at)], width, 4),
    ]);
  return section('WAITING', palette.careful, [...lines, ...more(same.length, look)]);
}

/** Waits with the same cause and the same end are one. */
export function sameWaits(status: StatusDocument): readonly Told<Condition>[] {
  return together(inOrder(status), ({ text, ends = [] }) => `${text}\n${alternatives(ends).text}`);
}

/** Migrations last: they go on by themselves. */
function inOrder(status: StatusDocument): readonly Condition[] {
  const listed = waitsOf(status);
  const moving = new Set(status.services.filter(({ state }) => state === 'migrating').map(({ id }) => id));
  const isMoving = ({ service = '' }: Condition): boolean => moving.has(service);
  return [...listed.filter((wait) => !isMoving(wait)), ...listed.filter(isMoving)];
}

/** The ways in which a wait ends, each with its label. */
export function waysOut({ ends = [] }: Condition): readonly (Advice & { readonly title: string })[] {
  return ends.map(({ text, steps, manual }, index) => ({
    title: index > 0 ? 'or:' : manual ? 'to end it:' : 'ends when:',
    text,
    steps,
  }));
}

/** A time at which something is only tried again must not be read as the end of the trouble. */
export function untilTitle({ retries }: Condition): string {
  return retries === true ? 'next try' : 'until';
}

function waitRows(wait: Condition, now: number): Rows {
  const { since: from = now, until = null, steps } = wait;
  const end =
    until === null || until <= now
      ? ''
      : `   ${untilTitle(wait)}: ${clockTime(until, now)} (${duration(until - now)} left)`;
  return [
    [{ text: 'since:' }, { text: `${since(from, now)}${end}` }],
    ...waysOut(wait).map(({ title, text }): readonly Cell[] => [{ text: title }, { text, steps }]),
  ];
}

export function warnings(status: StatusDocument, look: Look): readonly string[] {
  const told = look.all === true ? warningsOf(status) : newWarnings(status);
  const rows = told
    .slice(0, look.all === true ? undefined : TOLD)
    .map(({ text, steps, since: from }): readonly Cell[] => {
      const when = from === undefined ? '' : ` [since ${since(from, status.at)}]`;
      return [{ text: '!' }, { text: `${text}${when}`, steps }];
    });
  return section('WARNINGS', look.palette.careful, [
    ...columns(rows, look.width, 2),
    ...more(told.length, look),
  ]);
}

/**
 * Without those about a fence device that a wait names as the cause (its node is lost, and can't be fenced), and without
 * those whose way out stands above: in the line about redundancy, or in `said`.
 */
export function newWarnings(status: StatusDocument, said: readonly Step[] = []): readonly Condition[] {
  const listed = waitsOf(status);
  const above = new Set([...(redundancy(status)?.steps ?? []), ...said].map(commandLine));
  return warningsOf(status).filter((warning) => {
    const { node, device, cause, steps } = warning;
    if (listed.some((wait) => isSameLook(wait.steps, steps))) return false;
    if (steps.length > 0 && steps.every((step) => above.has(commandLine(step)))) return false;
    if (!hasCode(warning, 'fence.device-failed') || cause === undefined) return true;
    const namesDevice = (wait: Condition): boolean =>
      wait.device === undefined ? legacy.namesFault(wait, cause) : wait.device === device;
    return !listed.some((wait) => wait.area === 'fencing' && wait.node === node && namesDevice(wait));
  });
}

/** Whether both propose the very same on the same hosts, and nothing else: they are about one cause then. */
function isSameLook(a: readonly Step[], b: readonly Step[]): boolean {
  const typed = (steps: readonly Step[]): string =>
    steps.map((step) => `${step.on} ${commandLine(step)}`).join('\n');
  return a.length > 0 && a.every(({ on }) => on !== undefined) && typed(a) === typed(b);
}

/** What says the same of several services becomes one. `words`: everything that has to be the same but for their ids. */
function together<T extends { readonly service?: string | undefined }>(
  all: readonly T[],
  words: (one: T) => string,
): readonly Told<T>[] {
  const same = Map.groupBy(all, (one) =>
    one.service === undefined ? words(one) : words(one).replaceAll(one.service, '\0'),
  );
  return [...same.values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [{ first, others: others.map(({ service = '' }) => service) }],
  );
}

function also(others: readonly string[], title: string, words = ''): Rows {
  if (others.length === 0) return [];
  return [[{ text: title }, { text: `${words}${firstOf(others, NAMED)}` }]];
}

function more(count: number, { all }: Look): readonly string[] {
  return all === true || count <= TOLD ? [] : [`  and ${count - TOLD} more: picket status --all`];
}

function section(
  title: string,
  paint: (text: string) => string,
  lines: readonly string[],
): readonly string[] {
  return lines.length === 0 ? [] : [paint(title), ...lines];
}
