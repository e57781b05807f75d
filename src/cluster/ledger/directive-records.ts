/**
 * The ledger records of operators' restrictions: standby, lock and maintenance. A lifted restriction keeps its record,
 * so that a returning node cannot bring the old restriction back.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Epoch, Incarnation, Ledger, NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import { serviceEntry } from './records.ts';

/** Value of the records `standby:ID`, `reboot:ID`, `lock` and `maintenance`. */
export interface DirectiveRecord {
  readonly on: boolean;
  /** The name of the operator, or empty if unknown. */
  readonly who: string;
  /** Wall-clock ms. */
  readonly since: Millis;
  /** For standby: also stop the services that no other node can take over. */
  readonly stop?: boolean;
  /** Only in `reboot:ID`: the standby ends automatically when the node has rebooted or the reboot has failed. */
  readonly reboot?: Reboot;
}

export interface Reboot {
  /** The daemon incarnation that is to reboot its host. Any other incarnation ignores the directive. */
  readonly target: Incarnation;
  /** The timeout for draining the node. It restarts after each migration, unless it is fixed. */
  readonly patience: Millis;
  readonly isFixed?: true;
  /** When a drain with migrations ended, wall-clock ms. */
  readonly drainedAt?: Millis;
  /** Why the host needs a reset. It is fenced once it is drained, even if a service on it has failed. */
  readonly reset?: string;
  /** The drained node is fenced instead of shutting down. `patience` then limits its boot too. */
  readonly drill?: true;
  /** With `drill`: the node is not fenced. It leaves as for a reboot, and then lets its watchdog expire. */
  readonly watchdog?: true;
  /** The guests do not return after the reboot. */
  readonly stay?: true;
  /** Set if the reset is due to `on_stop_failure`. `lastReset` preserves the time of the previous reset. */
  readonly failedStop?: { readonly lastReset?: Millis };
  /** The view in which the drained node was instructed to reboot. The instruction is valid only in that view. */
  readonly told?: Epoch;
  /** Why the reboot failed. The record is then only informational, and no longer keeps the node in standby. */
  readonly failed?: string;
}

/**
 * A restriction whose state is unreadable is active, unless a new view finds it lifted in its counters (merge-directives.ts).
 * An invalid record never reboots a node.
 */
export const DIRECTIVE_RECORD = kindOfFields<DirectiveRecord, 'on' | 'reboot'>({
  deciding: {
    on: is.flag,
    reboot: is.optional(
      is.shape({
        target: is.incarnation,
        patience: is.number,
        drainedAt: is.optional(is.number),
        reset: is.optional(is.text),
        drill: is.optionalFlag,
        watchdog: is.optionalFlag,
        failedStop: is.optional(is.shape({ lastReset: is.optional(is.number) })),
        told: is.optional(is.epoch),
        failed: is.optional(is.text),
      }),
    ),
  },
  details: { who: is.text, since: is.number, stop: is.optionalFlag },
  defaults: { who: '', since: 0 },
  substitute: ({ on = true, who = '', since = 0 }) => ({ on, who, since }),
});

export const LOCK = 'lock';
export const MAINTENANCE = 'maintenance';
const STANDBY = 'standby:';
const REBOOT = 'reboot:';

export function standbyKey(node: NodeId): string {
  return `${STANDBY}${node}`;
}

export function rebootKey(node: NodeId): string {
  return `${REBOOT}${node}`;
}

export function isDirectiveKey(key: string): boolean {
  return key === LOCK || key === MAINTENANCE || key.startsWith(STANDBY) || isRebootKey(key);
}

export function isRebootKey(key: string): boolean {
  return key.startsWith(REBOOT);
}

/** The node that a restriction applies to, or 0 for the whole cluster. */
export function restrictedNode(key: string): NodeId {
  const prefix = [STANDBY, REBOOT].find((one) => key.startsWith(one));
  return prefix === undefined ? 0 : Number(key.slice(prefix.length));
}

/** Combines an operator's standby with the standby for a reboot. */
export function eitherStandby(
  plain: DirectiveRecord | undefined,
  untilReboot: DirectiveRecord | undefined,
): DirectiveRecord | undefined {
  if (!isRebootPending(untilReboot)) return plain;
  const { reboot, stop } = untilReboot;
  return plain === undefined ? untilReboot : { ...plain, ...(stop === true && { stop }), reboot };
}

export function standbyDirective(ledger: Ledger, node: NodeId): DirectiveRecord | undefined {
  return eitherStandby(directive(ledger, standbyKey(node)), directive(ledger, rebootKey(node)));
}

/** The restriction, if it is active. */
export function directive(ledger: Ledger, key: string): DirectiveRecord | undefined {
  const value = DIRECTIVE_RECORD.read(ledger.get(key)?.value);
  return value?.on === true ? value : undefined;
}

export function inMaintenance(ledger: Ledger): boolean {
  return directive(ledger, MAINTENANCE) !== undefined;
}

/**
 * Whether the service is frozen or in maintenance, so that it is not monitored, recovered, moved, started or stopped.
 */
export function isUnmanaged(ledger: Ledger, service: string): boolean {
  return inMaintenance(ledger) || serviceEntry(ledger, service)?.frozen === true;
}

/** Whether a reboot is due or in progress, and has not failed. */
export function isRebootPending(
  record: DirectiveRecord | undefined,
): record is DirectiveRecord & { readonly reboot: Reboot } {
  return record?.reboot !== undefined && record.reboot.failed === undefined;
}

export function isPowerDrill(reboot: Pick<Reboot, 'drill' | 'watchdog'> | undefined): boolean {
  return reboot?.drill === true && reboot.watchdog !== true;
}

/** Whether a reset for a failed stop is unsafe at present, and will be requested again once it is safe. */
export function isPostponed(reboot: Reboot | undefined): boolean {
  return reboot?.failedStop !== undefined && reboot.failed !== undefined && reboot.told === undefined;
}

/** Adds the reason why the reboot failed to the directive. */
export function failing(record: DirectiveRecord, failed: string): DirectiveRecord {
  return record.reboot === undefined ? record : { ...record, reboot: { ...record.reboot, failed } };
}

/** Returns ` by root`, or an empty string. */
export function byWhom({ who }: Pick<DirectiveRecord, 'who'>): string {
  return who === '' ? '' : ` by ${who}`;
}
