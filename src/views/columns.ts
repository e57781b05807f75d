/** Plain-text tables. Each column is as wide as its content, and the last one wraps with a hanging indent. */
import { oneLine } from '#src/base/safe-text.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';

export type Paint = (text: string) => string;

export interface Palette {
  readonly good: Paint;
  readonly bad: Paint;
  readonly careful: Paint;
  readonly heading: Paint;
  readonly dim: Paint;
}

export interface OutputStyle {
  /** The column at which to wrap; Infinity disables wrapping. */
  readonly width: number;
  readonly palette: Palette;
  /** Shows every table in full. */
  readonly all?: boolean;
}

export interface Cell {
  readonly text: string;
  /** Colors the text. Escape sequences do not count toward the width. */
  readonly paint?: Paint;
  /** Commands in the text, each of which stays on one line. */
  readonly steps?: readonly Step[] | undefined;
}

/** A string is a cell without color or commands. */
export type Row = readonly (Cell | string)[];

/** The first row holds the titles, unless the table is empty. */
export type Table = readonly (readonly Cell[])[];

export function titled(titles: readonly string[], rows: Table, { dim }: Palette): Table {
  return rows.length === 0 ? [] : [titles.map((text) => ({ text, paint: dim })), ...rows];
}

/** Omits the lines without a text. */
export function labeled(lines: readonly Labeled[], paint: Paint): Table {
  return lines
    .filter(([, text]) => text)
    .map(([label, text = '', steps]) => [
      { text: label, paint },
      { text, steps },
    ]);
}

export type Labeled = readonly [label: string, text: string | undefined, steps?: readonly Step[] | undefined];

/** The minimum width of a wrapped last column. With less room, a long text is printed below its row. */
const NARROWEST = 20;
const BELOW = 4;

/** Returns indented lines without trailing spaces. `width` is the terminal width, or Infinity for no wrapping. */
export function columns(rows: readonly Row[], width: number, indent: number): readonly string[] {
  const clean = rows.map((row) =>
    row.map((cell) =>
      typeof cell === 'string' ? { text: oneLine(cell) } : { ...cell, text: oneLine(cell.text) },
    ),
  );
  const widths: number[] = [];
  for (const row of clean) {
    for (const [index, cell] of row.entries()) {
      widths[index] = Math.max(widths[index] ?? 0, cell.text.length);
    }
  }
  return clean.flatMap((row) => renderRow(row, widths, width, indent));
}

function renderRow(
  row: readonly Cell[],
  widths: readonly number[],
  width: number,
  indent: number,
): readonly string[] {
  let line = ' '.repeat(indent);
  let at = indent;
  for (const [index, cell] of row.entries()) {
    const paint = cell.paint ?? ((text: string): string => text);
    if (index < row.length - 1) {
      line += `${paint(cell.text)}${' '.repeat((widths[index] ?? 0) - cell.text.length + 2)}`;
      at += (widths[index] ?? 0) + 2;
    } else {
      if (index > 0 && width - at < NARROWEST && cell.text.length > width - at) {
        const below = ' '.repeat(indent + BELOW);
        const lines = wrap(cell.text, Math.max(NARROWEST, width - below.length), cell.steps);
        return [line.trimEnd(), ...lines.map((text) => below + paint(text))];
      }
      const [first = '', ...more] = wrap(cell.text, Math.max(NARROWEST, width - at), cell.steps);
      const rest = more.map((text) => ' '.repeat(at) + paint(text));
      return [`${line}${paint(first)}`.trimEnd(), ...rest];
    }
  }
  return [line.trimEnd()];
}

/**
 * Breaks the text at spaces into lines of at most `width` characters, where possible. The commands in `steps`, and any text
 * that resembles a command, stay on one line so that they can be copied.
 */
export function wrap(text: string, width: number, steps: readonly Step[] = []): readonly string[] {
  if (text.length <= width) return [text];
  const hold = (command: string): string => command.replaceAll(' ', HELD);
  const held = steps.map(commandLine).reduce((all, one) => all.replaceAll(one, () => hold(one)), text);
  const words = held.replace(COMMAND, hold).split(' ');
  const lines: string[] = [];
  let line: string | undefined;
  for (const word of words) {
    if (line === undefined) {
      line = word;
    } else if (line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else {
      line += ` ${word}`;
    }
  }
  return [...lines, line ?? ''].map((each) => each.replaceAll(HELD, ' '));
}

const COMMAND = /\b(?:picket|systemctl|journalctl) [a-z-]+(?: [\w.:@/-]+)?/g;
/** A placeholder for a non-breaking space. It cannot occur in the text, because control characters are removed first. */
const HELD = '\u0000';
