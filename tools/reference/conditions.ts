/** The tables of docs/conditions.md. */
import { STATES } from '#src/conditions/states.ts';
import type { Definition } from '#src/conditions/types.ts';
import { ALL_WAITS, ALL_WARNINGS } from '#src/conditions/full-catalog.ts';
import { FINDING_MEANINGS, MEANINGS } from './condition-meanings.ts';
import { table } from './markdown.ts';

export const warningTable = (): string => tableOf(ALL_WARNINGS);
export const waitTable = (): string => tableOf(ALL_WAITS);
export const stateTable = (): string =>
  tableOf(Object.fromEntries(Object.entries(STATES).map(([code, [severity, area]]) => [code, { severity, area }])));
export const findingTable = (): string =>
  table(['code', 'meaning'], Object.entries(FINDING_MEANINGS).map(([code, meaning]) => [`\`${code}\``, meaning]));

function tableOf(definitions: Readonly<Record<string, Omit<Definition, 'render'>>>): string {
  const rows = Object.entries(definitions)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([code, { severity = 'error', area }]) => [`\`${code}\``, severity, area, MEANINGS[code as keyof typeof MEANINGS]]);
  return table(['code', 'severity', 'area', 'meaning'], rows);
}
