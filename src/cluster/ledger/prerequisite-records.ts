/**
 * The unmet prerequisites of services on a node, such as a disk that is not up to date. They are kept in the ledger
 * (`ready:ID`), so that every coordinator can use them for placement.
 */
import { COPY_FAULTS, type Unready } from '#src/agents/agent.ts';
import { parseJson } from '#src/host/json.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** The value of the record. A service that is not listed has all its prerequisites. */
export interface PrerequisiteRecord {
  /** The node's boot ID. The record does not apply to a later boot. */
  readonly boot: string;
  readonly services: Readonly<Record<string, Unready>>;
}

const READY = 'ready:';
const FIELDS = ['start', 'move', 'leave'] as const;
const NOT_REPORTED = 'its disks on that node have not been checked yet';

export function prerequisitesKey(node: NodeId): string {
  return `${READY}${node}`;
}

/** Builds the record in a fixed order, so that equal records serialize identically. */
export function prerequisiteRecord(boot: string, found: ReadonlyMap<string, Unready>): PrerequisiteRecord {
  const lacking = [...found].filter(([, unready]) => FIELDS.some((field) => unready[field] !== undefined));
  const sorted = lacking.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return { boot, services: Object.fromEntries(sorted.map(([id, unready]) => [id, inOrder(unready)])) };
}

/** The service's unmet prerequisites on a node with the given boot ID. */
export function unreadyBy(
  record: PrerequisiteRecord | undefined,
  boot: string | undefined,
  service: string,
): Unready {
  if (record === undefined || record.boot !== boot) return { start: NOT_REPORTED, move: NOT_REPORTED };
  return record.services[service] ?? {};
}

export function prerequisiteRecordOf(ledger: Ledger, node: NodeId): PrerequisiteRecord | undefined {
  return readRecord(ledger.get(prerequisitesKey(node))?.value);
}

/** Ignores `copy`, because the record would otherwise be resent forever to an older coordinator, which drops that field. */
export function arePrerequisitesStored(ledger: Ledger, node: NodeId, mine: PrerequisiteRecord): boolean {
  const [stored, current] = [prerequisiteRecordOf(ledger, node), mine].map((record) =>
    JSON.stringify(record, (key, value: unknown) => (key === 'copy' ? undefined : value)),
  );
  return stored === current;
}

export function readPrerequisites(text: string): PrerequisiteRecord | undefined {
  return parseJson(text, readRecord);
}

function readRecord(value: unknown): PrerequisiteRecord | undefined {
  const { boot, services } = (value ?? {}) as Partial<PrerequisiteRecord>;
  if (typeof boot !== 'string' || typeof services !== 'object' || services === null) return undefined;
  const read = Object.entries(services).map(([id, unready]) => [id, inOrder(unready)] as const);
  return { boot, services: Object.fromEntries(read) };
}

function inOrder(unready: Unready): Unready {
  const reasons = FIELDS.flatMap((field) => {
    const why: unknown = (unready as Unready | null)?.[field];
    return typeof why === 'string' ? [[field, why] as const] : [];
  });
  const { resource, fault } = (unready as Unready | null)?.copy ?? {};
  const known = COPY_FAULTS.find((one) => one === fault);
  const hasCopy = typeof resource === 'string' && known !== undefined;
  return { ...Object.fromEntries(reasons), ...(hasCopy && { copy: { resource, fault: known } }) };
}
