/** Health of each node, kept in the ledger (`health:ID`): decides whether a node has what a service `needs`. Pure. */
import type { ServiceConfig } from '#src/config/model.ts';
import { parseJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface HealthState {
  readonly ok: boolean;
  /** Wall-clock ms. */
  readonly since: Millis;
  /** Reason of a failed check; empty when it is ok. */
  readonly why: string;
}

/** Value of the record `health:ID`. A check that is missing in it has not run yet. */
export interface HealthRecord {
  /** Boot id of the kernel that was checked: the record says nothing about a later boot. */
  readonly boot: string;
  readonly checks: Readonly<Record<string, HealthState>>;
}

/**
 * Finding against a node. `known` false: the check has not run yet, or the other nodes have not been asked whether they
 * are any better; until then services there keep running.
 */
export interface HealthFinding {
  readonly words: string;
  readonly known: boolean;
}

const HEALTH = 'health:';

/** Name of a check that is no `<health>`: whether the node has back what its fence took (unfence-controller.ts). */
export const UNFENCE_CHECK = '<unfence>';

export function healthKey(node: NodeId): string {
  return `${HEALTH}${node}`;
}

export function healthRecord(ledger: Ledger, node: NodeId): HealthRecord | undefined {
  return (ledger.get(healthKey(node))?.value ?? undefined) as HealthRecord | undefined;
}

/** Finding against a node that runs the kernel `boot`; undefined when it passes the check. */
export function healthFinding(
  record: HealthRecord | undefined,
  boot: string | undefined,
  check: string,
): HealthFinding | undefined {
  const state = record !== undefined && record.boot === boot ? record.checks[check] : undefined;
  if (state === undefined) return { words: `health check ${check}: not looked at yet`, known: false };
  return state.ok ? undefined : { words: `health check ${check}: ${state.why}`, known: true };
}

/** Time since when the node has all that the service needs, wall-clock ms; 0 when it needs nothing. */
export function healthySince(record: HealthRecord | undefined, service: ServiceConfig): Millis {
  return Math.max(0, ...service.needs.map((check) => record?.checks[check]?.since ?? 0));
}

export function readHealth(text: string): HealthRecord | undefined {
  const value = parseJson<Partial<HealthRecord> | null>(text);
  const isRecord =
    typeof value?.boot === 'string' && typeof value.checks === 'object' && value.checks !== null;
  return isRecord ? (value as HealthRecord) : undefined;
}
