/**
 * Warns about DRBD copies that could not take over. The members already publish the state of their copies for placement,
 * so every node derives the same warnings from the ledger.
 */
import type { Millis } from '#src/base/ports.ts';
import { unfenceable } from '#src/cluster/ledger/device-records.ts';
import { copyRecordOf } from '#src/cluster/ledger/drbd-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { View } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';
import { isMissing, neverCopied, splitBrain } from './copy-rules.ts';
import type { CopyTracker } from './copy-tracker.ts';

export interface CopyWarnings {
  /** Call this when the ledger or the view has changed. */
  follow(): void;
  warnings(): readonly Condition[];
}

/** A copy connects and catches up within this time after a routine restart. */
const SETTLE_MS: Millis = 15_000;

export function createCopyWarnings(
  { self, config, ledger, membership, clock, known }: DrbdContext,
  tracker: CopyTracker,
): CopyWarnings {
  const view = (): View | undefined => membership().agreement.activeView;
  let faults = new Map<string, { readonly at: Millis; readonly since: Millis }>();

  function find() {
    const members = view()?.members ?? [];
    return members.flatMap(({ id, incarnation }) => {
      const record = prerequisiteRecordOf(ledger(), id);
      if (record?.boot !== incarnation.boot) return [];
      return Object.entries(record.services).flatMap(([service, unready]) =>
        [unready, ...(unready.others ?? [])].flatMap(({ copy, move: cause }) =>
          // A stalled disk has one warning for all of its copies.
          copy === undefined || cause === undefined || copy.fault === 'hung' || copy.fault === 'slow'
            ? []
            : { key: `${id} ${service} ${copy.resource}`, id, service, cause, ...copy, fault: copy.fault },
        ),
      );
    });
  }

  function isShown({ id, service, fault }: ReturnType<typeof find>[number]): boolean {
    const configured = config().services.find((one) => one.id === service);
    if (configured === undefined || !mayRunOn(configured, config(), id)) return false;
    const entry = serviceEntry(ledger(), service);
    const owner = entry?.state === 'started' ? entry.owner : undefined;
    // The node that runs the service reports its own disk and any resync as `resource.degraded`.
    if (owner === self.id && (id === self.id || fault === 'resyncing')) return false;
    if (fault !== 'disconnected') return true;
    // Both sides report a lost connection, but only the copy that is not in use becomes stale.
    return owner !== id && (view()?.members.length ?? 0) > 1;
  }

  /** The peer of a pair in which neither copy can start the service. A copy can be chosen only once the other node is off. */
  function blockedPeer({
    id,
    service,
    resource,
    fault,
  }: ReturnType<typeof find>[number]): string | undefined {
    const all = config().nodes;
    const nodes = all.filter((node) => all.length === 2 || copyRecordOf(ledger(), node.id, resource));
    const isBlocked = nodes.every((node) => {
      const unready = prerequisiteRecordOf(ledger(), node.id)?.services[service];
      const hasNoDisks = fault === 'diskless' && node.id !== id && unready?.copy?.fault === 'diskless';
      return unready?.start !== undefined && !hasNoDisks;
    });
    const isWaiting =
      isBlocked &&
      nodes.length === 2 &&
      nodes.every((node) => view()?.members.some((member) => member.id === node.id)) &&
      serviceEntry(ledger(), service)?.state === 'stopped';
    return isWaiting ? nodes.find((node) => node.id !== id)?.name : undefined;
  }

  /** Only the remedies of these conditions connect such a resource. */
  function causes(): readonly Condition[] {
    const splits = known().flatMap(({ name }) => splitBrain(tracker.copiesOf(name)) ?? []);
    const missing = known().flatMap(({ name: resource, service }) => {
      const copies = tracker.copiesOf(resource);
      const nodes = [copies.own, ...copies.peers].flatMap((copy) =>
        isMissing(copies, copy) ? copy.node : [],
      );
      return nodes.map((node) => {
        const cause = neverCopied(resource, node);
        return condition('drbd.copy-unusable', { service, node, resource, cause, fault: 'missing' });
      });
    });
    return [...splits, ...missing];
  }

  return {
    follow() {
      const first = { at: clock.now(), since: Math.round(clock.wall()) };
      faults = new Map(find().map(({ key }) => [key, faults.get(key) ?? first]));
    },
    warnings() {
      const explained = causes();
      const others = (faults.size === 0 ? [] : find()).flatMap((found) => {
        const { key, id, ...facts } = found;
        const first = faults.get(key);
        if (first === undefined || clock.now() - first.at < SETTLE_MS || !isShown(found)) return [];
        if (explained.some(({ resource }) => resource === found.resource)) return [];
        return condition('drbd.copy-unusable', {
          ...facts,
          node: nameOfNode(config().nodes, id),
          blockedPeer: blockedPeer(found),
          unfenceable: unfenceable(config().nodes, ledger()),
          since: first.since,
        });
      });
      return [...explained, ...others];
    },
  };
}
