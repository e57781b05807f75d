/** Defines a fact that each node publishes about itself, in the record `PREFIX:ID`. ledger/published-facts.ts lists them. */
import type { Schema } from '#src/api/types/schema.ts';
import { sameJson } from '#src/base/json.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type RecordKind, recordKind } from '#src/wire/record-kind.ts';
import { invalidPath } from './validation.ts';

export interface Records {
  get(key: string): { readonly value: unknown } | undefined;
}

interface FactRules<T> {
  readonly prefix: string;
  readonly schema: Schema<T>;
  /** Applies the limits and a fixed order, so that equal facts serialize identically. Must be idempotent. */
  normalize?(value: T): T;
  /** The boot ID of a fact that does not apply to a later boot. */
  bootOf?(value: T): string;
  /** Whether the value means the same as no record, so that it is published only to replace another one. */
  isEmpty?(value: T): boolean;
  /** The usable part of an invalid record. By default, such a record is read as absent. */
  salvage?(stored: unknown): T;
  /** The coordinator reevaluates the services when it has stored a change. */
  readonly affectsPlacement?: true;
}

export interface Fact<T> extends FactRules<T> {
  readonly kind: RecordKind<T | undefined>;
  normalize(value: T): T;
  key(node: NodeId): string;
  /** The node's last record, whichever boot published it. */
  read(ledger: Records, node: NodeId): T | undefined;
  /** The record, unless it is bound to another boot. */
  ofBoot(ledger: Records, node: NodeId, boot: string | undefined): T | undefined;
  /** `value` must be normalized. */
  isStored(ledger: Records, node: NodeId, value: T): boolean;
}

export function defineFact<T>(rules: FactRules<T>): Fact<T> {
  const { normalize = (value: T): T => value, bootOf } = rules;
  const keys = new Map<NodeId, string>();
  const key = (node: NodeId): string => keys.getOrInsertComputed(node, () => `${rules.prefix}:${node}`);
  const kind = recordKind((stored) => {
    const path = invalidPath(rules.schema, stored);
    if (path === undefined) return { value: normalize(stored as T) };
    return { value: rules.salvage?.(stored), invalid: path.slice(1) };
  });
  const read = (ledger: Records, node: NodeId): T | undefined => kind.read(ledger.get(key(node))?.value);

  function ofBoot(ledger: Records, node: NodeId, boot: string | undefined): T | undefined {
    const value = read(ledger, node);
    return value === undefined || bootOf === undefined || bootOf(value) === boot ? value : undefined;
  }

  function isStored(ledger: Records, node: NodeId, value: T): boolean {
    if (kind.isInvalid(ledger.get(key(node))?.value)) return false;
    const stored = ofBoot(ledger, node, bootOf?.(value));
    return stored === undefined ? rules.isEmpty?.(value) === true : sameJson(value, stored);
  }

  return { ...rules, normalize, key, kind, read, ofBoot, isStored };
}
