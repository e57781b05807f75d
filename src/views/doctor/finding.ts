/** The report of `picket doctor`, the order of its findings, and the command line that each one suggests. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Finding } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { AREAS } from '#src/conditions/kinds.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Area, Condition } from '#src/conditions/types.ts';
import { isError } from '#src/views/derived/errors.ts';

/** An area without problems. */
export interface HealthyArea {
  readonly area: Area;
  readonly text: string;
}

/** A limit of the cluster's design, which may be intended. */
export interface Note {
  readonly area: Area;
  readonly nodes: readonly string[];
  readonly text: string;
  /** Alternatives, each of which removes the limit. */
  readonly remedies: readonly string[];
  /** The steps that apply the remedy, in order. */
  readonly procedure?: readonly string[];
}

export interface Report {
  /** An essential check gave no result, so the command fails even without an error. */
  readonly isIncomplete?: boolean;
  readonly notes?: readonly Note[];
  readonly findings: readonly Finding[];
  readonly well: readonly HealthyArea[];
}

/** Returns the finding that shows a condition. Its code may come from a newer daemon. */
export function findingOf(one: Condition, more: Partial<Finding> = {}, status?: StatusDocument): Finding {
  const { code, area, node, resource, cause, text, summary = text, steps } = one;
  const severity = isError(one, status) ? 'error' : 'warning';
  return {
    code,
    area,
    severity,
    node,
    resource,
    raisedFor: cause,
    nodes: node === undefined ? [] : [node],
    text: summary,
    steps,
    ...more,
  };
}

/** A step for one node, or for any node if `on` is absent. Pass a list if an argument may contain spaces. */
export function asStep(command: string | readonly string[], on?: string): Step {
  const args = typeof command === 'string' ? command.split(' ') : command;
  return { command: args, ...(on !== undefined && { on }) };
}

/** Joins the steps into one shell command line. */
export function lineOf(steps: readonly Step[]): string {
  return steps.map(commandLine).join(' && ');
}

/** Sorts by severity, and merges identical findings from several nodes. */
export function sorted(findings: readonly Finding[]): readonly Finding[] {
  const same = Map.groupBy(findings, ({ severity, text, steps }) =>
    [severity, text, lineOf(steps)].join('\n'),
  );
  const rank = ({ severity, area }: Finding): number =>
    (severity === 'error' ? 0 : AREAS.length) + AREAS.indexOf(area);
  const each = [...same.values()].map(merged);
  return each
    .filter((one, index) => !each.slice(0, index).some((other) => covers(other, one)))
    .toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Whether `other` repeats `one`, as when a host's problem is also reported for its guests. The same finding on another
 * host is not a repetition, because that host may need a different command.
 */
function covers(one: Finding, other: Finding): boolean {
  const isSame = (one.severity === 'error' || other.severity === 'warning') && one.text === other.text;
  return isSame && other.nodes.every((node) => one.nodes.includes(node));
}

function merged(all: readonly Finding[]): Finding {
  const [first] = all as readonly [Finding];
  const nodes = [...new Set(all.flatMap((one) => one.nodes))];
  const times = all.flatMap(({ since }) => since ?? []);
  const places = [...new Set(all.flatMap(({ steps }) => steps[0]?.on ?? []))];
  const steps = first.steps.map((step) => (places.length > 1 ? { ...step, on: listed(places) } : step));
  return { ...first, nodes, steps, ...(times.length > 0 && { since: Math.min(...times) }) };
}
