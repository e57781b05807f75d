/** Lists the names in Picket's machine-readable output, each as `SUBJECT: NAME`. */
import { readFileSync } from 'node:fs';
import { METRICS } from '#src/api/metrics/catalog.ts';
import { ALL_WAITS, ALL_WARNINGS } from '#src/conditions/full-catalog.ts';
import { DESCRIBED_EVENTS } from '../../tools/reference/event-descriptions.ts';

export function named(subject: string, names: readonly unknown[]): string[] {
  return names.map((name) => `${subject}: ${String(name)}`);
}

function entriesOf(value: unknown): [string, unknown][] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}

export function fieldsOf(subject: string, document: unknown, depth = Number.POSITIVE_INFINITY): string[] {
  if (depth === 0) return [];
  if (Array.isArray(document)) return document.flatMap((item) => fieldsOf(subject, item, depth));
  return entriesOf(document).flatMap(([key, value]) => [
    `${subject}: ${key}`,
    ...fieldsOf(`${subject}.${key}`, value, depth - 1),
  ]);
}

/** The properties, parameters, enumerated values and referenced schemas in a part of the OpenAPI document. */
function schemaNames(subject: string, schema: unknown): string[] {
  return entriesOf(schema).flatMap(([key, value]) => {
    if (key === '$ref') return named(subject, String(value).split('/').slice(-1));
    if (['enum', 'const', 'name'].includes(key))
      return named(
        subject,
        [value].flat().map((one) => JSON.stringify(one)),
      );
    if (key !== 'properties') return schemaNames(subject, value);
    return entriesOf(value).flatMap(([name, inner]) => [
      `${subject}: ${name}`,
      ...schemaNames(`${subject}.${name}`, inner),
    ]);
  });
}

/** The compiler and other tests verify that the output matches these declarations. */
export function declaredNames(): string[] {
  const api = JSON.parse(readFileSync('docs/openapi.json', 'utf8')) as {
    paths: object;
    components: { schemas: object };
  };
  return [
    ...entriesOf(api.paths).flatMap(([path, methods]) => fieldsOf(`api ${path}`, methods, 1)),
    ...entriesOf({ ...api.paths, ...api.components.schemas }).flatMap(([name, schema]) =>
      schemaNames(`api ${name}`, schema),
    ),
    ...Object.keys({ ...ALL_WARNINGS, ...ALL_WAITS }).map((code) => `condition ${code.replace('.', ': ')}`),
    ...[...DESCRIBED_EVENTS].flatMap(([name, { fields }]) => named(`event ${name}`, ['name', ...fields])),
    ...Object.entries(METRICS).flatMap(([name, { type, labels }]) => [
      ...named(`metric picket_${name}`, [type, ...Object.keys(labels)]),
      ...entriesOf(labels).flatMap(([label, values]) =>
        named(`metric picket_${name}.${label}`, [values ?? []].flat()),
      ),
    ]),
  ];
}

export function parseNames(text: string): string[] {
  return [...text.matchAll(/^(.+?): (.+)$/gm)].flatMap(([, subject = '', names = '']) =>
    named(subject, names.split(', ')),
  );
}

/** Writes one line for each subject. */
export function formatNames(names: readonly string[]): string {
  const subjects = Map.groupBy([...new Set(names)].sort(), (name) => name.slice(0, name.indexOf(': ') + 2));
  return [...subjects]
    .map(([prefix, all]) => `${prefix}${all.map((name) => name.slice(prefix.length)).join(', ')}\n`)
    .join('');
}
