/** The problems in `picket status` and on the web page, each as a one-line summary followed by labeled details. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { duration } from '#src/base/elapsed-time.ts';
import { type Advice, alternatives } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { firstOf, mentions } from '#src/conditions/format.ts';
import { isCritical, type Outline, outline } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, conditionText, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { newWarnings } from '#src/views/derived/decisive.ts';
import { serviceStates } from '#src/views/derived/services.ts';
import { explains, statesOf } from '#src/views/derived/states.ts';
import { clockTime, since } from '../../conditions/times.ts';
import { columns, labeled, type OutputStyle } from '../columns.ts';
import { waitsOf, warningsOf } from '../conditions.ts';

/** The maximum number of problems to show without `--all`, so that the tables below still fit on the screen. */
const MAX_PROBLEMS = 8;
/** The maximum number of additional services to name when several have the same problem. */
const MAX_NAMES = 4;
/** Severities in display order, with their colors. */
const COLORS = { CRITICAL: 'bad', WARNING: 'careful', INFO: 'heading' } as const;
type Severity = keyof typeof COLORS;
/** A problem that affects one or more services, worded for the first of them. */
interface ProblemGroup<T> {
  readonly first: T;
  readonly others: readonly string[];
}
/** A condition with the severity that all views give it. */
type Rated = Condition & { readonly level: Severity };
/** A service that needs an operator. */
type Failure = ServiceStatus & { readonly service: string; readonly title: string };
export interface Problem {
  readonly severity: Severity;
  readonly title: string;
  /** Lines without a text are omitted. */
  readonly details: readonly (readonly [label: string, text: string | undefined])[];
  readonly steps: readonly Step[] | undefined;
}
/** One block of lines for each problem, the most severe first. */
export function problemSections(status: StatusDocument, style: OutputStyle): readonly (readonly string[])[] {
  const all = style.all === true;
  const conditions = all
    ? [...waitsAndOutages(status), ...warningsOf(status).map(rated)].map((first) => ({ first, others: [] }))
    : [...sameWaits(status), ...singleWarnings(status)];
  const problems = [
    // With `--all`, the table of services shows the failed ones.
    ...(all ? [] : sameFailures(status)).map((group) => failureProblem(group, status)),
    ...conditions.map((group) => conditionProblem(group, status)),
  ];
  const sorted = Object.keys(COLORS).flatMap((name) => problems.filter(({ severity }) => severity === name));
  const shown = all ? sorted : sorted.slice(0, MAX_PROBLEMS);
  const hidden = sorted.length - shown.length;
  return [
    ...shown.map((problem) => problemLines(problem, style)),
    hidden === 0 ? [] : [`${hidden} more not shown; run: picket status --all`],
  ];
}
function problemLines(
  { severity, title, details, steps }: Problem,
  { palette, width }: OutputStyle,
): readonly string[] {
  const rows = labeled(
    details.map(([label, text]) => [label, text, steps]),
    palette.dim,
  );
  const heading = labeled([[severity, title, steps]], palette[COLORS[severity]]);
  return [...columns(heading, width, 0), ...columns(rows, width, 2)];
}
export function failureProblem({ first, others }: ProblemGroup<Failure>, { at }: StatusDocument): Problem {
  const { id, why, summary, steps = [] } = first;
  const condition = steps[0]?.condition;
  const stop = { ...picket('test', 'stop', id), ...(first.owner !== null && { on: first.owner }) };
  const fix = `${first.state === 'failed' ? 'fix the cause, and ' : ''}stop its remaining resources by running ${commandLine(stop)} on each affected node. Then, ${condition && conditionText(condition)}, run: ${steps.map(commandLine).join('; ')}`;
  const hasFix = summary !== undefined && condition !== undefined;
  return {
    severity: 'CRITICAL',
    title: first.title,
    details: [
      ['Also:', firstOf(others, MAX_NAMES)],
      ['Cause:', summary ?? why],
      ['Since:', since(first.since, at)],
      ['Fix:', hasFix ? fix : ''],
    ],
    steps: hasFix ? [stop, ...steps] : steps,
  };
}
export function conditionProblem({ first, others }: ProblemGroup<Rated>, status: StatusDocument): Problem {
  const { at } = status;
  const until = first.until ?? at;
  const { reportedBy } = first;
  // A warning from the ledger may have only the complete text, and not its parts.
  const hasFacts = reportedBy === undefined || (first.cause ?? first.ends) !== undefined;
  const { title, cause, impact }: Outline = hasFacts ? outline(first) : { title: first.text };
  // A hardware warning names the affected node, which may differ from the node that read its sensors.
  const namesNode = reportedBy === undefined || first.area === 'hardware' || mentions(title, reportedBy);
  return {
    severity: first.level,
    title: namesNode ? title : `${reportedBy}: ${title}`,
    details: [
      ['Also:', firstOf(others, MAX_NAMES)],
      ['Cause:', cause],
      ['Since:', first.since === undefined ? '' : since(first.since, at)],
      ['Impact:', impact],
      [
        'Next:',
        until <= at ? '' : `${untilTitle(first)} ${clockTime(until, at)} (in ${duration(until - at)})`,
      ],
      ...labeledEndings(first).map(({ title: label, text }) => [label, text] as const),
    ],
    steps: first.steps,
  };
}
/** The warnings that no other problem already covers. */
export function singleWarnings(status: StatusDocument): readonly ProblemGroup<Rated>[] {
  return newWarnings(status).map((one) => ({ first: rated(one), others: [] }));
}
function rated(one: Condition): Rated {
  return { ...one, level: isCritical(one) ? 'CRITICAL' : 'WARNING' };
}

