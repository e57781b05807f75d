/**
 * Validates ledger records when they are read. The agreement protocol passes any JSON value on, so a record may come from a
 * faulty or newer version. Reading never throws, because all nodes have the same ledger and would crash together.
 */
import * as v from 'valibot';

export interface Reading<T> {
  /** The record, or its safe substitute. */
  readonly value: T;
  /** The first invalid field that a decision depends on. Empty if the record is not even an object. */
  readonly invalid?: string | undefined;
  /** The first invalid field that no safety rule depends on. All such fields are read as omitted. */
  readonly ignored?: string | undefined;
}

export interface RecordKind<T> {
  /** Returns undefined if there is no record. */
  inspect(stored: unknown): Reading<T> | undefined;
  read(stored: unknown): T | undefined;
  isInvalid(stored: unknown): boolean;
}

/** Records are immutable and read many times, so each one is interpreted only once. */
export function recordKind<T>(interpret: (stored: unknown) => Reading<T>): RecordKind<T> {
  const readings = new WeakMap<object, Reading<T>>();
  function inspect(stored: unknown): Reading<T> | undefined {
    if (stored === undefined || stored === null) return undefined;
    return typeof stored === 'object' ? readings.getOrInsertComputed(stored, interpret) : interpret(stored);
  }
  return {
    inspect,
    read: (stored) => inspect(stored)?.value,
    isInvalid: (stored) => inspect(stored)?.invalid !== undefined,
  };
}

type Check = v.GenericSchema;
type Fields = Readonly<Record<string, unknown>>;

/** The compiler requires a check for every field of T. */
interface FieldRules<T, Deciding extends keyof T> {
  readonly deciding: Readonly<Record<Deciding, Check>>;
  readonly details: Readonly<Record<Exclude<keyof T, Deciding>, Check>>;
  /** The values of required fields that another version may omit. */
  readonly defaults: Partial<T>;
  /** What the record means if a deciding field is invalid. Without this function, it is treated as absent. */
  readonly substitute?: (valid: Partial<T>, stored: Fields) => T;
  /** See upgrade-record.ts. */
  readonly upgrade?: (valid: T) => T;
}

/** Validates a record field by field. Unknown fields are valid, and are preserved. */
export function kindOfFields<T, Deciding extends keyof T>({
  deciding,
  details,
  defaults,
  substitute,
  upgrade = (valid) => valid,
}: FieldRules<T, Deciding>): RecordKind<T | undefined> & { readonly fields: ReadonlySet<string> } {
  const checks = Object.entries<Check>({ ...deciding, ...details });
  const kind = recordKind<T | undefined>((stored) => {
    if (!isObject(stored)) return { value: substitute?.(defaults, {}), invalid: '' };
    const failed = checks.filter(([field, check]) => !v.is(check, stored[field])).map(([field]) => field);
    if (failed.length === 0) return { value: upgrade(stored as T) };
    const passed = Object.entries(stored).filter(([field]) => !failed.includes(field));
    const valid = { ...defaults, ...Object.fromEntries(passed) };
    const faults = failed.filter((field) => stored[field] !== undefined || !(field in defaults));
    const invalid = faults.find((field) => field in deciding);
    return invalid === undefined
      ? { value: upgrade(valid as T), ignored: faults[0] }
      : { value: substitute?.(valid, stored), invalid };
  });
  return { ...kind, fields: new Set(checks.map(([field]) => field)) };
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

const shape = (fields: v.ObjectEntries): Check => v.pipe(v.custom(isObject), v.looseObject(fields));
const [text, number, flag] = [v.string(), v.pipe(v.number(), v.finite()), v.boolean()];
const incarnation = shape({ boot: text, count: number });

/**
 * The checks of single fields. Valibot's own schemas are too lenient for some: they accept an array as an object and 1e999
 * as a number, and skip keys such as `constructor`, which is a valid name for a service.
 */
export const is = {
  text,
  number,
  flag,
  optionalFlag: v.optional(flag),
  optional: v.optional,
  shape,
  nullable: v.nullable,
  oneOf: (...values: readonly string[]): Check => v.picklist(values),
  list: v.array,
  map: (check: Check): Check =>
    v.custom((value) => isObject(value) && Object.values(value).every((item) => v.is(check, item))),
  incarnation,
  epoch: shape({ number, proposer: number, incarnation }),
} as const;
