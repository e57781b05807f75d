/**
 * Building blocks for the schemas of the API. The TypeScript types are inferred from the schemas, and the descriptions
 * appear in docs/openapi.json. Objects are strict so that tests detect undocumented fields; clients never validate.
 */
import * as v from 'valibot';

export type Schema<T = unknown> = v.GenericSchema<unknown, T>;
export type Infer<S extends Schema> = v.InferOutput<S>;
export type Fields<E extends v.ObjectEntries> = Readonly<Infer<v.StrictObjectSchema<E, undefined>>>;

export function described<T>(schema: Schema<T>, description?: string): Schema<T> {
  return description === undefined ? schema : v.pipe(schema, v.description<T, string>(description));
}

export const text = (description?: string) => described(v.string(), description);
export const number = (description?: string) => described(v.number(), description);
export const integer = (description?: string) => described(v.pipe(v.number(), v.integer()), description);
export const flag = (description?: string) => described(v.boolean('must be true or false'), description);
export const onlyTrue = (description?: string) => described<true>(v.literal(true), description);
export const time = (description = 'Time') => number(`${description}, in ms since 1970`);
export const duration = (description = 'Duration') => number(`${description}, in ms`);
export const optional = v.exactOptional;
export const nullable = <T>(schema: Schema<T>): Schema<T | null> => v.nullable(schema);

export const oneOf = <const T extends string>(values: readonly T[], description?: string): Schema<T> =>
  described(v.picklist(values), description);

export const list = <T>(item: Schema<T>, description?: string): Schema<readonly T[]> =>
  described(v.array(item), description);

export const record = <T>(value: Schema<T>): Schema<Readonly<Record<string, T>>> =>
  v.record(v.string(), value);

export const object = <E extends v.ObjectEntries>(entries: E, description?: string): Schema<Fields<E>> =>
  described(v.strictObject(entries), description);

export const union = <S extends readonly Schema[]>(...options: S): Schema<Infer<S[number]>> =>
  v.union(options);

/** A type as JSON represents it: an absent field and an undefined field are the same. */
type Json<T> = T extends readonly (infer Item)[]
  ? Json<Item>[]
  : T extends object
    ? { [K in keyof T & string]: Json<T[K]> }
    : T;

/** Declares the schema of a type that is defined outside the API. It only compiles if both have the same fields. */
export function schemaOf<T>() {
  return <U>(schema: Schema<U> & ([Json<T>, Json<U>] extends [Json<U>, Json<T>] ? unknown : never)) =>
    schema as Schema<unknown> as Schema<T>;
}

// Request fields. The error response consists of the field name and the message.

const boundedText = v.pipe(v.string(), v.minLength(1), v.maxLength(256));

export const shortText = (description?: string) =>
  described(v.message(boundedText, 'must be a string of 1 to 256 characters'), description);

export function count(description: string, max = Number.MAX_SAFE_INTEGER): Schema<number> {
  const schema = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(max));
  return described(v.message(schema, `must be a whole number from 0 to ${max}`), description);
}

export function names(description: string, most = 100): Schema<readonly string[]> {
  const schema = v.pipe(v.array(boundedText), v.maxLength(most));
  return described(v.message(schema, `must be an array of at most ${most} names`), description);
}
