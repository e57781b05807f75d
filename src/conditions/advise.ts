/** Text that suggests commands, together with those commands as data, so that the two cannot disagree. */
import { commandLine, type Step } from './step.ts';

export interface Advice {
  readonly text: string;
  readonly steps: readonly Step[];
}

type Part = string | number | Step | Advice;

/** A template tag that prints each step as a command line and collects it: ``advise`run: ${step}` ``. */
export function advise(texts: readonly string[], ...parts: readonly Part[]): Advice {
  const last = texts.at(-1) ?? '';
  return {
    text: parts.map((part, index) => `${texts[index]}${textOf(part)}`).join('') + last,
    steps: parts.flatMap(stepsOf),
  };
}

/** Joins several pieces of advice, skipping the empty ones. */
export function joined(all: readonly Advice[], separator: string): Advice {
  const nonEmpty = all.filter(({ text }) => text !== '');
  return {
    text: nonEmpty.map(({ text }) => text).join(separator),
    steps: nonEmpty.flatMap(({ steps }) => steps),
  };
}

export function alternatives(all: readonly Advice[]): Advice {
  return joined(all, '; or, ');
}

export function capitalized({ text, steps }: Advice): Advice {
  return { text: text.charAt(0).toUpperCase() + text.slice(1), steps };
}

/** Converts advice to the fields of a command result. */
export function messageOf({ text, steps }: Advice): {
  readonly message: string;
  readonly steps?: readonly Step[];
} {
  return { message: text, ...(steps.length > 0 && { steps }) };
}

function textOf(part: Part): string {
  if (typeof part !== 'object') return String(part);
  return 'command' in part ? commandLine(part) : part.text;
}

function stepsOf(part: Part): readonly Step[] {
  if (typeof part !== 'object') return [];
  return 'command' in part ? [part] : part.steps;
}
