/** Replaces vitest's `describe`, `it` and `test` with functions that only collect the tests. Hooks and mocks are not supported. */
export { expect } from 'vitest';

export interface Test {
  readonly name: string;
  run(): unknown;
}

export const collected: Test[] = [];

export function describe(_name: string, body: () => void): void {
  body();
}

export function test(name: string, run: () => unknown): void {
  collected.push({ name, run });
}

test.each = (rows: readonly unknown[]) => (name: string, run: (...row: unknown[]) => unknown) => {
  for (const [index, row] of rows.entries()) test(`${name} (row ${index + 1})`, () => run(...[row].flat()));
};

export { test as it };
