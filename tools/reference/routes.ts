/** The table of routes in docs/http-api.md. */
import type { Operation } from '#src/api/operation.ts';
import { ROUTES } from '#src/api/operations.ts';
import { responseSchema } from '#src/api/types/responses.ts';
import { code, table } from './markdown.ts';
import { COMPONENTS, isRequired } from './openapi.ts';
import { textsOf } from './route-descriptions.ts';

export function routeTable(): string {
  const rows = ROUTES.map(({ route, access, fields, reply }) => {
    const query = Object.keys(fields.query).map((name) => `${name}=`);
    return [
      `\`${route}${query.length === 0 ? '' : `?${query.join('&')}`}\``,
      access === 'everyone' ? 'all' : 'operators',
      textsOf(route)[0],
      bodyText(fields),
      reply.type ?? schemaText(responseSchema(reply)),
    ];
  });
  return table(['route', 'for', 'what it does', 'body', 'answer'], rows);
}

/** The required fields come first. */
function bodyText({ body }: Operation['fields']): string {
  const required = Object.entries(body).flatMap(([name, schema]) => (isRequired(schema) ? [name] : []));
  const optional = Object.keys(body).filter((name) => !required.includes(name));
  return [code(required), optional.length === 0 ? '' : `[${code(optional)}]`].filter((text) => text !== '').join(' ');
}

/** The name of the schema in openapi.json, or its fields. */
function schemaText(schema: object): string {
  const name = Object.keys(COMPONENTS).find((one) => COMPONENTS[one] === schema);
  return name ?? code(Object.keys((schema as { entries?: object }).entries ?? {}));
}
