/**
 * The ledger records of services and fences. Decisions read fences as `FenceFacts`. The readers of whole
 * records are for display, and for code that rewrites a record.
 */
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { readEntry } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { FENCE_RECORD, type FenceFacts, type FenceRecord } from './fence-record.ts';

export type { FenceFacts, FenceRecord };

interface Fence<T> {
  readonly id: string;
  readonly record: T;
}

const FENCE = 'fence:';
/** The number of fences kept in the ledger. */
export const FENCE_HISTORY = 100;

/** See FenceFacts.spared. */
export function isSpared(ledger: Ledger, node: NodeId): boolean {
  return nodeRecord(ledger, node).standing === 'lost' && lastFenceFacts(ledger, node)?.record.spared === true;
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

export function readFence(ledger: Ledger, id: string): FenceRecord | undefined {
  return fenceOf(id, ledger.get(fenceKey(id))?.value);
}

/** An invalid record gets its node from the ID, so that an earlier fence cannot appear to be that node's last one. */
function fenceOf(id: string, value: unknown): FenceRecord | undefined {
  const record = FENCE_RECORD.read(value);
  return record?.node === 0 ? { ...record, node: Number(id.split('-')[1]) } : record;
}

export function isInvalidFence(ledger: Ledger, id: string): boolean {
  return FENCE_RECORD.isInvalid(ledger.get(fenceKey(id))?.value);
}

/** Whether the fence is neither confirmed nor canceled. */
export function isOpen({ state }: FenceFacts): boolean {
  return state === 'waiting' || state === 'running' || state === 'retrying';
}

/** Whether the node was lost only because its heartbeats stopped. */
export function isSilent({ silent, why }: FenceRecord): boolean {
  return silent ?? why === undefined;
}

/** Whether neither the host nor its fence device responded: both have lost power or are unreachable. */
export function isMute({ hostSilent, attempts, unreachable }: FenceRecord): boolean {
  return hostSilent === true && attempts > 0 && unreachable === true;
}

/** Fences in the ledger, oldest first. They are ordered by epoch, because wall clocks differ and can be set back. */
export function fenceRecords(ledger: Ledger): readonly Fence<FenceRecord>[] {
  const ids = [...ledger.keys()].filter((key) => key.startsWith(FENCE)).map((key) => key.slice(FENCE.length));
  const found = ids.flatMap((id) => {
    const record = readFence(ledger, id);
    return record === undefined ? [] : { id, record };
  });
  return found.sort((a, b) => fenceEpoch(a.id) - fenceEpoch(b.id) || (a.id < b.id ? -1 : 1));
}

/** The node's most recently started fence. */
export function lastFenceOf(ledger: Ledger, node: NodeId): Fence<FenceRecord> | undefined {
  return fenceRecords(ledger).findLast(({ record }) => record.node === node);
}

export function fenceFacts(ledger: Ledger): readonly Fence<FenceFacts>[] {
  return fenceRecords(ledger);
}

export function readFenceFacts(ledger: Ledger, id: string): FenceFacts | undefined {
  return readFence(ledger, id);
}

export function lastFenceFacts(ledger: Ledger, node: NodeId): Fence<FenceFacts> | undefined {
  return lastFenceOf(ledger, node);
}

/** The texts of the node's last fence, for the message that explains a decision. */
export function lastFenceTexts(ledger: Ledger, node: NodeId): Pick<FenceRecord, 'evidence' | 'lastError'> {
  return lastFenceOf(ledger, node)?.record ?? { evidence: '', lastError: '' };
}

/** The open fence of a node that is still recorded as fenced. See FenceFacts.repeats. */
export function repeatedFence(ledger: Ledger, node: NodeId): FenceFacts | undefined {
  const { standing, since } = nodeRecord(ledger, node);
  const last = standing === 'fenced' ? lastFenceFacts(ledger, node)?.record : undefined;
  return last?.repeats === since && isOpen(last) ? last : undefined;
}

/** Whether the node is lost, or is being fenced again. */
export function awaitsFence(ledger: Ledger, node: NodeId): boolean {
  return nodeRecord(ledger, node).standing === 'lost' || repeatedFence(ledger, node) !== undefined;
}

/** Whether a fenced node still has to be powered on, and whether Picket is doing that or an operator must. */
export function powerOnOf(ledger: Ledger, node: NodeId): 'pending' | 'manual' | undefined {
  const last =
    nodeRecord(ledger, node).standing === 'fenced' ? lastFenceFacts(ledger, node)?.record : undefined;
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
