/** The health of each node, kept in the ledger (`health:ID`). It decides whether a node meets a service's `needs`. */

import {
  flag,
  type Infer,
  list,
  number,
  object,
  oneOf,
  optional,
  record,
  text,
} from '#src/api/types/schema.ts';
import type { Millis } from '#src/base/ports.ts';
import { defineFact } from '#src/cluster/base/fact.ts';

export type HealthState = Infer<typeof HealthState>;
const HealthState = object({
  ok: flag(),
  /** Wall-clock ms. */
  since: number(),
  /** Why the check failed. Empty if it passed. */
  why: text(),
});

/** A bridge or interface that guests use. See network-records.ts. */
export type NetworkState = Infer<typeof NetworkState>;
const NetworkState = object({
  name: text(),
  /**
   * The uplink is missing in `down` and `lost`, and `lost` has lasted long enough to move guests. The uplink works in
   * the other states, but has just come back in `returning`, and has failed repeatedly in `flapping`.
   */
  state: oneOf(['up', 'down', 'lost', 'returning', 'flapping']),
  /** Why the uplink is missing. Empty if it works. */
  why: text(),
  /** When the uplink last failed or came back, wall-clock ms. */
  since: number(),
  services: list(text()),
  /** The uplink has carrier, but probes do not pass. See ProbeFinding. A `doubtful` network is never `lost`. */
  probe: optional(oneOf(['filtered', 'silent', 'doubtful'])),
  /** Why only the carrier is monitored. */
  unchecked: optional(text()),
  /** The first probes have no result yet. This delays only a return, a failback and a rolling reboot. */
  isPending: optional(flag()),
});

/** A file system or device with guests' disks that hangs or fails. See storage-records.ts. */
export type StorageFault = Infer<typeof StorageFault>;
const StorageFault = object({
  /** The mount point or the device. */
  name: text(),
  /** A clause such as `/srv/nas does not respond`. */
  why: text(),
  /** Wall-clock ms. */
  since: number(),
  /** The services that cannot start on the node. */
  services: list(text()),
  /** The services that also stall if they are running there, unlike those that only have a CD image on the storage. */
  writers: list(text()),
  /** Whether the whole storage hangs. Otherwise some disks hang or return errors. */
  hangs: flag(),
});

/** The value of the record `health:ID`. A check that is not listed has not run yet. */
export type HealthRecord = Infer<typeof HealthRecord>;
const HealthRecord = object({
  boot: text(),
  checks: record(HealthState),
  networks: optional(list(NetworkState)),
  storage: optional(list(StorageFault)),
});

/**
 * A health problem on a node. `known` is false if the check has not run yet, or if the other nodes have not had time to
 * report their own results. Services are not moved off the node until it is true.
 */
export interface HealthFinding {
  readonly words: string;
  readonly known: boolean;
  /** See Unhealthy in resources/rules/relations.ts. */
  readonly mayRecover?: true;
}

/** A check that has no `<health>` element: whether the node has been unfenced (unfence-controller.ts). */
export const UNFENCE_CHECK = '<unfence>';

/** With an invalid record, the node's checks have not run yet, which prevents starts and moves no service. */
export const HEALTH = defineFact({
  prefix: 'health',
  schema: HealthRecord,
  bootOf: ({ boot }) => boot,
  affectsPlacement: true,
});
export const healthRecord = HEALTH.read;

/** The problem on a node with the given boot ID, or undefined if the node passes the check. */
export function healthFinding(
  record: HealthRecord | undefined,
  boot: string | undefined,
  check: string,
): HealthFinding | undefined {
  const state = record !== undefined && record.boot === boot ? record.checks[check] : undefined;
  if (state === undefined) return { words: `health check ${check}: not run yet`, known: false };
  return state.ok ? undefined : { words: `health check ${check}: ${state.why}`, known: true };
}

/** Since when the node has met all of the needs, wall-clock ms. 0 if there are none. */
export function healthySince(record: HealthRecord | undefined, needs: readonly string[]): Millis {
  return Math.max(0, ...needs.map((check) => record?.checks[check]?.since ?? 0));
}
