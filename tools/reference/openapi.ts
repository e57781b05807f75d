/** Generates docs/openapi.json from the table of operations. The daemon serves that file. */
import { type JsonSchema, toJsonSchema } from '@valibot/to-json-schema';
import type * as v from 'valibot';
import type { Operation } from '#src/api/operation.ts';
import { ROUTES } from '#src/api/operations.ts';
import { Problem } from '#src/api/problem.ts';
import * as backups from '#src/api/types/backups.ts';
import * as commands from '#src/api/types/commands.ts';
import * as config from '#src/api/types/config-results.ts';
import * as doctor from '#src/api/types/doctor.ts';
import * as fencing from '#src/api/types/fencing-status.ts';
import * as guests from '#src/api/types/guest-results.ts';
import { MovePlan } from '#src/api/types/move-plans.ts';
import * as maintenance from '#src/api/types/reboots.ts';
import * as readiness from '#src/api/types/readiness.ts';
import { ReportAnswer } from '#src/api/types/report.ts';
import { responseSchema } from '#src/api/types/responses.ts';
import * as shared from '#src/api/types/shared-status.ts';
import * as status from '#src/api/types/status.ts';
import { Step } from '#src/api/types/step.ts';
import { VERSION } from '#src/wire/version.ts';
import { textsOf } from './route-descriptions.ts';

/** An exported schema whose name starts with a capital letter becomes a named component. */
export const COMPONENTS = Object.fromEntries(
  Object.entries({ ...status, ...fencing, ...commands, ...guests, ...doctor, ...readiness, ...maintenance, ...config, ...shared, ...backups, MovePlan, Step, ReportAnswer, Problem })
    .filter(([name, value]) => /^[A-Z]/.test(name) && (value as { kind?: unknown }).kind === 'schema')
    .sort(([a], [b]) => (a < b ? -1 : 1)),
) as Record<string, v.GenericSchema>;

const NAMES = new Map<object, string>(Object.entries(COMPONENTS).map(([name, schema]) => [schema, name]));

/** Components become references, except `expand`. The library's own `definitions` would inline a described one. */
function convert(schema: v.GenericSchema, expand?: object): JsonSchema {
  const { $schema: _dialect, ...converted } = toJsonSchema(schema, {
    target: 'draft-2020-12',
    typeMode: 'output',
    overrideSchema({ valibotSchema, jsonSchema: { additionalProperties, ...open } }) {
      const name = NAMES.get(valibotSchema);
      if (name !== undefined && valibotSchema !== expand) return { $ref: `#/components/schemas/${name}` };
      // The schemas are strict for the tests, but later versions may add fields to any response.
      return additionalProperties === false ? open : undefined;
    },
  });
  return converted;
}

export const isRequired = (schema: v.GenericSchema): boolean => !('wrapped' in schema);

function field(schema: v.GenericSchema): JsonSchema {
  const { default: fallback, ...rest } = convert(schema);
  return fallback === undefined || fallback === '' ? rest : { ...rest, default: fallback };
}

function describe({ route, method, access, forward, fields, reply }: Operation): object {
  const [summary, description] = textsOf(route);
  const parameters = (['path', 'query'] as const).flatMap((place) =>
    Object.entries(fields[place]).map(([name, one]) => {
      const { description, ...schema } = field(one);
      return { name, in: place, required: isRequired(one), description, schema };
    }),
  );
  const body = Object.entries(fields.body);
  const required = body.filter(([, one]) => isRequired(one)).map(([name]) => name);
  const properties = Object.fromEntries(body.map(([name, one]) => [name, field(one)]));
  const schema = { type: 'object', properties, required, additionalProperties: false };
  const notes = [
    description,
    forward && 'Forwarded to the coordinator.',
    method === 'GET' && access === 'operators' && 'Only on control.sock.',
  ].filter(Boolean);
  return {
    summary,
    ...(notes.length > 0 && { description: notes.join(' ') }),
    ...(parameters.length > 0 && { parameters }),
    ...(method === 'POST' && { requestBody: { required: required.length > 0, content: { 'application/json': { schema } } } }),
    responses: {
      200: { description: 'Result', content: { [reply.type ?? 'application/json']: { schema: convert(responseSchema(reply)) } } },
      default: { description: 'Error', content: { 'application/problem+json': { schema: convert(Problem) } } },
    },
  };
}

export function openApi(): string {
  const paths: Record<string, object> = {};
  for (const route of ROUTES) paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: describe(route) };
  const info = {
    title: 'Picket control API',
    version: VERSION,
    description:
      'HTTP/1.1 on unix sockets: /run/picket/control.sock for everything (root and group picket), ' +
      '/run/picket/status.sock for GET only (everyone). Errors are problem documents (RFC 9457).',
    license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
  };
  const components = { schemas: Object.fromEntries(Object.entries(COMPONENTS).map(([name, one]) => [name, convert(one, one)])) };
  return `${JSON.stringify({ openapi: '3.1.0', info, paths, components }, null, 2)}\n`;
}
