/** The faults of the guests' storage on each node, which are part of the node's health record. */
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { type HealthRecord, healthRecord, type StorageFault } from './health-records.ts';
import { fenceFacts, serviceEntry } from './records.ts';
import { isFenceable } from './votes.ts';

/** A fault that begins this close to a fence may be caused by the failed host. */
const NEAR_FENCE_MS = 120_000;

/** The faults of a node with the given boot ID. */
export function storageFaults(
  record: HealthRecord | undefined,
  boot: string | undefined,
): readonly StorageFault[] {
  return record?.storage === undefined || record.boot !== boot ? [] : record.storage;
}

export function storageFaultOf(
  record: HealthRecord | undefined,
  boot: string | undefined,
  service: string,
): StorageFault | undefined {
  return storageFaults(record, boot).find(({ services }) => services.includes(service));
}

export interface StorageWarningsInput {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly view: View | undefined;
  readonly self: NodeId;
  /** This node's faults, which it also reports without a view. */
  readonly own: readonly StorageFault[];
}

/** Covers all members. The warnings are derived from the ledger, so that they change together with a guest's owner. */
export function storageWarnings({
  config,
  ledger,
  view,
  self,
  own,
}: StorageWarningsInput): readonly Condition[] {
  const faults = new Map([[self, own]]);
  for (const { id, incarnation } of view?.members ?? [])
    if (id !== self) faults.set(id, storageFaults(healthRecord(ledger, id), incarnation.boot));
  const members = [...faults.keys()];

  /** A member that could restart one of the guests. */
  function survivor(node: NodeId, guests: readonly string[]): string | undefined {
    const services = config.services.filter(({ id }) => guests.includes(id));
    const [found] = [...faults].filter(
      ([id, there]) =>
        id !== node &&
        services.some(
          (one) => mayRunOn(one, config, id) && !there.some((fault) => fault.services.includes(one.id)),
        ),
    );
    return found && isFenceable(config, node, members) ? nameOfNode(config.nodes, found[0]) : undefined;
  }

  /** The node whose files a file server may still block. */
  function failedClient(storage: string, since: number): string | undefined {
    const fence = fenceFacts(ledger).findLast(
      ({ record }) => record.state === 'fenced' && Math.abs(record.began - since) < NEAR_FENCE_MS,
    );
    return storage.startsWith('/dev/') ? undefined : fence && nameOfNode(config.nodes, fence.record.node);
  }

  return [...faults].flatMap(([id, there]) =>
    there.map(({ name: resource, why: cause, since, writers, hangs }) => {
      const node = nameOfNode(config.nodes, id);
      const facts = { node, resource, cause, since, failed: failedClient(resource, since) };
      const guests = writers.filter((service) => {
        const { owner, state } = serviceEntry(ledger, service) ?? {};
        // After a failover, a single file blocks until the failed host's NFS delegation expires. A fence would not help.
        return owner === id && (hangs || state !== 'starting');
      });
      const warning =
        guests.length === 0
          ? condition('storage.unavailable', facts)
          : condition('guest.stalled', { ...facts, guests, survivor: survivor(id, guests) });
      return id === self ? warning : { ...warning, reportedBy: node };
    }),
  );
}
