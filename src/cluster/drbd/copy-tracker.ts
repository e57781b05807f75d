/**
 * Keeps this node's record of its DRBD copies in the ledger, and applies copy-rules.ts to the services that use them.
 */
import type { DrbdResource, Millis } from '#src/base/ports.ts';
import { lastPossibleFence } from '#src/cluster/fencing/false-fence.ts';
import {
  areCopiesInvalid,
  COPIES,
  type CopyRecord,
  copyRecordOf,
  copyRecordsOf,
  type Divergence,
} from '#src/cluster/ledger/drbd-records.ts';
import { unopposedBoots } from '#src/cluster/ledger/witness-role.ts';
import type { ReplicaState } from '#src/config/agent.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';
import {
  afterAbsence,
  type Copies,
  type Copy,
  choose,
  created,
  isAhead,
  isCompared,
  observe,
  observeDown,
  pendingMark,
  whyOvertaken,
  whyStale,
} from './copy-rules.ts';

export interface CopyTracker {
  follow(): void;
  /** Why no service may start on this node's copy; undefined if one may. */
  whyStale(resource: string): string | undefined;
  /** Why this node's copy may lack writes although it is Primary; undefined if it may continue. */
  whyOvertaken(resource: string): string | undefined;
  /** Whether the member has survived a fence, and still lacks data of one of this node's copies. */
  hasOvertaken(member: NodeId): boolean;
  /**
   * Records an operator's decision for this node's copy. Resolves with true once all members have stored it. `missingOn` is
   * the peer without which a new resource was created.
   */
  choose(resource: string, who: string, missingOn?: string): Promise<boolean>;
  /** Withdraws the last decision for the resource, because it could not be executed. */
  withdraw(resource: string): void;
  /**
   * `resume-io` also lifts the suspension for a peer that is lost just before it runs. If any peer is still connected,
   * this copy is therefore marked as diverged first. Returns false until all members have stored the mark.
   */
  prepareResume(drbd: DrbdResource): boolean;
  /** Removes that mark if those peers are still connected. Call this once I/O has resumed. */
  resumed(drbd: DrbdResource): void;
  /**
   * Marks these copies as diverged before they continue without a live peer. DRBD forgets that the peer's copy is Outdated
   * as soon as the peer completes a handshake, even one that fails on this node. The mark stays until `endAlone`.
   */
  announceAlone(resources: readonly string[]): void;
  /** Marks a Primary as diverged when it may continue without its only peer. A hung disk would prevent the next reading. */
  continuesAlone(resource: string): void;
  /** Forbids the use of this copy until DRBD has compared it. Resolves with true once this node has stored that. */
  bar(resource: string): Promise<boolean>;
  /** Whether all members have stored the mark of `announceAlone`. True for a resource that is not in cluster.xml, which needs none. */
  isAnnounced(resource: string): boolean;
  /** Call this when DRBD can no longer act on the answer. The mark then follows the state of the copy again. */
  endAlone(resource: string): void;
  copiesOf(resource: string): Copies;
  /** Whether this copy may have data that its peers lack. */
  isAhead(resource: string): boolean;
}

const STORE_MS: Millis = 20_000;
/** The peer's request must not time out in the meantime. */
const BAR_MS: Millis = 4_000;
/** After a stall of the host, DRBD can report a lost connection as established for this long. */
const LOSS_DETECTION_MS: Millis = 30_000;

