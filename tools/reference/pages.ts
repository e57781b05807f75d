/** The pages in docs/ that have generated sections. Each section is delimited by two markers. */
import { findingTable, stateTable, waitTable, warningTable } from './conditions.ts';
import { eventTables } from './events.ts';
import { metricTable } from './metrics.ts';
import { routeTable } from './routes.ts';

/** The generators for each page, by marker name. */
const PARTS: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  'docs/conditions.md': { warnings: warningTable, waits: waitTable, states: stateTable, findings: findingTable },
  'docs/events.md': { events: eventTables },
  'docs/monitoring.md': { metrics: metricTable },
  'docs/http-api.md': { routes: routeTable },
};

export const PAGES: readonly string[] = Object.keys(PARTS);

/** Returns the page with all its sections regenerated. Throws if a marker is missing. */
export function withParts(page: string, text: string): string {
  return Object.entries(PARTS[page] ?? {}).reduce((before, [name, make]) => {
    const [begin, end] = [`<!-- table: ${name} -->\n`, '<!-- end of table -->'];
    const from = before.indexOf(begin);
    const to = before.indexOf(end, from);
    if (from < 0 || to < 0) throw new Error(`${page} has no markers for "${name}"`);
    return `${before.slice(0, from + begin.length)}${make()}${before.slice(to)}`;
  }, text);
}
