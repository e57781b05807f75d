/**
 * Normalizes the ledger record of a service, because other versions may omit fields or use states that this one does
 * not support. Every decision about a service reads its record through this module.
 */

import type { ServiceEntry, ServiceState } from '#src/resources/service-entry.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import { upgradeRecord } from '#src/wire/upgrade-record.ts';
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

const DEFAULTS = { ...UNTOUCHED, since: 0, why: '' };
const { owner: _required, ...OMISSIBLE } = DEFAULTS;

const { number, text, optional, list, shape } = is;
const failures = list(shape({ node: number, at: number, why: text }));
const attribution = { who: text, at: number };
const cause = shape({ command: optional(text), summary: optional(text), isOutage: is.optionalFlag });

/** A service with an invalid record may be running anywhere. It is neither started nor stopped until an operator disables it. */
export const SERVICE_RECORD = kindOfFields<
  ServiceEntry,
  'state' | 'owner' | 'migration' | 'after' | 'held' | 'frozen' | 'failedOn'
>({
  deciding: {
    state: is.oneOf(...Object.keys(STATES)),
    owner: number,
    migration: optional(shape({ to: number })),
    after: optional(text),
    held: is.flag,
    frozen: is.flag,
    // A failure may record that another process uses the disk.
    failedOn: failures,
  },
  details: {
    foreignState: optional(text),
    lastOwner: number,
    target: number,
    targetBy: optional(text),
    resumes: is.optionalFlag,
    restarts: list(number),
    clearedFailures: optional(failures),
    notTo: optional(failures),
    graceful: is.optionalFlag,
    canceled: optional(
      shape({
        ...attribution,
        node: number,
        shutdown: optional(shape({ service: text, reason: text, isFinal: is.optionalFlag })),
      }),
    ),
    evacuation: optional(shape({ from: number, failed: optional(text) })),
    home: optional(shape({ node: number })),
    unsteady: optional(
      shape({ since: number, count: number, node: number, last: number, next: number, why: text }),
    ),
    partial: optional(list(shape({ resource: text, state: text, why: text }))),
    paused: optional(shape({ since: number, nodes: list(number) })),
    checked: optional(shape({ since: number, from: text })),
    arrival: optional(shape({ since: number, pause: number })),
    choice: optional(
      shape({
        node: number,
        at: number,
        cause: text,
        facts: optional(cause),
        rule: text,
        others: list(shape({ node: number, why: text })),
      }),
    ),
    stoppedFor: optional(text),
    cause: optional(cause),
    frozenBy: optional(shape(attribution)),
    told: optional(shape({ ...attribution, verb: text })),
    forcedOff: optional(shape({ node: number, at: number, reason: text })),
    since: number,
    why: text,
    whyParts: optional(
      shape({ of: text, node: optional(text), detail: optional(text), beforeStart: optional(text) }),
    ),
  },
  defaults: OMISSIBLE,
  upgrade: upgradeRecord.service,
  substitute(valid, { state, migration }) {
    const entry = { ...DEFAULTS, ...valid };
    const hasLocation = valid.owner !== undefined && valid.migration === migration;
    const foreignState = typeof state === 'string' ? state : 'none';
    const unknown = valid.state === undefined ? `state "${foreignState}"` : 'a record in an unknown format';
    const what = hasLocation ? unknown : 'a record without a recognizable owner';
    const why = `${what} requires a newer version of Picket (${entry.why}); upgrade all nodes`;
    const { migration: _migration, ...rest } = entry;
    return { ...(hasLocation ? entry : rest), state: 'error', foreignState, why };
  },
});

/** Returns the entry for a ledger record, or undefined if there is no record. Never throws. */
export function readEntry(value: unknown): ServiceEntry | undefined {
  return SERVICE_RECORD.read(value);
}

/** Returns the state to display, which is `unknown` if only a newer version supports it. */
export function stateShown({ state, foreignState }: ServiceEntry): ServiceState | 'unknown' {
  return foreignState === undefined ? state : 'unknown';
}
