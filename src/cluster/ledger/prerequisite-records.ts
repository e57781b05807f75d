/**
 * The unmet prerequisites of services on a node, such as a disk that is not up to date. They are kept in the ledger
 * (`ready:ID`), so that every coordinator can use them for placement.
 */

import * as v from 'valibot';
import { type Infer, list, object, oneOf, onlyTrue, optional, record, text } from '#src/api/types/schema.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import { COPY_FAULTS } from '#src/conditions/kinds.ts';

const reason = v.optional(text());
const copy = v.optional(
  object({ resource: text(), fault: oneOf(COPY_FAULTS), isHeld: optional(onlyTrue()) }),
);

/** One-line reasons why the prerequisites of a service block an action on a node. */
export type Unready = Infer<typeof Unready>;
const Unready = object({
  /** Prevents a stopped service from starting there. */
  start: reason,
  /** Prevents a running service from moving there. */
  move: reason,
  /** Prevents the node from leaving, because other nodes need data that only it has. */
  leave: reason,
  /** The disk that is the reason for `move`. With `isHeld`, it is in use on the host, and needs no repair. */
  copy,
  /** The further disks of the service that have a fault. */
  others: optional(list(object({ move: reason, copy }))),
});

/** The value of the record. A service that is not listed has all its prerequisites. */
export type PrerequisiteRecord = Infer<typeof PrerequisiteRecord>;
const PrerequisiteRecord = object({
  boot: text(),
  services: record(Unready),
});

const FIELDS = ['start', 'move', 'leave'] as const;
const NOT_REPORTED = 'its disks on that node have not been checked yet';

/** With an invalid record, the node has not reported yet, which prevents starts. */
export const PREREQUISITES = defineFact({
  prefix: 'ready',
  schema: PrerequisiteRecord,
  normalize({ boot, services }) {
    const sorted = Object.entries(services)
      .filter(([, unready]) => FIELDS.some((field) => unready[field] !== undefined))
      .toSorted(([a], [b]) => (a < b ? -1 : 1));
    return { boot, services: Object.fromEntries(sorted.map(([id, unready]) => [id, inOrder(unready)])) };
  },
  bootOf: ({ boot }) => boot,
  affectsPlacement: true,
});
export const prerequisiteRecordOf = PREREQUISITES.read;

/** The service's unmet prerequisites on a node with the given boot ID. */
export function unreadyBy(
  record: PrerequisiteRecord | undefined,
  boot: string | undefined,
  service: string,
): Unready {
  if (record === undefined || record.boot !== boot) return { start: NOT_REPORTED, move: NOT_REPORTED };
  return record.services[service] ?? {};
}

/** A coordinator with the previous release drops `others`, so a record with that field would be sent again forever. */
export function storableServices(
  services: PrerequisiteRecord['services'],
  isUpgraded: () => boolean,
): PrerequisiteRecord['services'] {
  if (!Object.values(services).some(({ others }) => others?.[0]) || isUpgraded()) return services;
  return Object.fromEntries(Object.entries(services).map(([id, { others: _, ...first }]) => [id, first]));
}

/** Omits a fault of the copy that only a newer version knows. */
function inOrder(unready: Unready): Unready {
  const reasons = FIELDS.flatMap((field) => (unready[field] === undefined ? [] : [[field, unready[field]]]));
  const { resource = '', fault, isHeld } = unready.copy ?? {};
  const known = COPY_FAULTS.find((one) => one === fault);
  return {
    ...Object.fromEntries(reasons),
    ...(known && { copy: { resource, fault: known, ...(isHeld && { isHeld }) } }),
    ...(unready.others?.[0] && { others: unready.others.map(inOrder) }),
  };
}
