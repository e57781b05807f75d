/**
 * Accepts DRBD's fence-peer calls, which DRBD makes when it has lost a peer and suspended its I/O. call-runner.ts has
 * a live peer outdate its copy, or has the peer fenced. It then answers DRBD, or resumes the I/O if the handler timed out.
 *
 * A node is fenced once regardless of the number of resources: a lost node has a single fence, and all claims against a
 * live node are merged. A false report that the peer is off would let two nodes write. Without proof, the I/O therefore
 * stays suspended, and the status shows why.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { Millis } from '#src/base/ports.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
import { PREREQUISITES, type Unready } from '#src/cluster/ledger/prerequisite-records.ts';
import { isServiceKey } from '#src/cluster/ledger/records.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { isUp } from '#src/drbd/condition.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { committedLedger, newRecords } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import { drbdWaits, hold, warningsOfCall } from './call.ts';
import { createCallRunner } from './call-runner.ts';
import { createDrbdClaiming } from './claim-requests.ts';
import { createConnectionTimes } from './connection-times.ts';
import type { DrbdContext } from './context.ts';
import { createCopyTracker } from './copy-tracker.ts';
import { createCopyWarnings } from './copy-warnings.ts';
import { hasAllData } from './decision.ts';
import { SAMPLE_MS } from './disk-activity.ts';
import { type DrbdProof, drbdProof, lastFence, proofKey } from './facts.ts';
import { createInSync } from './in-sync.ts';
import { createLivePeer } from './live-peer.ts';
import { createMigrationAborter } from './migration-abort.ts';
import { createMissedCalls } from './missed-calls.ts';
import { missingProofWaits } from './missing-proof.ts';
import { createDrbdNotes, type DrbdNote } from './notes.ts';
import { recordOnlyCopy } from './only-copy.ts';
import { createOpenCalls } from './open-calls.ts';
import { createOutdater } from './outdate.ts';
import { createProvenCopies } from './proven-copies.ts';
import { createProvenOff } from './proven-off.ts';
import { createStalledCopies, type StalledCopies } from './stalled-copies.ts';
import { createStalledDisks } from './stalled-disks.ts';
import type { StartGuard } from './start-guard.ts';
import { createSurvivalKeeper, type SurvivalKeeper } from './survival.ts';
import { unreadyServices } from './unready.ts';
import { createUseAllData } from './use-all-data.ts';
import { createUseData, routeUseData, type UseData } from './use-data.ts';

export interface DrbdController
  extends HandlersOf<'drbd'>,
    StartGuard,
    Pick<SurvivalKeeper, 'mayBeOutlived'> {
  /** Resumes the calls left by an earlier daemon, or by handlers that found no daemon. */
  start(): Promise<void>;
  /** Follows the ledger and the peer. */
  readonly monitor: Monitor;
  /** Must be called when the state of a copy or of its disk has changed. */
  copiesChanged(): void;
  /** Why each service cannot run on this node. Undefined without DRBD resources, and until all have been checked. */
  unready(): Record<string, Unready> | undefined;
  readonly handlers: CallHandlers<
    'drbd-use-data' | 'drbd-claim' | 'drbd-outdate' | 'drbd-yield' | 'discard-incoming' | 'cut-off'
  >;
  hasStalledDisk(): boolean;
  /** The calls that wait for a fence. */
  waits(): readonly Condition[];
  /** The wait for an operator to choose the local copies. */
  undecided(): readonly Condition[];
  warnings(): readonly Condition[];
  /** The warnings about this node's data disks, which it publishes. */
  diskWarnings(): readonly Condition[];
  stop(): void;
}

/** The times at which the copies were in sync are saved every minute. */
const SAMPLES_PER_SAVE = 12;

