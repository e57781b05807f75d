/** Scripted answers for interactive commands. */
import { expect } from 'vitest';
import type { Asker } from '#src/apps/cli/shared/ask.ts';

interface Dialog extends Asker {
  readonly output: readonly string[];
  /** The expected prompts that have not appeared. */
  readonly left: () => readonly string[];
}

/** Each turn is the start of a prompt and its answer, where '' is Enter. An unexpected prompt fails the test. */
export function dialog(...turns: readonly (readonly [question: string, answer: string])[]): Dialog {
  const open = [...turns];
  const output: string[] = [];
  const next = (question: string): string => {
    const [expected = 'no question', answer = ''] = open.shift() ?? [];
    expect(question.trim()).toMatch(new RegExp(`^${expected}`));
    return answer;
  };
  return {
    output,
    left: () => open.map(([question]) => question),
    ask: async (question, proposal) => next(question) || (proposal ?? ''),
    secret: async (question) => next(question),
    print: (text) => void output.push(text),
  };
}
