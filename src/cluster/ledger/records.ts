/** The ledger's records as the cluster reads and writes them: services and fences. */
import { legacy } from '#src/conditions/legacy.ts';
import type { FenceWish } from '#src/fencing/fence-types.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { readEntry } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** Value of the record `fence:ID`. */
export interface FenceRecord {
  readonly node: NodeId;
  readonly by: NodeId;
  /** `picket fence`: an operator asked for it. */
  readonly asked: boolean;
  /** What that operator wants of its power, for whoever goes on with the fence. Absent: as configured. */
  readonly wish?: FenceWish;
  /** The node was missing when another one started, and may well be off: its power is read before anything is sent. */
  readonly lookFirst: boolean;
  readonly state: 'waiting' | 'running' | 'retrying' | 'fenced' | 'called-off';
  readonly method: string;
  /** The last device that was told to switch; absent before. Older versions leave out this and what follows. */
  readonly device?: string;
  /** Reason of the fence: why the node counted as lost. */
  readonly why?: string;
  /** The only known cause is that its heartbeats stopped. Read it with `isSilent`. */
  readonly silent?: boolean;
  /** ms for which nothing had been heard by then, for each link by name; null where nothing ever was. */
  readonly silence?: Readonly<Record<string, number | null>>;
  /** Address at which the node's host answered ping after that. */
  readonly answered?: string;
  /** Its host was asked by ping after that, and did not answer. */
  readonly hostSilent?: true;
  /** Time spent in fence agents, in the attempt that succeeded. */
  readonly agentMs?: number;
  /** From the first order to a device until the power was seen to be off, in the attempt that succeeded. */
  readonly offMs?: number;
  /** Wall-clock ms. */
  readonly began: number;
  readonly ended: number | null;
  readonly attempts: number;
  readonly lastError: string;
  /** The device did not respond in the last attempt. Read it with `isMute`. */
  readonly unreachable?: boolean;
  /** Wall-clock ms of the next try; null when none is planned. */
  readonly retryAt: number | null;
  readonly evidence: string;
  /** The node was found off: no device had to switch. */
  readonly alreadyOff?: true;
  /** A fence of an earlier view may have switched the node off without anybody having recorded it. */
  readonly resumed?: boolean;
  /** Set while the fenced node is still to be powered on: the action of its fence. */
  readonly restore?: FenceWish;
  /** Member that tries now, or has confirmed the fence, as the coordinator's own attempts had failed. */
  readonly helper?: NodeId;
  /** Called off, as the node had booted by itself meanwhile. */
  readonly booted?: true;
  /** The node is heard, but no member tells it so any more: so its watchdog resets it, or it gives up what it runs. */
  readonly unanswered?: true;
}

const FENCE = 'fence:';
/** Fences kept in the ledger. */
export const FENCE_HISTORY = 100;

export function fenceKey(id: string): string {
  return `${FENCE}${id}`;
}

/** Id of a fence, one per loss: the epoch that declared it, and the node. */
export function fenceId(epoch: number, node: NodeId): string {
  return `${epoch}-${node}`;
}

/** A fence that is about to begin; `now` in wall-clock ms. */
export function newFence(
  node: NodeId,
  by: NodeId,
  how: Pick<FenceRecord, 'asked' | 'wish' | 'lookFirst' | 'resumed' | 'why' | 'silent' | 'silence'>,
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

const UNTOLD = newFence(0, 0, { asked: false, lookFirst: false }, 0);
const TOLD = Object.entries(UNTOLD);

/** Value as a FenceRecord: another version may have left fields out. Undefined without one. */
export function readFence(value: unknown): FenceRecord | undefined {
  if (value === undefined || value === null) return undefined;
  const record = value as FenceRecord;
  const isWhole = TOLD.every(([field, usual]) => usual === null || field in record);
  return isWhole ? record : { ...UNTOLD, ...record };
}

/** Whether the fence has not ended: neither proven nor called off. */
export function isOpen({ state }: FenceRecord): boolean {
  return state === 'waiting' || state === 'running' || state === 'retrying';
}

/** Whether the node was lost only because its heartbeats stopped. */
export function isSilent({ silent, why }: FenceRecord): boolean {
  return silent ?? legacy.isSilentLoss(why);
}

/** Whether neither the host nor its fence device answered: both without power, or behind a network that was cut. */
export function isMute({ hostSilent, attempts, unreachable, lastError }: FenceRecord): boolean {
  return hostSilent === true && attempts > 0 && (unreachable ?? legacy.isUnreachable(lastError));
}

/** Fences in the ledger, oldest first. */
export function fenceRecords(
  ledger: Ledger,
): readonly { readonly id: string; readonly record: FenceRecord }[] {
  const found: { id: string; record: FenceRecord }[] = [];
  for (const [key, { value }] of ledger) {
    const record = key.startsWith(FENCE) ? readFence(value) : undefined;
    if (record !== undefined) found.push({ id: key.slice(FENCE.length), record });
  }
  return found.sort((a, b) => a.record.began - b.record.began);
}

/** The node's fence that began last. */
export function lastFenceOf(
  ledger: Ledger,
  node: NodeId,
): ReturnType<typeof fenceRecords>[number] | undefined {
  return fenceRecords(ledger).findLast(({ record }) => record.node === node);
}

/** Keys of service records are the services' ids: `service:web`, `vm:web1`. */
export function isServiceKey(key: string): boolean {
  return key.startsWith('service:') || key.startsWith('vm:');
}

export function serviceEntry(ledger: Ledger, id: string): ServiceEntry | undefined {
  return readEntry(ledger.get(id)?.value);
}