/** For `isObsolete`, see StalledCopies. */
export function createCopyTracker(deps: DrbdContext, isObsolete: (resource: string) => boolean): CopyTracker {
  const { self, boot, clock, known } = deps;
  const agreement = (): Membership['agreement'] => deps.membership().agreement;
  /**
   * This node's own records. They take effect before they are in the ledger, because a coordinator that runs an earlier
   * release never stores them.
   */
  const records = new Map(Object.entries(copyRecordsOf(agreement().ledger, self.id)));
  if (nodeRecord(agreement().ledger, self.id).standing === 'left')
    for (const [name, record] of records) records.set(name, afterAbsence(record, boot));
  /** The copies that may have changed since an earlier daemon wrote their records. */
  const unobserved = new Set(records.keys());
  const lastStates = new Map<string, ReplicaState | undefined>();
  const beforeChoice = new Map<string, CopyRecord | undefined>();
  /** The chosen copies that DRBD has not made UpToDate yet. Their state would revive the doubt that the choice has ended. */
  const beingForced = new Set<string>();
  /** The precautionary marks from `prepareResume`, with the peers that were connected. */
  const precautions = new Map<string, { readonly mark: Divergence; readonly peers: Set<string> }>();
  /** The marks from `announceAlone`. */
  const announced = new Map<string, Divergence>();
  /** For each resource, the IDs of the fences that the members had survived when it was last in sync. */
  const fencesBeforeSync = new Map<string, ReadonlySet<string>>();
  const stored = (resource: string): CopyRecord | undefined =>
    copyRecordOf(committedLedger(agreement()), self.id, resource);
  const published = deps.publisher.add(COPIES, () =>
    records.size === 0 ? undefined : Object.fromEntries(records),
  );

  function copiesOf(resource: string): Copies {
    const { ledger, activeView } = agreement();
    const copy = ({ id, name }: DrbdContext['self']): Copy => ({
      node: name,
      record: id === self.id ? records.get(resource) : copyRecordOf(ledger, id, resource),
      memberBoot: activeView?.members.find((member) => member.id === id)?.incarnation.boot,
    });
    const peers = deps.config().nodes.filter(({ id }) => id !== self.id);
    const unopposedSince = unopposedBoots(ledger, boot);
    return { resource, boot, unopposedSince, own: copy(self), peers: peers.map(copy) };
  }

  /** Omits peers without a record, which are diskless. */
  function connectedCopies({ name: resource, connections }: DrbdResource): readonly string[] {
    return connections.flatMap(({ name, state }) => {
      const node = state === 'Connected' ? nodeOfHost(deps.config().nodes, name) : undefined;
      return node && copyRecordOf(agreement().ledger, node.id, resource) ? [name] : [];
    });
  }

  function survivedFences(): readonly string[] {
    const { ledger, activeView } = agreement();
    return (activeView?.members ?? []).flatMap(
      ({ id, incarnation }) => lastPossibleFence(ledger, id, incarnation.boot) ?? [],
    );
  }

  function isFencedSinceSync(resource: string, node: NodeId, nodeBoot: string | undefined): boolean {
    const fence = lastPossibleFence(agreement().ledger, node, nodeBoot);
    return fence !== undefined && fencesBeforeSync.get(resource)?.has(fence) !== true;
  }

  const isOverdue = (): boolean => clock.now() - (deps.overdueAt() ?? -Infinity) < LOSS_DETECTION_MS;

  /** An invalid record may not even name its resources, so they are taken from the configuration. */
  function adoptInvalidRecord(): void {
    const { ledger } = agreement();
    if (!areCopiesInvalid(ledger, self.id)) return;
    for (const { name } of known()) {
      const record = records.get(name) ?? copyRecordOf(ledger, self.id, name);
      if (record !== undefined) records.set(name, record);
    }
  }

  async function awaitLedger(isStored: () => boolean, limit: Millis): Promise<boolean> {
    const end = clock.now() + limit;
    while (!isStored() && clock.now() < end) await deps.nextChange(end - clock.now());
    return isStored();
  }

  /** Call this when a copy, the ledger or the view has changed. */
  function follow(): void {
    adoptInvalidRecord();
    if (isOverdue()) for (const [name, record] of records) records.set(name, afterAbsence(record, boot));
    let survived: readonly string[] | undefined;
    for (const { name, replica, mayBeUp } of known()) {
      if (isObsolete(name)) continue;
      const missing = mayBeUp ? undefined : observeDown(copiesOf(name));
      if (missing !== undefined) records.set(name, missing);
      if (replica?.outdated !== true) beingForced.delete(name);
      if (replica !== undefined && !beingForced.has(name)) {
        unobserved.delete(name);
        records.set(name, observe(copiesOf(name), replica, Math.round(clock.wall()), lastStates.get(name)));
      }
      if (replica?.synchronized && isCompared(replica)) {
        survived ??= survivedFences();
        fencesBeforeSync.set(name, new Set([...(fencesBeforeSync.get(name) ?? []), ...survived]));
      }
      const [record, diverged] = [records.get(name), announced.get(name)];
      if (record !== undefined && diverged !== undefined) records.set(name, { ...record, diverged });
      lastStates.set(name, replica);
    }
    published.update();
  }

  return {
    follow,
    whyStale(resource) {
      if (!deps.isConfigured(resource)) return undefined;
      const unchecked = `the local copy of DRBD ${resource} is not attached or has not been checked yet`;
      return whyStale(copiesOf(resource)) ?? (unobserved.has(resource) ? unchecked : undefined);
    },
    whyOvertaken(resource) {
      if (!deps.isConfigured(resource)) return undefined;
      if (isOverdue()) follow();
      const why = whyOvertaken(copiesOf(resource), isFencedSinceSync(resource, self.id, boot));
      const isUncompared = deps.overdueAt() !== undefined && records.get(resource)?.needsComparison === true;
      return why ?? (isUncompared ? 'the watchdog has failed to reset this node' : undefined);
    },
    hasOvertaken(member) {
      const { incarnation } = nodeRecord(agreement().ledger, member);
      return known().some(
        ({ name }) => isAhead(copiesOf(name)) && isFencedSinceSync(name, member, incarnation?.boot),
      );
    },
    async choose(resource, who, missingOn) {
      const since = Math.round(clock.wall());
      beingForced.add(resource);
      beforeChoice.set(resource, records.get(resource));
      const copies = copiesOf(resource);
      records.set(
        resource,
        missingOn === undefined ? choose(copies, who, since) : created(copies, who, since, missingOn),
      );
      published.update();
      return awaitLedger(() => stored(resource)?.diverged?.since === since, STORE_MS);
    },
    withdraw(resource) {
      beingForced.delete(resource);
      const before = beforeChoice.get(resource);
      if (before === undefined) records.delete(resource);
      else records.set(resource, before);
      follow();
    },
    prepareResume(drbd) {
      const [record, peers] = [records.get(drbd.name), connectedCopies(drbd)];
      if (record === undefined || peers.length === 0) return true;
      const mark = record.diverged ?? { since: Math.round(clock.wall()) };
      if (record.diverged === undefined) precautions.set(drbd.name, { mark, peers: new Set() });
      for (const peer of peers) precautions.get(drbd.name)?.peers.add(peer);
      records.set(drbd.name, { ...record, diverged: mark });
      published.update();
      return stored(drbd.name)?.diverged?.since === mark.since;
    },
    resumed(drbd) {
      const [record, precaution] = [records.get(drbd.name), precautions.get(drbd.name)];
      precautions.delete(drbd.name);
      if (precaution === undefined || record?.diverged !== precaution.mark) return;
      const connected = connectedCopies(drbd);
      if ([...precaution.peers].some((peer) => !connected.includes(peer))) return;
      records.set(drbd.name, { ...record, diverged: undefined });
      follow();
    },
    announceAlone(resources) {
      for (const resource of resources)
        if (!announced.has(resource))
          announced.set(resource, pendingMark(copiesOf(resource), Math.round(clock.wall())));
      follow();
    },
    continuesAlone(resource) {
      const record = records.get(resource);
      if (record === undefined || record.diverged !== undefined || lastStates.get(resource)?.peers !== 1)
        return;
      records.set(resource, { ...record, diverged: { since: Math.round(clock.wall()) } });
      published.update();
    },
    async bar(resource) {
      const record = records.get(resource);
      if (record === undefined) return false;
      records.set(resource, { ...record, needsComparison: true });
      published.update();
      const key = COPIES.key(self.id);
      // A change in flight may lift the stored bar of an earlier loss.
      const isSettled = (): boolean =>
        agreement().intendedLedger.get(key) === committedLedger(agreement()).get(key);
      const isBarred = (): boolean =>
        [records.get(resource), stored(resource)].every((one) => one?.needsComparison);
      return awaitLedger(() => isBarred() && isSettled(), BAR_MS);
    },
    isAnnounced(resource) {
      if (!deps.isConfigured(resource)) return true;
      const mark = stored(resource)?.diverged;
      return mark?.isPending === true && mark.since === announced.get(resource)?.since;
    },
    endAlone(resource) {
      if (announced.delete(resource)) follow();
    },
    copiesOf,
    isAhead: (resource) => isAhead(copiesOf(resource)),
  };
}
