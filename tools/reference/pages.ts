/** Pages of docs/ with parts that are made from the sources: whose text stands between two marks. */
import { waitTable, warningTable } from './conditions.ts';
import { eventTables } from './events.ts';
import { metricTable } from './metrics.ts';
import { routeTable } from './routes.ts';

/** What each page has made, by the name in its marks. */
const PARTS: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  'docs/conditions.md': { warnings: warningTable, waits: waitTable },
  'docs/events.md': { events: eventTables },
  'docs/monitoring.md': { metrics: metricTable },
  'docs/http-api.md': { routes: routeTable },
};

export const PAGES: readonly string[] = Object.keys(PARTS);

/** The page with all its parts made again. Throws when a mark is missing. */
export function withParts(page: string, text: string): string {
  return Object.entries(PARTS[page] ?? {}).reduce((before, [name, make]) => {
    const [begin, end] = [`<!-- table: ${name} -->\n`, '<!-- end of table -->'];
    const from = before.indexOf(begin);
    const to = before.indexOf(end, from);
    if (from < 0 || to < 0) throw new Error(`${page} has no place for "${name}"`);
    return `${before.slice(0, from + begin.length)}${make()}${before.slice(to)}`;
  }, text);
}
