/**
 * Validates what a peer has sent. Valibot's parser would reject the fields and enumerated values of a newer version, and
 * apply the limits that are meant for API clients, so this checks only the structure. The value itself is not changed.
 */

import * as v from 'valibot';
import type { Schema } from '#src/api/types/schema.ts';
import { type RecordKind, recordKind } from '#src/wire/record-kind.ts';

/** The properties of valibot's schemas. Each applies to some values of `type`. */
interface Node extends Schema {
  readonly entries: Readonly<Record<string, Node>>;
  readonly options: readonly Node[];
  readonly wrapped: Node;
  readonly item: Node;
  readonly value: Node;
  readonly default?: unknown;
}

/** Enforces all rules of the schema, such as a list of actions that this version can execute. */
export const strict = <T>(schema: Schema<T>): Schema<T> => v.custom<T>((value) => v.is(schema, value));

export function conforms<T>(schema: Schema<T>, value: unknown): value is T {
  return invalidPath(schema, value) === undefined;
}

/** The kind of a ledger record that a node publishes under this schema. An invalid record is read as undefined. */
export function kindOfSchema<T>(schema: Schema<T>): RecordKind<T | undefined> {
  return recordKind((stored) => {
    const path = invalidPath(schema, stored);
    return path === undefined ? { value: stored as T } : { value: undefined, invalid: path.slice(1) };
  });
}

/** Returns the path of the first invalid field, such as `.guests.0.name`. It has no values, which may be secret. */
export function invalidPath(schema: Schema, value: unknown): string | undefined {
  const node = schema as Node;
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  const fields = value as Readonly<Record<string, unknown>>;
  function firstOf(keys: readonly string[], schemaOf: (key: string) => Node | undefined): string | undefined {
    for (const key of keys) {
      const path = invalidPath(schemaOf(key) ?? v.never(), fields[key]);
      if (path !== undefined) return `.${key}${path}`;
    }
    return undefined;
  }
  switch (node.type) {
    case 'strict_object':
      return isObject ? firstOf(Object.keys(node.entries), (key) => node.entries[key]) : '';
    case 'record':
      return isObject ? firstOf(Object.keys(fields), () => node.value) : '';
    case 'array':
      return Array.isArray(value) ? firstOf(Object.keys(value), () => node.item) : '';
    case 'optional':
    case 'exact_optional':
    case 'undefinedable':
      // The sender's API has already filled in a default value.
      return value === undefined && node.default === undefined ? undefined : invalidPath(node.wrapped, value);
    case 'nullable':
      return value === null ? undefined : invalidPath(node.wrapped, value);
    case 'union': {
      const kind = isObject ? fields['kind'] : undefined;
      const isOther = ({ entries }: Partial<Node>): boolean => !v.is(entries?.['kind'] ?? v.any(), kind);
      const isNewKind = typeof kind === 'string' && node.options.every(isOther);
      return isNewKind || node.options.some((option) => conforms(option, value)) ? undefined : '';
    }
    case 'picklist':
      return typeof value === 'string' ? undefined : '';
    case 'string':
    case 'number':
    case 'boolean':
      return typeof value === node.type ? undefined : '';
    default:
      return v.is(schema, value) ? undefined : '';
  }
}
