/** Writes to standard output and standard error, with the terminal's width and colors. */
import { styleText } from 'node:util';
import { escapeControls } from '#src/base/safe-text.ts';
import { columns, type Paint, type Palette, type Row } from '#src/views/columns.ts';

export interface OutputOptions {
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/** Colors are disabled if standard output is not a terminal or NO_COLOR is set. */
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

/** The width for wrapping: the terminal's width, or COLUMNS, or unlimited. */
export function width(): number {
  const columns = process.stdout.isTTY ? process.stdout.columns : Number(process.env['COLUMNS']);
  return Number.isInteger(columns) && columns > 0 ? columns : Number.POSITIVE_INFINITY;
}

/** Fits the rows to the terminal. The result has no trailing newline. */
export function tableText(rows: readonly Row[]): string {
  return columns(rows, width(), 0).join('\n');
}

export function headings(...names: readonly string[]): Row {
  return names.map((text) => ({ text, paint: palette().dim }));
}

/** Prints a command's result on one line, and returns its exit code. */
export function printJson(document: object, isSuccess = true): number {
  print(JSON.stringify(document));
  return isSuccess ? 0 : 1;
}

export function print(text: string): void {
  write(`${text}\n`);
}

/** Prints without a newline. Control characters, which may come from agents or names, are escaped. */
export function write(text: string): void {
  process.stdout.write(escapeControls(text));
}

/** Prints a file's content. It is escaped only on a terminal, where control characters would take effect. */
export function printFile(text: string): void {
  if (process.stdout.isTTY) write(text);
  else process.stdout.write(text);
}

export function printError(text: string): void {
  process.stderr.write(`${escapeControls(text)}\n`);
}

export function warn(text: string): void {
  printError(`Warning: ${text}`);
}
