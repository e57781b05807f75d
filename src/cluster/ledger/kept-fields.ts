/**
 * Preserves record fields that were written by a later version of Picket. They are copied unchanged whenever a record
 * is rewritten, so that they survive a coordinator of this version.
 */
import { NODE_RECORD } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { SERVICE_RECORD } from '#src/resources/rules/stored-entry.ts';
import { isObject } from '#src/wire/record-kind.ts';
import { CONFIG_KEY, CONFIG_RECORD } from './config-record.ts';
import { FENCE_RECORD } from './fence-record.ts';
import { isServiceKey } from './records.ts';

function knownOf(key: string): ReadonlySet<string> | undefined {
  if (isServiceKey(key)) return SERVICE_RECORD.fields;
  if (key.startsWith('node:')) return NODE_RECORD.fields;
  if (key.startsWith('fence:')) return FENCE_RECORD.fields;
  return key === CONFIG_KEY ? CONFIG_RECORD.fields : undefined;
}

/** Returns the values, extended with any unknown fields of the existing records. */
export function withForeignFields(
  ledger: Ledger,
  values: ReadonlyMap<string, unknown>,
): ReadonlyMap<string, unknown> {
  let kept: Map<string, unknown> | undefined;
  for (const [key, value] of values) {
    const foreign = foreignFields(key, ledger.get(key)?.value);
    if (foreign === undefined || typeof value !== 'object' || value === null) continue;
    kept ??= new Map(values);
    kept.set(key, { ...value, ...foreign });
  }
  return kept ?? values;
}

function foreignFields(key: string, before: unknown): object | undefined {
  const known = knownOf(key);
  if (known === undefined || !isObject(before)) return undefined;
  const foreign = Object.entries(before).filter(([field]) => !known.has(field));
  return foreign.length === 0 ? undefined : Object.fromEntries(foreign);
}
