/** Tables in plain text: columns as wide as their content, the last one wrapped with a hanging indent. */
import { commandLine, type Step } from '#src/conditions/step.ts';
import { oneLine } from '#src/config/harmless.ts';

export type Paint = (text: string) => string;

export interface Palette {
  readonly good: Paint;
  readonly bad: Paint;
  readonly careful: Paint;
  readonly heading: Paint;
  readonly dim: Paint;
}

export interface Look {
  /** Columns to wrap at, Infinity for none. */
  readonly width: number;
  readonly palette: Palette;
  /** Every table in full, however long. */
  readonly all?: boolean;
}

export interface Cell {
  readonly text: string;
  /** Colours the padded text; the width is counted without it. */
  readonly paint?: Paint;
  /** Commands in the text, each of which stays on one line. */
  readonly steps?: readonly Step[] | undefined;
}

/** Least width for wrapping the last column; with less room a longer text goes below its row. */
const NARROWEST = 20;
const BELOW = 4;

/** Lines with `indent` spaces before each and none at the end. `width`: of the terminal, Infinity for no wrapping. */
export function columns(
  rows: readonly (readonly Cell[])[],
  width: number,
  indent: number,
): readonly string[] {
  const clean = rows.map((row) => row.map((cell) => ({ ...cell, text: oneLine(cell.text) })));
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
 * Breaks at spaces so that no line is longer than `width`, if its words allow. Commands stay on one line, to be read and
 * copied in one piece: those of `steps`, and what looks like one.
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
/** Replaces a space that must not break. No text holds this character: control characters are removed before. */
const HELD = '\u0000';
