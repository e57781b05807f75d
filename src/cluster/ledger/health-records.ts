/** The health of each node, kept in the ledger (`health:ID`). It decides whether a node meets a service's `needs`. */
import type { ServiceConfig } from '#src/config/model.ts';
import { parseJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface HealthState {
  readonly ok: boolean;
  /** Wall-clock ms. */
  readonly since: Millis;
  /** Why the check failed. Empty if it passed. */
  readonly why: string;
}

/** A bridge or interface that guests use. See network-records.ts. */
export interface NetworkState {
  readonly name: string;
  /**
   * The uplink is missing in `down` and `lost`, and `lost` has lasted long enough to move guests. The uplink works in
   * the other states, but has just come back in `returning`, and has failed repeatedly in `flapping`.
   */
  readonly state: 'up' | 'down' | 'lost' | 'returning' | 'flapping';
  /** Why the uplink is missing. Empty if it works. */
  readonly why: string;
  /** When the uplink last failed or came back, wall-clock ms. */
  readonly since: Millis;
  readonly services: readonly string[];
}

/** The value of the record `health:ID`. A check that is not listed has not run yet. */
export interface HealthRecord {
  /** The boot ID at the time of the checks. The record does not apply to a later boot. */
  readonly boot: string;
  readonly checks: Readonly<Record<string, HealthState>>;
  readonly networks?: readonly NetworkState[];
}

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

const HEALTH = 'health:';

/** A check that has no `<health>` element: whether the node has been unfenced (unfence-controller.ts). */
export const UNFENCE_CHECK = '<unfence>';

export function healthKey(node: NodeId): string {
  return `${HEALTH}${node}`;
}

export function healthRecord(ledger: Ledger, node: NodeId): HealthRecord | undefined {
  return (ledger.get(healthKey(node))?.value ?? undefined) as HealthRecord | undefined;
}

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

/** Since when the node has met all of the service's needs, wall-clock ms. 0 if the service has none. */
export function healthySince(record: HealthRecord | undefined, service: ServiceConfig): Millis {
  return Math.max(0, ...service.needs.map((check) => record?.checks[check]?.since ?? 0));
}

export function readHealth(text: string): HealthRecord | undefined {
  const value = parseJson<Partial<HealthRecord> | null>(text);
  const isRecord =
    typeof value?.boot === 'string' && typeof value.checks === 'object' && value.checks !== null;
  return isRecord ? (value as HealthRecord) : undefined;
}