/** `abort` aborts `deps.cancel`. */
export function createDrbdController(deps: DrbdContext, abort: () => void): DrbdController {
  const { clock, config, membership, emit, drbd, known } = deps;
  const notes = createDrbdNotes(deps.files, deps.runDirectory, deps.log);
  const calls = createOpenCalls(deps, notes);
  const inSync = createInSync(deps);
  const copies = createCopyTracker(deps, (name) => stalled.isObsolete(name));
  const claiming = createDrbdClaiming({ ...deps, began, copies });
  const disks = createStalledDisks(deps, copies, claiming);
  const isStalled = (resource: string): boolean => disks.stallOf(resource) !== undefined;
  const sampling = createTask(clock, sample, SAMPLE_MS);
  let samples = 0;
  let followed: { readonly ledger: Ledger; readonly epoch: Epoch | undefined } | undefined;
  const copyWarnings = createCopyWarnings(deps, copies);
  const connectionTimes = createConnectionTimes(clock);
  const missed = createMissedCalls({ ...deps, callsOf: calls.of, open: openMissed });
  const allCopies = createUseAllData({
    ...deps,
    copies,
    copyWarnings,
    choice: () => choice,
    lastInSync: inSync.last,
  });
  const { promotionRefused } = missed;
  const choice: UseData = createUseData({ ...deps, promotionRefused, copies, history: allCopies.history });
  const factsDeps = {
    ...deps,
    reportedProof: notes.reportedProof,
    isChosen: choice.isChosen,
    connectedSince,
  };
  const migrations = createMigrationAborter(deps);
  const survival = createSurvivalKeeper(deps, copies);
  const provenCopies = createProvenCopies({
    ...deps,
    survival,
    copies,
    choice,
    isPeerOff: (resource) => config().nodes.some((peer) => currentProof(resource, peer) !== undefined),
  });
  const livePeer = createLivePeer({
    ...deps,
    copies,
    mayYield: claiming.mayYield,
    suspendedFor: missed.suspendedFor,
    async probeStateDisk() {
      if (deps.inSyncPath === undefined) return;
      await deps.files.writeDurably(`${deps.inSyncPath}.probe`, new Uint8Array(1), 0o600).catch(() => {});
    },
    abortMigrations: migrations.abort,
  });
  const runner = createCallRunner({ ...factsDeps, calls, notes, copies, claiming, livePeer });
  const outdate = createOutdater({
    drbd,
    isStalled,
    bar: (resource) => stalled.bar(resource),
    objection(resource) {
      if (copies.isAhead(resource)) return 'may have newer data';
      return calls.of(resource).some(({ state }) => state === 'held') ? 'is being promoted' : undefined;
    },
  });
  const stalled: StalledCopies = createStalledCopies({
    ...deps,
    copies,
    isStalled,
    outdate: (resources) => outdate({ resources }),
  });

  async function sample(): Promise<NextRound> {
    // A hung system disk must not delay the samples.
    if (samples++ % SAMPLES_PER_SAVE === 1) void inSync.save();
    await disks.sample();
    return known().length + disks.warnings().length > 0 ? SAMPLE_MS : undefined;
  }

  /**
   * When the resource last connected to the peer. A stall of this node is treated as a connection, because one may have been made
   * and lost unnoticed during the stall.
   */
  function connectedSince(resource: string, peer: NodeId): Millis | undefined {
    const times = connectionTimes.of(resource);
    // A connection whose name identifies no node may be the one to this peer.
    const toPeer = [...(times ?? [])].flatMap(([name, at]) =>
      (nodeOfHost(config().nodes, name)?.id ?? peer) === peer ? [at] : [],
    );
    const seen =
      times === undefined ? known().find(({ name }) => name === resource)?.since : Math.max(0, ...toPeer);
    const { last } = membership().stallCheck;
    return last === undefined ? seen : Math.max(seen ?? 0, last);
  }

  /** `reported` is the ID of a proof that may be used again. */
  function currentProof(resource: string, peer: NodeConfig, reported?: string): DrbdProof | undefined {
    if (peer.id === deps.self.id) return undefined;
    const before = lastFence(committedLedger(membership().agreement), peer.id);
    const note = { resource, names: [peer.name], address: '' };
    return drbdProof(factsDeps, { note, peer, before, proof: reported });
  }

  /**
   * Returns the nodes that are confirmed off for the resource, or none if the local data is not up to date. Each proof
   * is marked as reported before this returns, because DRBD may continue without these nodes even if the start fails.
   * If DRBD connects to one of them later, that node has booted again.
   */
  async function offFor(resource: string): Promise<readonly string[]> {
    const found = await drbd.recent(resource);
    if (!isUp(found) || !hasAllData(found)) return [];
    if (membership().stallCheck.since !== undefined || !deps.quorum().quorate) return [];
    const off = config().nodes.flatMap((peer) => {
      const key = proofKey(resource, peer.id);
      const proof = currentProof(resource, peer, notes.reportedByThisDaemon(key));
      if (proof === undefined) return [];
      notes.markReported(key, proof.id);
      return [peer.name];
    });
    if (off.length > 0) await calls.save();
    return off;
  }

  function needsProof(resource: string, peer: NodeConfig): boolean {
    const reported = notes.reportedByThisDaemon(proofKey(resource, peer.id));
    return !copies.isAhead(resource) && currentProof(resource, peer, reported) === undefined;
  }

  function began(target: NodeConfig, why?: string): void {
    const resources = calls
      .all()
      .map(({ note }) => note.resource)
      .join(', ');
    const of = resources === '' ? '' : ` (${resources} on ${deps.self.name})`;
    const message = `fencing ${target.name} although it is a live member: ${why ?? `DRBD lost its connection to it and suspended I/O${of}`}`;
    emit({ name: 'drbd.claimed', node: target.name, message });
  }

  function openMissed(note: DrbdNote): void {
    const call = calls.take(note, 'frozen');
    call.isMissed = true;
    calls.begin(call);
    calls.emit(
      call,
      'drbd.lost',
      `lost its connection to ${calls.nameOf(call)}, and its fence-peer handler has not requested fencing`,
    );
    void runner.watch(call);
  }

  /** Ends the missed calls that a late handler replaces. */
  function endMissed(note: DrbdNote): void {
    const peer = calls.peerOf(note);
    for (const call of calls.of(note.resource).filter(({ isMissed }) => isMissed)) {
      const other = calls.peerOf(call.note);
      if (!('problem' in peer || 'problem' in other) && peer.id !== other.id) continue;
      call.state = 'over';
      calls.remove(call);
      call.poke();
    }
  }

  function follow(): void {
    copies.follow();
    stalled.follow();
    provenCopies.follow();
    for (const { name, replica } of known()) {
      connectionTimes.observe(name, replica);
      missed.observe(name, replica);
    }
    if (known().length > 0) sampling.resume();
  }

  /**
   * A takeover or a lost link changes the records of the services and their prerequisites once for each device. No copy's
   * record and no proof depends on them, so the calls notice such a change at their next interval.
   */
  function ledgerChanged(): void {
    const before = followed;
    followed = { ledger: committedLedger(membership().agreement), epoch: deps.epoch() };
    const isSameView = before !== undefined && sameEpoch(before.epoch, followed.epoch);
    const changed = isSameView
      ? newRecords(before.ledger, followed.ledger).filter(({ key }) => !isServiceKey(key))
      : undefined;
    if (changed?.length !== 0) copyWarnings.follow();
    const isMinor = changed?.every(({ key }) => key.startsWith(`${PREREQUISITES.prefix}:`));
    if (isMinor && deps.overdueAt() === undefined) return;
    follow();
    for (const call of calls.all()) call.poke();
  }

  function unready(): Record<string, Unready> | undefined {
    // An unchecked resource must not disqualify this node. The other nodes wait for its first report instead.
    if (known().length === 0 || known().some(({ state }) => state === undefined)) return undefined;
    return unreadyServices(
      known().map(({ service, name, state }) => ({
        service,
        state,
        copies: copies.copiesOf(name),
        stall: disks.stallOf(name),
      })),
    );
  }

  return {
    async start() {
      // Adding or removing a witness restarts the daemon.
      if (config().quorum.witness !== undefined) {
        await survival.load();
        provenCopies.start();
      }
      await inSync.load();
      sampling.start();
      for (const note of await notes.read()) {
        // A handler may already have contacted this daemon.
        if (calls.has(note)) continue;
        const call = calls.take(note, 'frozen');
        calls.begin(call);
        call.inherited = true;
        void runner.watch(call);
      }
      void calls.save();
    },
    fencePeer({ patience, ...note }) {
      missed.handlerRan(note.resource);
      endMissed(note);
      const isNew = !calls.has(note);
      const call = calls.take(note, 'held');
      if (!call.inherited && (call.state !== 'held' || isNew)) calls.begin(call);
      call.inherited = false;
      drbd.invalidate(note.resource);
      const result = hold(call, { patience }, clock, () => runner.freeze(call, 'impatient'));
      if (isNew) {
        calls.emit(
          call,
          'drbd.lost',
          `lost its connection to ${calls.nameOf(call)} and called its fence-peer handler`,
        );
        void runner.watch(call);
      }
      void calls.save();
      call.poke();
      return result;
    },
    synced({ resource, handler }) {
      const message = `DRBD ${resource}: ${handler === 'unfence-peer' ? 'the peer is up to date again' : 'the local copy is up to date again'}`;
      emit({ name: 'drbd.synced', node: deps.self.name, message, data: { resource, handler } });
      for (const call of calls.all()) if (call.note.resource === resource) call.poke();
    },
    useData: (command) =>
      command.missingOn === undefined
        ? routeUseData(deps, choice, command)
        : recordOnlyCopy(deps, copies, command),
    mayBeOutlived: survival.mayBeOutlived,
    useAllData: allCopies.decide,
    undecided: allCopies.waits,
    provenOff: createProvenOff({ ...deps, names: offFor }),
    whyNotStart: (resource) =>
      choice.isChosen(resource)
        ? `picket drbd use-data ${resource} is in progress`
        : copies.whyStale(resource),
    promotionRefused,
    monitor: {
      follow: ledgerChanged,
      reloaded: follow,
      heard: provenCopies.heard,
      peerChanged: provenCopies.follow,
    },
    copiesChanged: follow,
    unready,
    handlers: {
      'drbd-use-data': (command) => choice.decide([command.resource], command),
      'drbd-claim': claiming.heard,
      'drbd-outdate': outdate,
      'drbd-yield': claiming.yielded,
      'discard-incoming': migrations.discard,
      'cut-off': async () => ({ sign: await deps.cutOff() }),
    },
    hasStalledDisk: () => known().some(({ name }) => isStalled(name)),
    waits: () => [
      ...drbdWaits(calls.all(), deps.self.name, calls.nameOf),
      ...missingProofWaits(deps, needsProof),
    ],
    warnings: () => [
      ...calls.all().flatMap((call) => warningsOfCall(call, deps.self.name)),
      ...copyWarnings.warnings(),
      ...missed.warnings(),
      ...disks.warnings(),
    ],
    diskWarnings: disks.warnings,
    // Waiting handlers get no answer. They retry with the next daemon.
    stop() {
      abort();
      provenCopies.stop();
      sampling.stop();
      missed.stop();
      for (const call of calls.all()) {
        call.impatient();
        call.poke();
      }
    },
  };
}
