/** The ledger records of services and fences. */
import { legacy, SILENT_LOSS } from '#src/conditions/legacy.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { readEntry } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** Value of the record `fence:ID`. */
export interface FenceRecord {
  readonly node: NodeId;
  /** The boot ID in the node's record when the fence began. Older versions omit it. */
  readonly boot?: string;
  readonly by: NodeId;
  /** An operator requested the fence with `picket fence`. */
  readonly asked: boolean;
  /** The fence is part of `picket drill`. `asked` is then set too. */
  readonly drill?: true;
  /** The requested power action, kept for any coordinator that continues the fence. The default is as configured. */
  readonly wish?: RequestedFenceAction;
  /** The node was missing at another node's startup and is probably off, so its power state is read first. */
  readonly lookFirst: boolean;
  /** A member has just booted or has powered the node on. The node is not powered off before it has had time for that. */
  readonly mayBeBooting?: true;
  /** An operator has turned the node off, so Picket powers it on only if it was seen on. See power-intent.ts. */
  readonly staysOff?: true;
  readonly state: 'waiting' | 'running' | 'retrying' | 'fenced' | 'called-off';
  readonly method: string;
  /** The last device that was sent a command, if any. Older versions omit this field and the following ones. */
  readonly device?: string;
  /** Why the node was declared lost. */
  readonly why?: string;
  /** The only known cause is that its heartbeats stopped. Read it with `isSilent`. */
  readonly silent?: boolean;
  /** For each link, the ms since the last heartbeat when the node was lost. Null if the link never received one. */
  readonly silence?: Readonly<Record<string, number | null>>;
  /** The evidence on which fast failover declared the node dead before the deadtime. Only for display. */
  readonly early?: string;
  /** The address at which the host responded to ping after the loss. */
  readonly answered?: string;
  /** The host did not respond to ping after the loss. */
  readonly hostSilent?: true;
  /** Time spent in fence agents, in the attempt that succeeded. */
  readonly agentMs?: number;
  /** The time from the first command until the power read off, in the attempt that succeeded. See off-times.ts. */
  readonly offMs?: number;
  /** The node was known to be on when that command was sent, so `offMs` shows how fast its device is. */
  readonly wasOn?: true;
  /** Wall-clock ms. */
  readonly began: number;
  readonly ended: number | null;
  readonly attempts: number;
  readonly lastError: string;
  /** The device did not respond in the last attempt. Read it with `isMute`. */
  readonly unreachable?: boolean;
  /** The last attempt is known to have failed for another reason than the password. */
  readonly notPassword?: boolean;
  /** The time of the next attempt in wall-clock ms, or null if none is scheduled. */
  readonly retryAt: number | null;
  readonly evidence: string;
  /** The node responded after an earlier proof that it was off, so it cannot avoid this fence by rejoining. */
  readonly refuted?: true;
  /**
   * The node is recorded as fenced, but DRBD needs a newer proof. The value is the `since` of that node record. The node
   * runs no services, so it stays `fenced`, and this fence blocks no starts.
   */
  readonly repeats?: number;
  /** The node was already off, so no command was sent. */
  readonly alreadyOff?: true;
  /** A fence in an earlier view may have powered the node off without that being recorded. */
  readonly resumed?: boolean;
  /** The action of the fence, set until the fenced node has been powered on again. */
  readonly restore?: RequestedFenceAction;
  /** Why the node could not be powered on again. */
  readonly powerOnError?: string;
  /** Picket does not power the node on again, because of the fence action or an operator's command. */
  readonly leftOff?: true;
  /** The member that is attempting or has confirmed the fence after the coordinator's own attempts failed. */
  readonly helper?: NodeId;
  /** The fence was canceled because the node had rebooted in the meantime. */
  readonly booted?: true;
  /** The node has survived this fence, and these are the members of its first view with quorum since. */
  readonly rejoinedWith?: readonly NodeId[];
  /**
   * The members no longer acknowledge the node's heartbeats, so it must stop its services or be reset by its watchdog.
   */
  readonly unanswered?: true;
  /** The node has lost only its daemon, and a fence would stop a guest that cannot start elsewhere. See `lastError`. */
  readonly spared?: boolean;
}

const FENCE = 'fence:';
/** The number of fences kept in the ledger. */
export const FENCE_HISTORY = 100;

/** See FenceRecord.spared. */
export function isSpared(ledger: Ledger, node: NodeId): boolean {
  return nodeRecord(ledger, node).standing === 'lost' && lastFenceOf(ledger, node)?.record.spared === true;
}

export function fenceKey(id: string): string {
  return `${FENCE}${id}`;
}

/** A fence ID is unique per loss. It consists of the epoch that declared the loss and the node. */
export function fenceId(epoch: number, node: NodeId): string {
  return `${epoch}-${node}`;
}

