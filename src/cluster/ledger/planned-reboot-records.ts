/** The ledger records of the last rolling reboot, and of each node's last drill of each kind. */
import type { DrillStatus, RollingRebootStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import { lastReboot } from './reboot-records.ts';

export const ROLLING_REBOOT = 'rolling-reboot';
const DRILL = 'drill:';
const WATCHDOG_DRILL = 'watchdog-drill:';

export interface RollingRebootRecord extends Pick<RollingRebootStatus, 'who' | 'since' | 'state' | 'failed'> {
  /** The nodes in the order of their reboots, with their boot IDs at the start. */
  readonly nodes: readonly { readonly id: NodeId; readonly boot: string }[];
  /** The number of nodes whose reboot has been requested. */
  readonly begun: number;
  /** The services that were running at the start, and must run again before each further reboot. */
  readonly services: readonly string[];
  /** The guests with migrate="fallback" whose return is expected to fail. Earlier releases omit the field. */
  readonly oneWay?: readonly string[];
  readonly stay: boolean;
  /** The time limit for each step. */
  readonly timeout: Millis;
  /** False if the limit restarts after each migration. Earlier releases omit the field, and have only fixed limits. */
  readonly isFixed?: boolean;
  /** When the sequence last waited for a migration or a resync, wall-clock ms. It is updated at most once per `timeout`. */
  readonly migratedAt?: Millis;
}

export interface DrillRecord extends DrillStatus {
  /** The view in which the power-off was ordered, which identifies the drill. */
  readonly view: Epoch;
}

/** An invalid record ends the sequence, so no further node is rebooted. */
export const ROLLING_REBOOT_RECORD = kindOfFields<
  RollingRebootRecord,
  'state' | 'nodes' | 'begun' | 'services' | 'timeout'
>({
  deciding: {
    state: is.text,
    nodes: is.list(is.shape({ id: is.number, boot: is.text })),
    begun: is.number,
    services: is.list(is.text),
    timeout: is.number,
  },
  details: {
    who: is.text,
    since: is.number,
    failed: is.optional(is.nullable(is.text)),
    oneWay: is.optional(is.list(is.text)),
    stay: is.flag,
    isFixed: is.optionalFlag,
    migratedAt: is.optional(is.number),
  },
  defaults: { who: '', since: 0, stay: false },
});

export function rollingReboot(ledger: Ledger): RollingRebootRecord | undefined {
  return ROLLING_REBOOT_RECORD.read(ledger.get(ROLLING_REBOOT)?.value);
}

export function drillKey(node: NodeId, isWatchdog = false): string {
  return `${isWatchdog ? WATCHDOG_DRILL : DRILL}${node}`;
}

/** The node that the key of a drill refers to. Undefined for other keys. */
export function drilledNode(key: string): NodeId | undefined {
  const prefix = [DRILL, WATCHDOG_DRILL].find((one) => key.startsWith(one));
  return prefix === undefined ? undefined : Number(key.slice(prefix.length));
}

export function lastDrill(ledger: Ledger, node: NodeId, isWatchdog = false): DrillRecord | undefined {
  return (ledger.get(drillKey(node, isWatchdog))?.value ?? undefined) as DrillRecord | undefined;
}

/** The view in which the node's power-off was ordered, if that drill has no result yet. */
export function openDrill(ledger: Ledger, node: NodeId): Epoch | undefined {
  const { drill, told, watchdog } = lastReboot(ledger, node)?.reboot ?? {};
  return drill === true && !sameEpoch(lastDrill(ledger, node, watchdog)?.view, told) ? told : undefined;
}
