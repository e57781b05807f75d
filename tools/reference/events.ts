/** The tables of docs/events.md. */
import { EVENT_ALIASES } from '#src/conditions/events/catalog.ts';
import { ABOUT, DATA } from '#src/conditions/events/fields.ts';
import { DESCRIBED_EVENTS } from './event-descriptions.ts';
import { code, table } from './markdown.ts';

/** One table for each subject, then one of all fields. */
export function eventTables(): string {
  const subjects = Map.groupBy(DESCRIBED_EVENTS, ([name]) => name.replace(/\..*/, ''));
  const sections = [...subjects].map(([about, events]) => {
    const rows = events.map(([name, { level, scope, meaning, fields }]) => [
      `\`${name}\``,
      level === 'warning' ? 'warning' : '',
      scope === 'cluster' ? 'once' : '',
      meaning,
      code(fields),
    ]);
    return `### ${about}\n\n${table(['event', 'level', 'sent', 'meaning', 'fields'], rows)}`;
  });
  const fields = [
    ...Object.entries(ABOUT).map(([name, meaning]) => [`\`${name}\``, meaning]),
    ...Object.entries(DATA).map(([name, meaning]) => [`\`data.${name}\``, meaning]),
  ];
  const aliases = table(['alias', 'event'], [...EVENT_ALIASES].map((names) => names.map((name) => `\`${name}\``)));
  const note = '`<notify events="...">` also accepts these names. The notification carries the name of the event.';
  return `${sections.join('\n')}\n## Aliases\n\n${note}\n\n${aliases}\n## Fields\n\n${table(['field', 'meaning'], fields)}`;
}
