/**
 * What speaks against services on a node because of what they stand on, such as a disk that is not up to date: kept in
 * the ledger (`ready:ID`), so that every coordinator places services by it. Pure.
 */
import type { Unready } from '#src/agents/agent.ts';
import { parseJson } from '#src/host/json.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Value of the record. A service that is missing in it lacks nothing. */
export interface ReadinessRecord {
  /** Boot id of the kernel: the record says nothing about a later boot. */
  readonly boot: string;
  readonly services: Readonly<Record<string, Unready>>;
}

const READY = 'ready:';
const FIELDS = ['start', 'move', 'leave'] as const;
const NOT_TOLD = 'its disks there have not been looked at yet';

export function readinessKey(node: NodeId): string {
  return `${READY}${node}`;
}

/** The record of a node that runs the kernel `boot`, always in the same order, so that equal ones are equal as text. */
export function readinessRecord(boot: string, found: ReadonlyMap<string, Unready>): ReadinessRecord {
  const lacking = [...found].filter(([, unready]) => FIELDS.some((field) => unready[field] !== undefined));
  const sorted = lacking.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return { boot, services: Object.fromEntries(sorted.map(([id, unready]) => [id, inOrder(unready)])) };
}

/** What speaks against the service on a node that runs the kernel `boot`, by its record. */
export function unreadyBy(
  record: ReadinessRecord | undefined,
  boot: string | undefined,
  service: string,
): Unready {
  if (record === undefined || record.boot !== boot) return { start: NOT_TOLD, move: NOT_TOLD };
  return record.services[service] ?? {};
}

export function readinessRecordOf(ledger: Ledger, node: NodeId): ReadinessRecord | undefined {
  return readRecord(ledger.get(readinessKey(node))?.value);
}

export function isToldNow(ledger: Ledger, node: NodeId, mine: ReadinessRecord): boolean {
  return JSON.stringify(readinessRecordOf(ledger, node)) === JSON.stringify(mine);
}

export function readReadiness(text: string): ReadinessRecord | undefined {
  return parseJson(text, readRecord);
}

function readRecord(value: unknown): ReadinessRecord | undefined {
  const { boot, services } = (value ?? {}) as Partial<ReadinessRecord>;
  if (typeof boot !== 'string' || typeof services !== 'object' || services === null) return undefined;
  const read = Object.entries(services).map(([id, unready]) => [id, inOrder(unready)] as const);
  return { boot, services: Object.fromEntries(read) };
}

function inOrder(unready: Unready): Unready {
  const said = FIELDS.flatMap((field) => {
    const why: unknown = (unready as Unready | null)?.[field];
    return typeof why === 'string' ? [[field, why] as const] : [];
  });
  return Object.fromEntries(said);
}
