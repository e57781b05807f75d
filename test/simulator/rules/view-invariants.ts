/**
 * Checks S3 and S4 on the disks. Every start must be authorized by the state that the members have stored, and no epoch
 * may identify two views. Epochs are compared with epochs.ts, so that a bug in the daemon's comparison is detected.
 */
import type { Millis } from '#src/base/ports.ts';
import { type WitnessRole, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import type { LedgerRecord, Member, NodeStanding, View } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import { compareEpochs, showEpoch } from './epochs.ts';
import { readLedger } from './ledger-file.ts';

export interface ViewInvariants {
  /** Call this after every step. */
  observe(): void;
  /** An agent is about to start the service on that node. If `excused`, the start is recorded but not checked. */
  startBegins(service: string, node: number, excused: boolean): void;
  /** The service has migrated to that node, which is its owner from now on as if it had been started there. */
  comesTo(service: string, node: number): void;
  /** Returns the reason if the node may not fence the target (L2). */
  weakness(node: number, target: number): string | undefined;
  /** Whether the node has an active view with quorum. The witness's vote is ignored unless `withWitness` is set. */
  hasQuorum(node: number, withWitness: boolean): boolean;
  /** How often any node has activated a view that differs from its previous one. */
  readonly changes: number;
}

export interface ViewInvariantsDeps {
  readonly config: () => ClusterConfig;
  readonly hosts: readonly TestHost[];
  readonly now: () => Millis;
  readonly report: ReportViolation;
  /** The witness has granted this view its vote. */
  readonly granted: (view: View) => boolean;
}

interface Seen {
  readonly daemon: TestHost['daemon'];
  /** The last view that was active in this run of the daemon. */
  readonly view: View | undefined;
  readonly endedAt: Millis | undefined;
}

/** An accepted command may start this long after its view ends, because it waits for a probe in progress. */
const ACCEPTED_MS = 6_000;

/** Longest time that the start of one resource takes, unless it fails. */
const ONE_START_MS = 6_000;

/** The ledger states of nodes that may still be running services. */
const UNPROVEN: readonly NodeStanding[] = ['lost', 'held'];

function recordOf(state: DurableState | 'damaged' | undefined, key: string): LedgerRecord | undefined {
  return state === 'damaged' ? undefined : state?.records.find((record) => record.key === key);
}

/**
 * Whether a member's record is at least as new as the starting node's. Such a member has stored the start, because
 * changes are stored in order and the node checks its own entry before it executes a command.
 */
function follows(record: LedgerRecord | undefined, own: LedgerRecord | undefined): boolean {
  if (record === undefined || own === undefined) return false;
  return (
    compareEpochs(record.stamp.epoch, own.stamp.epoch) === 0 && record.stamp.version >= own.stamp.version
  );
}

/** Every sample checks the quorum, but the stored state rarely changes. */
const roles = new WeakMap<DurableState, WitnessRole>();

function roleIn(state: DurableState | 'damaged' | undefined): WitnessRole {
  if (typeof state !== 'object') return {};
  return roles.getOrInsertComputed(state, ({ records }) => witnessRole(toLedger(records)));
}

export function createViewInvariants({
  config,
  hosts,
  now,
  report,
  granted,
}: ViewInvariantsDeps): ViewInvariants {
  const seen = new Map<number, Seen>();
  const byEpoch = new Map<string, { readonly members: string; coordinator: number | undefined }>();
  const lastStart = new Map<string, { readonly node: number; readonly at: Millis }>();
  let changes = 0;

  function installed(node: number, view: View, last: View | undefined): void {
    changes++;
    const key = showEpoch(view.epoch);
    const members = view.members.map((one) => `${one.id}/${one.incarnation.boot}/${one.incarnation.count}`);
    const before = byEpoch.get(key);
    if (before === undefined) byEpoch.set(key, { members: members.join(), coordinator: undefined });
    else if (before.members !== members.join())
      report('S4', `epoch ${key} has members ${before.members}, but ${members.join()} on node ${node}`);
    if (last !== undefined && compareEpochs(view.epoch, last.epoch) <= 0)
      report('S4', `node ${node} went from epoch ${showEpoch(last.epoch)} back to ${key}`);
    if (!view.members.some(({ id }) => id === node))
      report('S4', `node ${node} is not a member of its active view ${key}`);
  }

  /** Whether the member has stored that it needs no witness. S1 and S2 check that its peer respects this. */
  function isIndependent({ id, incarnation }: Member): boolean {
    const state = config().quorum.witness?.optional === true ? stored(id) : undefined;
    // A damaged file does not affect a running daemon.
    if (state === 'damaged') return true;
    return roleIn(state).independent?.includes(incarnation.boot) === true;
  }

  /** Whether the member has stored that an operator confirmed all nodes down, except for a group that is mostly present. */
  function hasWaiver({ id, incarnation }: Member, present: ReadonlySet<number>): boolean {
    const { survivors = [], independent = [] } = roleIn(stored(id));
    return (
      independent.includes(incarnation.boot) &&
      2 * survivors.filter((one) => present.has(one)).length > survivors.length
    );
  }

  function quorate(view: View, withWitness = true): boolean {
    const { nodes, quorum } = config();
    const ids = new Set(view.members.map(({ id }) => id));
    const pair = nodes.filter(({ votes }) => votes > 0).map(({ id }) => id);
    const voters = view.members.filter(({ id }) => pair.includes(id));
    if (pair.length === 2 && (quorum.twoNode || voters.some(isIndependent))) return voters.length > 0;
    if (view.members.some((member) => hasWaiver(member, ids))) return true;
    const sum = (all: typeof nodes): number => all.reduce((total, { votes }) => total + votes, 0);
    const witness = quorum.witness?.votes ?? 0;
    const expected = Math.max(quorum.expectedVotes, sum(nodes) + witness);
    const own = sum(nodes.filter(({ id }) => ids.has(id)));
    // With one vote, the witness cannot give quorum to the nodes that a majority of the nodes leaves over.
    if (witness === 1 && nodes.length > 2 && own * 2 > expected - witness) return true;
    return (own + (withWitness && granted(view) ? witness : 0)) * 2 > expected;
  }

  function stored(node: number): DurableState | 'damaged' | undefined {
    const disk = hosts.find(({ id }) => id === node)?.disk;
    const state = disk === undefined ? undefined : readLedger(disk);
    return state ?? (disk?.damaged.has(LEDGER) === true ? 'damaged' : undefined);
  }

  /** Returns the reason if not all members have stored the view. A member with a newer view is assumed to have. */
  function notStored(
    view: View,
    more: (state: DurableState, node: number) => string | undefined,
  ): string | undefined {
    for (const { id } of view.members) {
      const state = stored(id);
      if (state === 'damaged') continue;
      if (state === undefined) return `node ${id} has nothing on its disk`;
      const order = state.view === undefined ? -1 : compareEpochs(state.view.epoch, view.epoch);
      if (order < 0) return `node ${id}, a member of view ${showEpoch(view.epoch)}, has not installed it`;
      const problem = order === 0 ? more(state, id) : undefined;
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** Returns a node that is lost or held according to the ledger that `node` has stored for that view, and is not idle. */
  function lostFor(node: number, view: View): number | undefined {
    const state = stored(node);
    if (state === undefined || state === 'damaged' || state.view === undefined) return undefined;
    if (compareEpochs(state.view.epoch, view.epoch) !== 0) return undefined;
    const ledger = toLedger(state.records);
    // S2 checks against the world that an idle node really runs nothing.
    const unproven = config().nodes.find(({ id, votes }) => {
      const { standing, idle } = nodeRecord(ledger, id);
      return UNPROVEN.includes(standing) && !(idle && votes === 0);
    });
    return unproven?.id;
  }

  /** The view that is active on the node's daemon, or that was active a moment ago. */
  function viewOf(node: number): View | undefined {
    const { view, endedAt } = seen.get(node) ?? {};
    return endedAt === undefined || now() - endedAt <= ACCEPTED_MS ? view : undefined;
  }

  return {
    observe() {
      for (const { id, daemon } of hosts) {
        const before = seen.get(id);
        const view = daemon?.activeView;
        // This is the fast path, because most steps change nothing.
        if (before !== undefined && before.daemon === daemon) {
          const { view: last, endedAt } = before;
          if (endedAt === undefined ? last === view : view === undefined) continue;
        }
        const last = before !== undefined && before.daemon === daemon ? before.view : undefined;
        if (view === undefined) {
          const endedAt = last === undefined ? undefined : (before?.endedAt ?? now());
          if (before?.daemon !== daemon || before?.endedAt !== endedAt)
            seen.set(id, { daemon, view: last, endedAt });
          continue;
        }
        if (view !== last) installed(id, view, last);
        seen.set(id, { daemon, view, endedAt: undefined });
      }
    },
    comesTo: (service, node) => void lastStart.set(service, { node, at: -Infinity }),
    startBegins(service, node, excused) {
      const last = lastStart.get(service);
      const continuous = last?.node === node;
      // This is the next resource of a start in progress.
      const inProgress = continuous && now() - last.at <= ONE_START_MS;
      lastStart.set(service, { node, at: now() });
      if (excused) return;
      const daemon = hosts.find(({ id }) => id === node)?.daemon;
      // An agent may outlive the daemon that started it.
      if (daemon === undefined) return;
      const view = viewOf(node);
      if (view === undefined && inProgress) return;
      if (view === undefined)
        return report('S3', `${service} is being started on node ${node}, which is in no view`);
      // The node that started the service last may restart it without a quorum.
      if (!quorate(view) && !continuous)
        report(
          'S3',
          `${service} is being started on node ${node} in view ${showEpoch(view.epoch)} without quorum`,
        );
      const own = recordOf(stored(node), service);
      const owned = own?.value as ServiceEntry | undefined;
      const isOwn = owned?.state === 'started' && owned.owner === node;
      const problem = notStored(view, (state, member) => {
        const record = recordOf(state, service);
        const entry = record?.value as ServiceEntry | undefined;
        // The owner may restart a resource of the service regardless of concurrent decisions.
        const isStarting = entry?.state === 'starting' || entry?.state === 'started';
        const right =
          entry?.owner === node && (isStarting || member === node || isOwn || follows(record, own));
        const found = entry === undefined ? 'nothing' : `${entry.state} on ${entry.owner}`;
        return right ? undefined : `node ${member} has stored ${found} instead of that start`;
      });
      if (problem !== undefined) report('S3', `${service} is being started on node ${node}, but ${problem}`);
      const unproven = continuous ? undefined : lostFor(node, view);
      if (unproven !== undefined)
        report(
          'S3',
          `${service} is being started on node ${node} although its ledger shows node ${unproven} as lost or held`,
        );
    },
    weakness(node, target) {
      const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
      if (view === undefined) return 'it is in no view';
      if (view.members.some(({ id }) => id === target)) return 'the target is in its view';
      if (!quorate(view)) return `its view ${showEpoch(view.epoch)} has no quorum`;
      return notStored(view, () => undefined);
    },
    hasQuorum(node, withWitness) {
      const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
      return view !== undefined && quorate(view, withWitness);
    },
    get changes() {
      return changes;
    },
  };
}
