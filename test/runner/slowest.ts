/** The slowest files of a test command, which may consist of several runs of vitest. */

const SHOWN = 10;
/** A shorter file is not worth reporting. */
const SLOW_MS = 5_000;
export const SLOW_LINE = /^SLOW +(\d+) s {2}\S+$/;

/** The reporter's line for a file, if it is slow. */
export function slowLine(file: string, ms: number): readonly string[] {
  return ms < SLOW_MS ? [] : [`SLOW ${String(Math.round(ms / 1_000)).padStart(4)} s  ${file}`];
}

/** Selects the lines of the slowest files, slowest first. */
export function slowest(lines: readonly string[]): readonly string[] {
  const seconds = (line: string): number => Number(SLOW_LINE.exec(line)?.[1]);
  return lines
    .filter((line) => SLOW_LINE.test(line))
    .sort((a, b) => seconds(b) - seconds(a))
    .slice(0, SHOWN);
}
