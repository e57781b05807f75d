/**
 * Normalizes the ledger record of a service, because other versions may omit fields or use states that this one does
 * not support. Every decision about a service reads its record through this module.
 */
import type { ServiceEntry, ServiceState } from '#src/resources/service-entry.ts';
import { UNTOUCHED } from './service-record.ts';

const STATES: Readonly<Record<ServiceState, true>> = {
  uninitialized: true,
  stopped: true,
  starting: true,
  started: true,
  migrating: true,
  checking: true,
  stopping: true,
  recovering: true,
  failed: true,
  disabled: true,
  error: true,
};

/** Records are immutable and read many times, so their entries are cached. */
const entries = new WeakMap<object, ServiceEntry>();

/** Returns the entry for a ledger record, or undefined if there is no record. Never throws. */
export function readEntry(value: unknown): ServiceEntry | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value !== 'object') return complete({});
  const known = entries.get(value);
  if (known !== undefined) return known;
  const entry = isComplete(value) ? value : complete(value);
  entries.set(value, entry);
  return entry;
}

/** Returns the state to display, which is `unknown` if only a newer version supports it. */
export function stateShown({ state, foreignState }: ServiceEntry): ServiceState | 'unknown' {
  return foreignState === undefined ? state : 'unknown';
}

const FIELDS = Object.entries({ ...UNTOUCHED, since: 0, why: '' });

/** Whether the record has all required fields. */
function isComplete(value: Partial<ServiceEntry>): value is ServiceEntry {
  return isState(value.state) && hasLocation(value) && FIELDS.every((field) => isValid(value, field));
}

function complete(value: Partial<ServiceEntry>): ServiceEntry {
  const missing = Object.fromEntries(FIELDS.filter((field) => !isValid(value, field)));
  const { state, ...entry } = { ...UNTOUCHED, since: 0, why: '', ...value, ...missing };
  const where = hasLocation(value);
  if (isState(state) && where) return { ...entry, state };
  const foreignState = typeof state === 'string' ? state : 'none';
  const what = where ? `state "${foreignState}"` : 'a record without a recognizable owner';
  const why = `${what} requires a newer version of Picket (${entry.why}); upgrade all nodes`;
  // A service whose record this version cannot interpret may be running anywhere.
  const { migration: _migration, ...rest } = entry;
  return { ...(where ? entry : rest), state: 'error', foreignState, why };
}

/** Whether the record shows where the service may run. A newer format may not, and a guess could start it twice. */
function hasLocation({ owner, migration }: Partial<ServiceEntry>): boolean {
  return typeof owner === 'number' && (migration === undefined || typeof migration?.to === 'number');
}

function isValid(value: Partial<ServiceEntry>, [field, usual]: readonly [string, unknown]): boolean {
  const actual: unknown = value[field as keyof ServiceEntry];
  if (usual === undefined) return actual === undefined || typeof actual === 'string';
  return Array.isArray(usual) ? Array.isArray(actual) : typeof actual === typeof usual;
}

function isState(state: unknown): state is ServiceState {
  return typeof state === 'string' && Object.hasOwn(STATES, state);
}
