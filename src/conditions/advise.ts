/** Text that proposes commands, together with the commands as data: the text prints what the data hold. */
import { commandLine, type Step } from './step.ts';

export interface Advice {
  readonly text: string;
  readonly steps: readonly Step[];
}

type Part = string | number | Step | Advice;

/** ``advise`when it is off: ${step}; or ${others}` ``: steps are printed as typed, and kept. */
export function advise(texts: readonly string[], ...parts: readonly Part[]): Advice {
  const last = texts.at(-1) ?? '';
  return {
    text: parts.map((part, index) => `${texts[index]}${textOf(part)}`).join('') + last,
    steps: parts.flatMap(stepsOf),
  };
}

/** Joins all advice that has a text. */
export function joined(all: readonly Advice[], between: string): Advice {
  const saying = all.filter(({ text }) => text !== '');
  return {
    text: saying.map(({ text }) => text).join(between),
    steps: saying.flatMap(({ steps }) => steps),
  };
}

export const ALTERNATIVE = '; or, ';

export function alternatives(all: readonly Advice[]): Advice {
  return joined(all, ALTERNATIVE);
}

/** Advice as fields of a command's result. */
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
