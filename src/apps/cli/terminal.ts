/** The two output streams: their width, colours only where a person reads them, and a reader that goes away early. */

import { styleText } from 'node:util';
import { harmless } from '#src/config/harmless.ts';
import type { Paint, Palette } from '#src/views/columns.ts';

/** Colours for standard output: none when it is no terminal or NO_COLOR is set. */
export function palette(): Palette {
  const paint =
    (format: Parameters<typeof styleText>[0]): Paint =>
    (text) =>
      text === '' ? '' : styleText(format, text, { stream: process.stdout });
  return {
    good: paint('green'),
    bad: paint(['red', 'bold']),
    careful: paint('yellow'),
    heading: paint('bold'),
    dim: paint('dim'),
  };
}

/** Columns to wrap at: the terminal's, else what COLUMNS says, else no limit. */
export function width(): number {
  const columns = process.stdout.isTTY ? process.stdout.columns : Number(process.env['COLUMNS']);
  return Number.isInteger(columns) && columns > 0 ? columns : Number.POSITIVE_INFINITY;
}

export function print(text: string): void {
  write(`${text}\n`);
}

/** Prints without a line end. Control characters from agents, names and the like are escaped: see harmless. */
export function write(text: string): void {
  process.stdout.write(harmless(text));
}

/** Prints the text of a file, unchanged except on a terminal: control characters in it would act only there. */
export function printFile(text: string): void {
  if (process.stdout.isTTY) write(text);
  else process.stdout.write(text);
}

export function printError(text: string): void {
  process.stderr.write(`${harmless(text)}\n`);
}
