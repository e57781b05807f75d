/** Converts the tables of `picket status` for the page, mapping each terminal color to a tone. */
import { oneLine } from '#src/base/safe-text.ts';
import type { Paint, Palette, Cell as Printed } from '#src/views/columns.ts';
import type { Cell, Table, Tone } from './model.ts';

/** Each color gets a distinct function, so that cellOf can identify it. */
const brush = (): Paint => (text) => text;

export const TONES: Palette = {
  good: brush(),
  bad: brush(),
  careful: brush(),
  heading: brush(),
  dim: brush(),
};

export function cellOf({ text, paint }: Printed): Cell {
  const tone = (['good', 'bad', 'careful', 'dim'] as const).find((one) => TONES[one] === paint);
  return { text: oneLine(text), tone: tone ?? 'plain' };
}

/** The first row holds the column titles. */
export function tableOf([head = [], ...rows]: readonly (readonly Printed[])[]): Table {
  return { head: head.map(({ text }) => text), rows: rows.map((row) => row.map(cellOf)) };
}

const WORST_FIRST: readonly Tone[] = ['bad', 'careful', 'dim', 'plain', 'good'];

export function worstOf<T extends Cell>(cells: readonly T[]): T | undefined {
  return cells.toSorted((a, b) => WORST_FIRST.indexOf(a.tone) - WORST_FIRST.indexOf(b.tone))[0];
}
