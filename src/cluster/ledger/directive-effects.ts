/**
 * Defines the facets of a record, which are the properties that an operator's directive can restrict (such as
 * `frozen`), and how to add or remove each restriction.
 */
import type { Ledger, LedgerRecord, NodeId } from '#src/membership/types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { readEntry, SERVICE_RECORD } from '#src/resources/rules/stored-entry.ts';
import { DIRECTIVE_RECORD, isDirectiveKey } from './directive-records.ts';
import {
  countsOf,
  type DirectiveVersions,
  hasActiveDirective,
  liftAll,
  oneMore,
} from './directive-versions.ts';
import { isServiceKey } from './records.ts';

/** A service can be `frozen` or `disabled`. All other restrictions are `on`. */
export type Restricts = 'frozen' | 'disabled' | 'on';

export interface Facet {
  readonly name: Restricts;
  readonly key: string;
  /** The key of the record that counts the directives for this facet. */
  readonly counts: string;
  restricts(value: unknown): boolean;
  /**
   * Returns the value with the restriction added or removed. `like` is the newest value from any partition that is
   * already in the requested state, if there is one.
   */
  made(value: unknown, restricts: boolean, like: unknown): unknown;
}

type Kind = Omit<Facet, 'key' | 'counts'>;

const DIRECTIVE: Kind = {
  name: 'on',
  restricts: (value) => DIRECTIVE_RECORD.read(value)?.on === true,
  made: (value, on, like) => like ?? { ...DIRECTIVE_RECORD.read(value), on },
};

const FROZEN: Kind = {
  name: 'frozen',
  restricts: (value) => readEntry(value)?.frozen === true,
  made(value, frozen) {
    const entry = readEntry(value);
    if (entry === undefined) return value;
    return { ...entry, frozen, why: `${entry.why}; ${frozen ? 'frozen' : 'thawed'}${ELSEWHERE}` };
  },
};

const DISABLED: Kind = {
  name: 'disabled',
  restricts(value) {
    const entry = readEntry(value);
    return entry?.state === 'disabled' || entry?.after === 'disable';
  },
  made(value, disabled, like) {
    const entry = readEntry(value);
    if (entry === undefined) return value;
    const other = readEntry(like);
    // A service that runs in the other partition should keep running, so that partition's entry is used, provided that
    // it lists every node that may be running the service.
    if (!disabled && other !== undefined && mayRunOn(entry).every((node) => mayRunOn(other).includes(node)))
      return { ...other, frozen: entry.frozen, frozenBy: entry.frozenBy };
    const why = `${entry.why}; ${disabled ? 'disabled' : 'enabled'}${ELSEWHERE}`;
    if (disabled)
      return entry.owner === 0
        ? { ...entry, why, state: 'disabled' }
        : { ...entry, why, state: 'stopping', after: 'disable' };
    if (entry.state === 'disabled') return { ...entry, why, state: 'stopped' };
    return { ...entry, why, after: entry.state === 'stopping' ? 'relocate' : undefined };
  },
};

const ELSEWHERE = ' by an operator in the other partition';

const COUNTS = 'words:';

/** Whether the record counts directives about another record. */
export function isCounts(key: string): boolean {
  return key.startsWith(COUNTS);
}

/** The facets of the record with this key. Empty if the record cannot be restricted. */
export function facetsOf(key: string): readonly Facet[] {
  if (isDirectiveKey(key)) return [{ ...DIRECTIVE, key, counts: `${COUNTS}${key}` }];
  if (!isServiceKey(key)) return [];
  return [
    { ...FROZEN, key, counts: `${COUNTS}frozen:${key}` },
    { ...DISABLED, key, counts: `${COUNTS}disabled:${key}` },
  ];
}

/** An invalid service record must not be rewritten as a valid one, and its restrictions must not be counted as lifted. */
export function isInvalidService(key: string, value: unknown): boolean {
  return isServiceKey(key) && SERVICE_RECORD.isInvalid(value);
}

type Counted = Pick<LedgerRecord, 'value'>;

/**
 * Returns the counter changes that result from writing these values. Adding a restriction counts a new directive at
 * `place` (see directive-versions.ts), and removing one lifts all directives for it in this ledger. `again` is the
 * restriction that an operator is requesting now. It is counted even if it is already active, because another partition
 * may be lifting the earlier directive.
 */
export function directiveChanges(
  ledger: ReadonlyMap<string, Counted>,
  values: Iterable<readonly [key: string, value: unknown]>,
  place: string,
  again?: Restricts,
): ReadonlyMap<string, DirectiveVersions> {
  const changes = new Map<string, DirectiveVersions>();
  for (const [key, value] of values) {
    if (isInvalidService(key, value)) continue;
    for (const { name, counts, restricts } of facetsOf(key)) {
      const before = countsOf(ledger.get(counts));
      const isOn = restricts(value);
      if (isOn === hasActiveDirective(before) && !(isOn && name === again)) continue;
      changes.set(counts, isOn ? oneMore(before, place) : liftAll(before));
    }
  }
  return changes;
}

/** Stores values on all members and resolves with whether that succeeded. See {@link directiveChanges} for `again`. */
export type Submit = (values: ReadonlyMap<string, unknown>, again?: Restricts) => Promise<boolean>;

/**
 * Returns a function that adds the changed counters to the values of a ledger write. It must be called for every write
 * of the view, in order. See {@link directiveChanges} for `place`.
 */
export function createDirectiveCounter(
  ledger: Ledger,
  members: readonly NodeId[],
  place: string,
): (values: ReadonlyMap<string, unknown>, requested?: Restricts) => ReadonlyMap<string, unknown> {
  const latest = new Map<string, Counted>([...ledger].filter(([key]) => isCounts(key)));
  return (values, requested) => {
    const changes = [...directiveChanges(latest, values, place, requested)].map(
      ([key, counts]) => [key, { ...counts, by: members }] as const,
    );
    for (const [key, value] of changes) latest.set(key, { value });
    return changes.length === 0 ? values : new Map<string, unknown>([...values, ...changes]);
  };
}
