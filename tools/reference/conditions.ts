/** The tables of docs/conditions.md. */
import type { Definition } from '#src/conditions/types.ts';
import { WAITS } from '#src/conditions/waits.ts';
import { WARNINGS } from '#src/conditions/warnings.ts';
import { table } from './markdown.ts';

export const warningTable = (): string => tableOf(WARNINGS);
export const waitTable = (): string => tableOf(WAITS);

function tableOf(definitions: Readonly<Record<string, Definition>>): string {
  const rows = Object.entries(definitions)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([code, { severity = 'error', area, meaning }]) => [`\`${code}\``, severity, area, meaning]);
  return table(['code', 'severity', 'area', 'meaning'], rows);
}
