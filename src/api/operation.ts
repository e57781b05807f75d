/** The type of an entry in the operations table (operations.ts), and the types that are derived from that table. */
import type * as v from 'valibot';
import type { Millis } from '#src/base/ports.ts';
import type { Reply } from './replies.ts';
import type { Fields } from './types/schema.ts';

/** `everyone` operations are served on both sockets, and `operators` operations only on control.sock. */
type Access = 'everyone' | 'operators';

interface Declaration<Request, Args extends readonly unknown[], Result, Seen, A extends Access> {
  readonly route: `${'GET' | 'POST'} /${string}`;
  /** The default is `operators`. */
  readonly access?: A;
  /** The call in cluster/base/calls.ts with which the handler forwards its argument to the coordinator. */
  readonly forward?: string;
  /** The fields of a POST that belong in the query instead of the body. */
  readonly query?: readonly string[];
  /** Maximum size of the body in bytes. */
  readonly bodyLimit?: number;
  readonly reply: Reply<Result, Seen, NoInfer<Request>>;
  /** Validates combinations of fields. Throws ProblemError. */
  check?(request: Request): void;
  /** These two convert between the request and the handler's arguments if their shapes differ. */
  toArgs?(request: Request): Args;
  toRequest?(...args: NoInfer<Args>): object;
  /** Selects this route if the operation has several. */
  accepts?(...args: NoInfer<Args>): boolean;
  /** How long the client waits for the response. Undefined selects the default. */
  timeout?(...args: NoInfer<Args>): Millis | undefined;
}

export interface Operation<
  Args extends readonly unknown[] = readonly unknown[],
  Result = unknown,
  Seen = unknown,
  A extends Access = Access,
> extends Declaration<object, Args, Result, Seen, A> {
  readonly access: A;
  readonly method: string;
  readonly path: string;
  readonly fields: Readonly<Record<'path' | 'query' | 'body', v.ObjectEntries>>;
  toArgs(request: object): Args;
  toRequest(...args: Args): object;
}

type Positional<Request, Names> = Names extends readonly [infer Name extends keyof Request, ...infer Rest]
  ? undefined extends Request[Name]
    ? [Request[Name]?, ...Positional<Request, Rest>]
    : [Request[Name], ...Positional<Request, Rest>]
  : [];

type DefaultArgs<E extends v.ObjectEntries, Names> = [keyof E] extends [never]
  ? []
  : Names extends readonly unknown[]
    ? Positional<Fields<E>, Names>
    : [Fields<E>];

/**
 * Declares an operation. A field of `request` comes from the path if the route names it, otherwise from the query
 * (GET) or the body (POST). The handler and the client method take the request as one object, or the fields that
 * `args` lists as separate arguments.
 */
export function operation<
  Result,
  Seen,
  A extends Access = 'operators',
  E extends v.ObjectEntries = Record<never, never>,
  const Names extends readonly string[] | undefined = undefined,
  Args extends readonly unknown[] = DefaultArgs<E, Names>,
>(
  declaration: Declaration<Fields<E>, Args, Result, Seen, A> & {
    readonly request?: E;
    readonly args?: Names;
  },
): NoInfer<Operation<Args, Result, Seen, A>> {
  const { route, request = {}, query = [], args: names } = declaration;
  const [method = '', path = ''] = route.split(' ');
  const fields: Operation['fields'] = { path: {}, query: {}, body: {} };
  for (const [name, schema] of Object.entries<v.GenericSchema>(request)) {
    const isQuery = method === 'GET' || query.includes(name);
    fields[path.includes(`{${name}}`) ? 'path' : isQuery ? 'query' : 'body'][name] = schema;
  }
  const toArgs = (values: Record<string, unknown>): unknown[] =>
    names?.map((name) => values[name]) ?? (Object.keys(request).length === 0 ? [] : [values]);
  const toRequest = (...args: unknown[]): unknown =>
    names === undefined ? (args[0] ?? {}) : Object.fromEntries(names.map((name, at) => [name, args[at]]));
  return { access: 'operators', toArgs, toRequest, ...declaration, method, path, fields } as never;
}

/** A key is a method name, or the name of a part of the node. An array holds the routes of one method. */
export interface Table {
  readonly [name: string]: Operation | readonly Operation[] | Table;
}

export type NamedOperation = Operation & { readonly name: string };

/** Lists the routes of a table, with names such as `config.restore`. */
export function flatten(table: Table, prefix = ''): readonly NamedOperation[] {
  return Object.entries(table).flatMap(([key, entry]) =>
    Array.isArray(entry) || 'route' in entry
      ? ([entry].flat() as Operation[]).map((one) => ({ ...one, name: prefix + key }))
      : flatten(entry as Table, `${prefix}${key}.`),
  );
}

/** Calls the method with a name such as `config.restore`. */
export function invoke(control: object, name: string, args: readonly unknown[]): unknown {
  const [part, method] = locate(control, name);
  return (part[method] as (...args: readonly unknown[]) => unknown)(...args);
}

export function locate(root: object, name: string): [part: Record<string, unknown>, method: string] {
  const [first = '', second] = name.split('.');
  const members = root as Record<string, Record<string, unknown>>;
  return second === undefined ? [members, first] : [members[first] ?? {}, second];
}

export type One<T> = T extends readonly (infer Route)[] ? Route : T;

/** The methods that implement the operations with the given access. */
export type Handlers<T, A extends Access = Access> = {
  [K in keyof T as One<T[K]> extends { access: Exclude<Access, A> } ? never : K]: One<T[K]> extends Operation<
    infer Args,
    infer Result
  >
    ? (...args: Args) => [Result] extends [undefined] ? void | Promise<void> : Promise<Result>
    : Handlers<T[K], A>;
};
