/** What `picket doctor` finds: the type, the order, and the one command line that helps. Pure. */

import { commandLine, type Step } from '#src/conditions/step.ts';
import { AREAS, type Area } from '#src/conditions/types.ts';
import { listed } from '#src/conditions/words.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';

/** An operator's word is meant, until it is forgotten: whoever restricts something for some work is back after that. */
export const FORGOTTEN: Millis = 86_400_000;

export interface Finding {
  readonly area: Area;
  /** `error`: something is wrong now, or would be at the next failure. */
  readonly severity: 'error' | 'warning';
  /** Nodes that it is about; empty when it is about the cluster. */
  readonly nodes: readonly string[];
  readonly text: string;
  /** Wall-clock ms; absent when not known. */
  readonly since?: Millis;
  /** One command line: steps to be typed one after the other, on the same node. */
  readonly steps: readonly Step[];
}

/** An area in which nothing is wrong. */
export interface Well {
  readonly area: Area;
  readonly text: string;
}

export interface Report {
  readonly findings: readonly Finding[];
  readonly well: readonly Well[];
}

/** A step on one node; without a node, anywhere. Words that may hold blanks (paths, names) come as a list. */
export function asStep(command: string | readonly string[], on?: string): Step {
  const words = typeof command === 'string' ? command.split(' ') : command;
  return { command: words, ...(on !== undefined && { on }) };
}

/** The steps as one line that a shell takes. */
export function lineOf(steps: readonly Step[]): string {
  return steps.map(commandLine).join(' && ');
}

/** Gravest first; what several nodes say in the same words is one finding. */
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

/** What a host has against itself, it also has against its guests. Another host may need another command. */
function covers(one: Finding, other: Finding): boolean {
  const isSame = one.severity === other.severity && one.text === other.text;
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

/** A problem of a host, with its commands. Without commands, the hint is part of the text and `otherwise` is proposed. */
export function withRemedy(
  node: string,
  { message, hint = '', steps = [] }: Pick<ConfigProblem, 'message' | 'hint' | 'steps'>,
  otherwise: Step,
): Pick<Finding, 'nodes' | 'text' | 'steps'> {
  if (steps.length > 0)
    return { nodes: [node], text: message, steps: steps.map((step) => ({ ...step, on: node })) };
  return { nodes: [node], text: hint === '' ? message : `${message} (${hint})`, steps: [otherwise] };
}
