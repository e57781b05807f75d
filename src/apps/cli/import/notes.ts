/** Prints the notes of an import to standard error, because standard output may be cluster.xml or JSON. */
import { oneLine } from '#src/base/safe-text.ts';
import { printError } from '../shared/terminal.ts';

export function printNotes(heading: string | undefined, lines: readonly string[]): void {
  if (heading !== undefined && lines.length > 0) printError(heading);
  for (const line of lines) printError(`note: ${oneLine(line)}`);
}