/** The number of the epoch in a fence ID. */
export function fenceEpoch(id: string): number {
  return Number.parseInt(id, 10);
}

/** The record of a fence that is about to start. `now` is in wall-clock ms. */
export function newFence(
  node: NodeId,
  by: NodeId,
  how: Pick<
    FenceRecord,
    | 'boot'
    | 'asked'
    | 'drill'
    | 'wish'
    | 'lookFirst'
    | 'mayBeBooting'
    | 'staysOff'
    | 'resumed'
    | 'refuted'
    | 'repeats'
    | 'why'
    | 'silent'
    | 'silence'
  >,
  now: number,
): FenceRecord {
  return {
    node,
    by,
    ...how,
    state: 'running',
    method: '',
    began: now,
    ended: null,
    attempts: 0,
    lastError: '',
    retryAt: null,
    evidence: '',
  };
}

const DEFAULTS = newFence(0, 0, { asked: false, lookFirst: false }, 0);
const DEFAULT_FIELDS = Object.entries(DEFAULTS);

/** Reads a FenceRecord, filling in any fields that another version has omitted. */
export function readFence(value: unknown): FenceRecord | undefined {
  if (value === undefined || value === null) return undefined;
  const record = value as FenceRecord;
  const isComplete = DEFAULT_FIELDS.every(([field, usual]) => usual === null || field in record);
  return isComplete ? record : { ...DEFAULTS, ...record };
}

/** Whether the fence is neither confirmed nor canceled. */
export function isOpen({ state }: FenceRecord): boolean {
  return state === 'waiting' || state === 'running' || state === 'retrying';
}

/** Whether the node was lost only because its heartbeats stopped. */
export function isSilent({ silent, why }: FenceRecord): boolean {
  return silent ?? legacy.isSilentLoss(why);
}

/** Whether neither the host nor its fence device responded: both have lost power or are unreachable. */
export function isMute({ hostSilent, attempts, unreachable, lastError }: FenceRecord): boolean {
  return hostSilent === true && attempts > 0 && (unreachable ?? legacy.isUnreachable(lastError));
}

/** Fences in the ledger, oldest first. They are ordered by epoch, because wall clocks differ and can be set back. */
export function fenceRecords(
  ledger: Ledger,
): readonly { readonly id: string; readonly record: FenceRecord }[] {
  const found: { id: string; record: FenceRecord }[] = [];
  for (const [key, { value }] of ledger) {
    const record = key.startsWith(FENCE) ? readFence(value) : undefined;
    if (record !== undefined) found.push({ id: key.slice(FENCE.length), record });
  }
  return found.sort((a, b) => fenceEpoch(a.id) - fenceEpoch(b.id) || (a.id < b.id ? -1 : 1));
}

/** The node's most recently started fence. */
export function lastFenceOf(
  ledger: Ledger,
  node: NodeId,
): ReturnType<typeof fenceRecords>[number] | undefined {
  return fenceRecords(ledger).findLast(({ record }) => record.node === node);
}

/** The open fence of a node that is still recorded as fenced. See FenceRecord.repeats. */
export function repeatedFence(ledger: Ledger, node: NodeId): FenceRecord | undefined {
  const { standing, since } = nodeRecord(ledger, node);
  const last = standing === 'fenced' ? lastFenceOf(ledger, node)?.record : undefined;
  return last?.repeats === since && isOpen(last) ? last : undefined;
}

/** Whether the node is lost, or is being fenced again. */
export function awaitsFence(ledger: Ledger, node: NodeId): boolean {
  return nodeRecord(ledger, node).standing === 'lost' || repeatedFence(ledger, node) !== undefined;
}

/** Whether a fenced node still has to be powered on, and whether Picket is doing that or an operator must. */
export function powerOnOf(ledger: Ledger, node: NodeId): 'pending' | 'manual' | undefined {
  const last = nodeRecord(ledger, node).standing === 'fenced' ? lastFenceOf(ledger, node)?.record : undefined;
  if (last?.restore !== undefined) return 'pending';
  return last?.leftOff === true || last?.powerOnError !== undefined ? 'manual' : undefined;
}

/** The key of a service record is the service ID: `service:web`, `vm:web1`. */
export function isServiceKey(key: string): boolean {
  return key.startsWith('service:') || key.startsWith('vm:');
}

export function serviceEntry(ledger: Ledger, id: string): ServiceEntry | undefined {
  return readEntry(ledger.get(id)?.value);
}

export const STOPPED_RESPONDING = 'stopped responding';

/** The reason for a fence, for display. The record itself holds an older phrase, because earlier releases match it. */
export function lossReason({ why = '' }: FenceRecord): string {
  return why === SILENT_LOSS ? STOPPED_RESPONDING : why;
}
