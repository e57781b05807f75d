/** A person who answers as told, for commands that ask. */
import { expect } from 'vitest';
import type { Asker } from '#src/apps/cli/setup/ask.ts';

interface Dialog extends Asker {
  readonly said: readonly string[];
  /** Questions that nobody has asked. */
  readonly left: () => readonly string[];
}

/** Pairs of how a question begins, and the answer; '' is Enter alone. Fails when another question comes. */
export function dialog(...turns: readonly (readonly [question: string, answer: string])[]): Dialog {
  const open = [...turns];
  const said: string[] = [];
  const next = (question: string): string => {
    const [expected = 'no question', answer = ''] = open.shift() ?? [];
    expect(question.trim()).toMatch(new RegExp(`^${expected}`));
    return answer;
  };
  return {
    said,
    left: () => open.map(([question]) => question),
    ask: async (question, proposal) => next(question) || (proposal ?? ''),
    secret: async (question) => next(question),
    say: (text) => void said.push(text),
  };
}
