/** The table of docs/monitoring.md. */
import { METRICS } from '#src/api/metrics/catalog.ts';
import { table } from './markdown.ts';

export function metricTable(): string {
  const rows = Object.entries(METRICS).map(([name, { type, labels, help }]) => [
    `\`picket_${name}\``,
    type,
    Object.entries<readonly string[] | null>(labels).map(labelText).join(', '),
    help,
  ]);
  return table(['metric', 'type', 'labels', 'meaning'], rows);
}

function labelText([label, values]: readonly [string, readonly string[] | null]): string {
  if (values === null) return `\`${label}\``;
  // Event names are listed on their own page.
  return label === 'event' ? '[`event`](events.md)' : `\`${label}\` (${values.join(', ')})`;
}
