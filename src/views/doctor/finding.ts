/** The findings of `picket doctor`: their type, their order, and the command line that each one suggests. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import type { FINDINGS } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { classify } from '#src/conditions/full-catalog.ts';
import { AREAS } from '#src/conditions/kinds.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Area, Condition } from '#src/conditions/types.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { HostProblem } from '#src/preflight/host-problems.ts';
import { isError } from '#src/views/derived/errors.ts';

export interface Finding {
  readonly code: Code | keyof typeof FINDINGS;
  /** With `host.check-failed`, the code of the host check. */
  readonly check?: string;
  /** With `guest.check-failed`, the text without the guest's name. */
  readonly cause?: string;
  readonly area: Area;
  /** `error`: something is wrong now, or would be at the next failure. */
  readonly severity: 'error' | 'warning';
  /** The affected nodes; empty for a finding about the whole cluster. */
  readonly nodes: readonly string[];
  readonly text: string;
  /** Wall-clock ms; absent when not known. */
  readonly since?: Millis;
  /** Steps that run in sequence on the same node, shown as one command line. */
  readonly steps: readonly Step[];
  readonly symptom?: Symptom | undefined;
}

/** Marks a finding that a pulled cable may explain (cables.ts). `effect` then replaces its text and its remedy. */
export type Symptom = { readonly effect?: string } & (
  | { readonly kind: 'link'; readonly link: string }
  | { readonly kind: 'port'; readonly address: string; readonly ends: readonly string[] }
  | { readonly kind: 'replication' }
  | { readonly kind: 'unreachable'; readonly from: string }
  | { readonly kind: 'fence-device'; readonly of: string }
);

export const NOT_REPLICATED: Symptom = {
  kind: 'replication',
  effect: 'DRBD does not replicate, so its services cannot move or fail over',
};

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

/** A finding keeps the code of its condition, which may come from a newer daemon. */
export function codeOf({ code }: Condition): Finding['code'] {
  return code as Code;
}

export function severityOf(one: Condition, status?: StatusDocument): Finding['severity'] {
  return isError(one, status) ? 'error' : 'warning';
}

/** For a finding that repeats a condition in more detail. */
export function severityOfCode(code: Code): Finding['severity'] {
  return classify(code).severity === 'error' ? 'error' : 'warning';
}

export function problemFinding(one: HostProblem): Finding {
  const { check, area, node, cause, steps, isUnreplicated } = one;
  return {
    // Doctor's code for this problem is also the code of a wait.
    code: hasCode(one, 'drbd.io-suspended') ? 'drbd.suspended' : codeOf(one),
    ...(check && { check }),
    area,
    severity: severityOf(one),
    nodes: [node],
    text: cause,
    steps,
    ...(isUnreplicated && { symptom: NOT_REPLICATED }),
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

/**
 * Converts a host's problem to a finding. If the problem has no commands, its hint is appended to the text and
 * `otherwise` is suggested instead.
 */
export function withRemedy(
  node: string,
  { message, hint = '', steps = [] }: Pick<ConfigProblem, 'message' | 'hint' | 'steps'>,
  otherwise: Step,
): Pick<Finding, 'nodes' | 'text' | 'steps'> {
  if (steps.length > 0)
    return { nodes: [node], text: message, steps: steps.map((step) => ({ ...step, on: node })) };
  return { nodes: [node], text: hint === '' ? message : `${message} (${hint})`, steps: [otherwise] };
}
