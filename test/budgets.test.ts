/** Limits on the size of the code that must be understood in order to trust a failover. */
import { expect, test } from 'vitest';
import { loadedBy, SAFETY_CODE, type Source, sources } from './sources.ts';

/** Never raise a budget. To add code, remove or move as much. `slack` is how far a size may fall before its budget must follow. */
const BUDGETS = [
  {
    what: 'the lines that picketd loads',
    size: () => linesOf(loadedBy('apps/daemon/picketd.ts')),
    most: 107_100,
    slack: 500,
  },
  {
    what: 'the lines of the safety code',
    size: () => linesOf(sources.filter(({ path }) => SAFETY_CODE.includes(path))),
    most: 30_200,
    slack: 200,
  },
  {
    what: 'the lines of the longest function',
    size: () => Math.max(...sources.flatMap(functionLengths)),
    most: 400,
    slack: 20,
  },
];

const countLines = (text: string): number => text.trimEnd().split('\n').length;
const linesOf = (files: readonly Source[]): number =>
  files.reduce((sum, { text }) => sum + countLines(text), 0);

/** The formatter ends a top-level function with the next line that is only a brace. */
function functionLengths({ text }: Source): readonly number[] {
  return text.match(/^(?:export )?(?:async )?function\b[\s\S]*?^\}$/gm)?.map(countLines) ?? [];
}

test.each(BUDGETS)('$what stay within their budget', ({ size, most, slack }) => {
  expect(size()).toBeLessThanOrEqual(most);
  expect(size(), 'lower the budget').toBeGreaterThanOrEqual(most - slack);
});
