/** Finds the operation of an HTTP request, and validates the request against the operation's schemas. */
import * as v from 'valibot';
import type { NamedOperation, Operation } from './operation.ts';
import { ROUTES } from './operations.ts';
import { refuse } from './problem.ts';
import { shortText } from './types/schema.ts';

type Values = Readonly<Record<string, unknown>>;

export type Match =
  | { readonly kind: 'route'; readonly route: NamedOperation; readonly path: Values }
  | { readonly kind: 'wrong-method'; readonly allowed: readonly string[] }
  | { readonly kind: 'none' };

/** HEAD is treated as GET. Throws ProblemError 400 for a path that cannot be decoded. */
export function match(method: string, pathname: string): Match {
  const wanted = method === 'HEAD' ? 'GET' : method;
  const allowed: string[] = [];
  for (const route of ROUTES) {
    const path = capture(route.path, pathname);
    if (path === undefined) continue;
    if (route.method === wanted) return { kind: 'route', route, path };
    allowed.push(route.method);
  }
  return allowed.length > 0 ? { kind: 'wrong-method', allowed } : { kind: 'none' };
}

function capture(pattern: string, pathname: string): Values | undefined {
  const wanted = pattern.split('/');
  const given = pathname.split('/');
  if (wanted.length !== given.length) return undefined;
  const found: Record<string, string> = {};
  for (const [index, part] of wanted.entries()) {
    const text = given[index] ?? '';
    if (!part.startsWith('{')) {
      if (part !== text) return undefined;
    } else {
      if (text === '') return undefined;
      found[part.slice(1, -1)] = decode(text);
    }
  }
  return found;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return refuse(400, 'the path contains an invalid % escape');
  }
}

/** Throws ProblemError 400 for a field that is not in `known`, so that a misspelled field is not silently ignored. */
export function onlyFields(body: Values, known: readonly string[]): void {
  for (const name of Object.keys(body)) {
    if (known.includes(name)) continue;
    const allowed = known.length === 0 ? 'this request has no fields' : `allowed: ${known.join(', ')}`;
    refuse(400, `unknown field ${JSON.stringify(name.slice(0, 40))} (${allowed})`);
  }
}

/** Returns a string of 1 to 256 characters, or undefined if the field is absent or null. */
export function textField(body: Values, name: string): string | undefined {
  return parseField(name, v.optional(shortText()), body[name]) as string | undefined;
}

/** Returns the validated fields of the path, the query and the body. Throws ProblemError. */
export function parseRequest(route: Operation, path: Values, query: URLSearchParams, body: Values): Values {
  const request: Record<string, unknown> = {};
  for (const [name, schema] of Object.entries(route.fields.path)) {
    const { issues } = v.safeParse(schema, path[name]);
    request[name] = issues === undefined ? path[name] : refuse(404, issues[0].message);
  }
  if (route.method === 'POST') onlyFields(body, Object.keys(route.fields.body));
  for (const [name, schema] of Object.entries(route.fields.body)) {
    // An optional flag is passed on only if it is true, which is what handlers and other daemon versions expect.
    const isUnset = body[name] === false && optionalType(schema) === 'boolean';
    const value = parseField(name, schema, isUnset ? undefined : body[name]);
    if (value !== undefined) request[name] = value;
  }
  for (const [name, schema] of Object.entries(route.fields.query)) {
    const value = parseField(name, schema, fromQuery(schema, query.get(name)));
    if (value !== undefined) request[name] = value;
  }
  route.check?.(request);
  return request;
}

/** Null is treated as absent. If a required field is missing, the error message includes the field's description. */
function parseField(name: string, schema: v.GenericSchema, value: unknown): unknown {
  if (value === undefined || value === null) {
    if (optionalType(schema) !== undefined) return v.getDefault(schema);
    const hint = v.getDescription(schema);
    if (hint !== undefined)
      refuse(400, `${name} is missing: ${hint.replace(/^./, (first) => first.toLowerCase())}`);
  }
  const { issues, output } = v.safeParse(schema, value, { abortEarly: true });
  return issues === undefined ? output : refuse(400, `${name} ${issues[0].message}`);
}

function fromQuery(schema: v.GenericSchema, text: string | null): unknown {
  const type = optionalType(schema) ?? schema.type;
  if (type === 'number' && /^\d{1,15}$/.test(text ?? '')) return Number(text);
  if (type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
  return text;
}

/** Returns the type of an optional field, or undefined for a required field. */
function optionalType(schema: v.GenericSchema): string | undefined {
  return (schema as { readonly wrapped?: v.GenericSchema }).wrapped?.type;
}