/** The waits, preceded by the critical states that no wait explains. Migrations come last, because they end automatically. */
function waitsAndOutages(status: StatusDocument): readonly Rated[] {
  const waits = waitsOf(status);
  // A failed service has its own layout, and an unknown one is the result of another critical state.
  const outages = statesOf(status).filter(
    (one) => isCritical(one) && !hasCode(one, 'service.failed', 'service.unknown'),
  );
  const moving = new Set(status.services.filter(({ state }) => state === 'migrating').map(({ id }) => id));
  const isMoving = ({ service = '' }: Condition): boolean => moving.has(service);
  const levelOf = (wait: Condition): Severity => {
    if (isCritical(wait) || outages.some((one) => explains(wait, one))) return 'CRITICAL';
    return wait.severity === 'info' || isMoving(wait) ? 'INFO' : 'WARNING';
  };
  return [
    ...outages.filter((one) => !waits.some((wait) => explains(wait, one))).map(rated),
    ...waits
      .toSorted((a, b) => Number(isMoving(a)) - Number(isMoving(b)))
      .map((wait) => ({ ...wait, level: levelOf(wait) })),
  ];
}

/** Groups the waits and outages that have the same cause and end in the same ways. */
export function sameWaits(status: StatusDocument): readonly ProblemGroup<Rated>[] {
  return groupByCause(
    waitsAndOutages(status),
    ({ text, ends = [] }) => `${text}\n${alternatives(ends).text}`,
  );
}

export function failures(status: StatusDocument): readonly Failure[] {
  return status.services.flatMap((service) =>
    serviceStates(service, status).flatMap((one) =>
      hasCode(one, 'service.failed') ? { ...service, service: service.id, title: outline(one).title } : [],
    ),
  );
}

export function sameFailures(status: StatusDocument): readonly ProblemGroup<Failure>[] {
  return groupByCause(failures(status), ({ why, owner }) => `${owner}\n${why}`);
}

/** The events and remedies that end a condition, each with its label: `Until:`, `Fix:` or `Or:`. */
function labeledEndings({ ends = [] }: Condition): readonly (Advice & { readonly title: string })[] {
  const firstFix = ends.findIndex(({ manual }) => manual === true);
  return ends.map(({ text, steps }, index) => ({
    title: index === firstFix ? 'Fix:' : index === 0 ? 'Until:' : 'Or:',
    text,
    steps,
  }));
}
/** A retry may fail again, so its time must not be presented as the end of the problem. */
function untilTitle(one: Condition): string {
  if (hasCode(one, 'service.flapping')) return 'considered stable at';
  return one.retries === true ? 'retry at' : 'deadline at';
}
/** Groups the items whose `key` is the same apart from the service ID. */
function groupByCause<T extends { readonly service?: string | undefined }>(
  all: readonly T[],
  key: (one: T) => string,
): readonly ProblemGroup<T>[] {
  const same = Map.groupBy(all, (one) =>
    one.service === undefined ? key(one) : key(one).replaceAll(one.service, '\0'),
  );
  return [...same.values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [{ first, others: others.map(({ service = '' }) => service) }],
  );
}
