/** The table of routes in docs/http-api.md, from the document that the API serves about itself. */
import { openApi } from '#src/api/openapi.ts';
import { ROUTES } from '#src/api/routes.ts';
import { code, table } from './markdown.ts';

interface Schema {
  readonly $ref?: string;
  readonly properties?: object;
}

interface Operation {
  readonly summary: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: {
    readonly content: {
      readonly 'application/json': {
        readonly schema: { readonly properties: object; readonly required: readonly string[] };
      };
    };
  };
  readonly responses: {
    readonly 200: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> };
  };
}

export function routeTable(): string {
  const paths = openApi()['paths'] as Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  const rows = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { summary, parameters = [], requestBody, responses }]) => {
      const query = parameters.filter((one) => one.in === 'query').map(({ name }) => `${name}=`);
      const route = ROUTES.find((one) => one.path === path && one.method === method.toUpperCase());
      const isOpen = route?.method === 'GET' && route.confidential !== true;
      return [
        `\`${method.toUpperCase()} ${path}${query.length === 0 ? '' : `?${query.join('&')}`}\``,
        isOpen ? 'all' : 'operators',
        summary,
        bodyText(requestBody),
        answerText(responses[200].content),
      ];
    }),
  );
  return table(['route', 'for', 'what it does', 'body', 'answer'], rows);
}

/** The fields of a body, first those that it must have. */
function bodyText(requestBody: Operation['requestBody']): string {
  if (requestBody === undefined) return '';
  const { properties, required } = requestBody.content['application/json'].schema;
  const optional = Object.keys(properties).filter((name) => !required.includes(name));
  const may = optional.length === 0 ? '' : `[${code(optional)}]`;
  return [code(required), may].filter((text) => text !== '').join(' ');
}

/** The name of the answer's schema in openapi.json, or its fields; a media type for what is no JSON. */
function answerText(content: Operation['responses'][200]['content']): string {
  const [[type, { schema }] = ['', { schema: {} }]] = Object.entries(content);
  if (type !== 'application/json') return type;
  if (schema.$ref !== undefined) return schema.$ref.replace(/.*\//, '');
  return code(Object.keys(schema.properties ?? {}));
}
