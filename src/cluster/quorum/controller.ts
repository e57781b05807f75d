/**
 * Connects everything on a node that depends on quorum: the verdict and the witness, forming a new view when the
 * verdict changes, the handling of local services without quorum, and the ping targets of a two-node cluster.
 *
 * A node that is fenced by its watchdog keeps its DRBD devices up only while a majority responds. Otherwise a Secondary
 * could still be UpToDate after the node is recorded as fenced, although its peer has continued to write.
 */
import type { WitnessStatus } from '#src/api/types/status.ts';
import type { Cancel, KeeperGrant, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type CutOff, findCutOff } from '#src/cluster/fencing/cut-off.ts';
import { createIsolationCheck, type IsolationCheck } from '#src/cluster/fencing/isolation-check.ts';
import { createPingWatch } from '#src/cluster/fencing/ping-watch.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import {
  countedOn,
  isBoundByTerms,
  resetAfterGrant,
  resetWithin,
} from '#src/cluster/ledger/watchdog-terms.ts';
import { isWitnessedPair, mayBeWaived, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import type { MergeInput } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { MembershipDelegate } from '#src/membership/membership-types.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { NO_TIMER, type OwnTimer } from './bmc-timer.ts';
import { keeperKeys, keeperSettings } from './keeper-settings.ts';
import { createNoQuorum } from './no-quorum.ts';
import { yieldToPeer } from './precedence.ts';
import { type RoleKeeper, type RoleKeeperDeps, startRoleKeeper } from './role-keeper.ts';
import { createTimerFeeder } from './timer-feeder.ts';
import { createQuorumWatch, idsOf, type QuorumWatch, type QuorumWatchDeps } from './watch.ts';
import { createWatchdogController, type WatchdogController } from './watchdog-controller.ts';
import { createWatchdogNotes } from './watchdog-note.ts';
import { type Support, supportOf, WITNESS } from './watchdog-policy.ts';
import { createWatchdogTest } from './watchdog-test.ts';

export interface QuorumControllerDeps
  extends Omit<NodeContext, 'self'>,
    Pick<QuorumWatchDeps, 'watches' | 'reweighted'>,
    Pick<RoleKeeperDeps, 'mayBeOutlived' | 'allowsWaiver'> {
  readonly self: Member;
  readonly keys: ClusterKeys;
  /** See Votes.unsettled. */
  readonly unsettledVoters: () => readonly NodeId[];
  readonly local: LocalServices;
  readonly lockspaces: () => { readonly mayHaveAny: () => boolean };
  readonly runDirectory: string;
  readonly watchdogTestPath?: string | undefined;
  readonly dmiDirectory?: string | undefined;
}

export interface QuorumController
  extends Pick<
      QuorumWatch,
      | 'start'
      | 'now'
      | 'mayFenceAtStartUp'
      | 'formerHolders'
      | 'lastGrantTo'
      | 'witnessSilence'
      | 'useKeys'
      | 'witnessKey'
      | 'lacksWitness'
      | 'mayGetVote'
      | 'votes'
      | 'waits'
      | 'warnings'
      | 'stop'
    >,
    Pick<IsolationCheck, 'permit' | 'afterGrace' | 'peerChanged'> {
  /** See AgreementHost.proposing. */
  proposing(epoch: Epoch, members: readonly Member[]): Promise<void>;
  votePromised(): boolean;
  /** See ledger/witness-role.ts. */
  isIndependent(): boolean;
  /** See MembershipDelegate. */
  keeperGrantedAt(peer: NodeId): Millis;
  /** See ledger/upgrade.ts. */
  isUpgraded(): boolean;
  /** For the coordinator: whether the lost node must fence itself as its published terms state. */
  isBoundByTerms(view: View, node: NodeId): boolean;
  /** Whether the absent peer of a pair must have been reset unless it runs nothing, by the rule in self-fence-timeout.ts. */
  hasTimedOut(node: NodeId): boolean;
  /**
   * Whether the view being formed may fence and start services. Throws to abort the first view after a start if it has
   * no quorum and a missing node is unaccounted for, because later views would trust its record of that node.
   */
  merged(input: MergeInput, confirmedDown: ReadonlyMap<NodeId, unknown>): boolean;
  /** For the coordinator: whether the view had quorum when it was formed, and still has it. */
  verdict(view: View): QuorumVerdict;
  /** Whether the active view has quorum. For its coordinator, a vote that arrived after the merge does not count. */
  mayAct(): boolean;
  cutOff(): Promise<CutOff>;
  viewChanged(): void;
  readonly handOver: RoleKeeper['handOver'];
  readonly reviewRole: RoleKeeper['review'];
  forbidsStart(): string | undefined;
  forbidsPrerequisites(): string | undefined;
  readonly watchdog: WatchdogController | undefined;
  readonly bmcTimer: OwnTimer;
  /** Stops the watchdog and the BMC timer after this node has left the cluster. */
  left(): Promise<void>;
  witness(): WitnessStatus | undefined;
}

/** The quorum callbacks for membership, which is constructed before the quorum controller. */
export function quorumDelegate(
  quorum: () => QuorumController,
): Required<
  Pick<
    MembershipDelegate,
    | 'proposing'
    | 'viewStored'
    | 'keeperGrantedAt'
    | 'votePromised'
    | 'quorate'
    | 'feedsBmc'
    | 'lacksWitness'
    | 'votes'
    | 'mayFenceAtStartUp'
  >
> {
  return {
    proposing: (epoch, members) => quorum().proposing(epoch, members),
    viewStored: () => quorum().watchdog?.updateKeeper(),
    keeperGrantedAt: (peer) => quorum().keeperGrantedAt(peer),
    votePromised: () => quorum().votePromised(),
    quorate: () => quorum().mayAct(),
    feedsBmc: () => quorum().bmcTimer.feedsBmc(),
    votes: () => quorum().votes(),
    mayFenceAtStartUp: () => quorum().mayFenceAtStartUp(),
    lacksWitness: () => quorum().lacksWitness(),
  };
}

export function createQuorumController(deps: QuorumControllerDeps): QuorumController {
  const { config, membership, ports, log, emit } = deps;
  const { clock, commands } = ports;
  let formed: QuorumVerdict = { quorate: false, reason: 'no view' };
  let recheck: Cancel = () => {};
  let roleKeeper: RoleKeeper | undefined;
  const watch = createQuorumWatch({
    ...deps,
    changed,
    wasFormedQuorate: () => formed.quorate,
    yieldToPeer: (): Promise<void> =>
      yieldToPeer({ ...deps, self: deps.self.id, clock, lastGrantTo: watch.lastGrantTo, cutOff }),
    isTakingOver: () => watchdog?.isTakingOver() === true,
    hasFeeder: () => watchdog?.hasFeeder() === true,
    runsAnything,
    hasSuspendedIo: () => deps.local.prerequisites.known('drbd').some(({ replica }) => replica?.frozen),
  });
  const ping = createPingWatch({ config, commands, clock, emit });
  const reachesWitness = (): boolean => watch.status()?.reachable === true;
  const isolation = createIsolationCheck({ ...deps, reachesWitness }, { ...ports, log });
  const noQuorum = createNoQuorum({
    config,
    verdict: watch.now,
    hasView: () => membership().agreement.activeView !== undefined,
    agreeing,
    isAcknowledged,
    exempt: () => membership().state === 'left',
    armed: () => watchdog?.armed() === true,
    hasLease: () => watchdog?.hasFeeder() === true,
    lacksWitness: () => watch.status()?.reachable === false,
    frozen: (id) => isUnmanaged(membership().agreement.ledger, id),
    local: deps.local,
    clock,
    log,
    emit,
  });

  const { watchdogs, localBmc } = ports;
  const acknowledgedAt = (): Millis =>
    clock.now() -
    Math.max(
      0,
      ...membership()
        .peers()
        .map(({ unheardFor }) => unheardFor ?? Infinity),
    );
  const feeder =
    localBmc &&
    createTimerFeeder({
      ...deps,
      bmc: localBmc,
      files: ports.files,
      acknowledgedAt,
      isReadable: () => config().nodes.some((node) => node.id === deps.self.id && canReadTimer(node)),
      isWatchdog: () => watchdog?.usesBmc() === true,
    });
  let keys = keeperKeys(deps.keys);
  const path = deps.watchdogTestPath;
  const watchdog: WatchdogController | undefined =
    watchdogs &&
    createWatchdogController({
      ...deps,
      self: deps.self.id,
      watchdogs,
      notes: createWatchdogNotes(ports.files, `${deps.runDirectory}/watchdog.json`, log),
      test:
        path === undefined
          ? undefined
          : createWatchdogTest({ ...deps, incarnation: deps.self.incarnation, files: ports.files, path }),
      supportedAt: (hasFeeder) =>
        supportOf({
          votes: watch.votes(),
          self: deps.self.id,
          now: clock.now(),
          peers: acknowledgments(),
          // Without a feeder, the other nodes wait less than a lease after the last grant. See resetAfterGrant.
          witnessedAt: hasFeeder ? witnessedAt() : watch.holdsVote() ? clock.now() : undefined,
          quorate: watch.now().quorate || isHeldByPeer() || isIndependent(),
        }),
      keeperSettings: (...terms) =>
        keeperSettings({ ...deps, self: deps.self.id, votes: watch.votes(), keys, isUpgraded }, ...terms),
      owns: () => runsAnything() || (guardsDisks() && deps.local.prerequisites.mayBeUp()),
      refused() {
        const isIdle = guardsDisks() && noQuorum.forbidsStart() !== undefined && !runsAnything();
        if (isIdle) void deps.local.prerequisites.takeDown();
      },
      joining: () => membership().state === 'joining',
      mustStop: () => noQuorum.mustEnd(),
    });

  /**
   * Whether DRBD devices may be up only while the watchdog protects them. After the timeout, the peer's DRBD treats
   * this node as off. A copy that stayed up would remain UpToDate, and could later be promoted without the peer's newer
   * writes.
   */
  function guardsDisks(): boolean {
    return watchdog?.guardsDisks() === true;
  }

  function keeperGrant(peer: NodeId, direction: KeeperGrant['direction']): Millis {
    const keeper = watchdog?.hasFeeder() ? watchdogs?.keeper : undefined;
    return keeper?.lastGrant({ boot: deps.boot, peer, direction }) ?? -Infinity;
  }

  function witnessedAt(): Millis {
    return Math.max(watch.grantedAt() ?? -Infinity, keeperGrant(WITNESS, 'received'));
  }

  /** For each peer, the age of the last acknowledgment by any of its processes. */
  function acknowledgments(): Support['peers'] {
    return membership()
      .peers()
      .map(({ id, unheardFor = Infinity }) => ({
        id,
        unheardFor: Math.min(unheardFor, clock.now() - keeperGrant(id, 'received')),
      }));
  }

  /** No proof depends on this, so a host whose kernel reports a closed port is included. */
  function isAcknowledged(): boolean {
    const { agreement, lacksDaemon } = membership();
    const { deadtime } = config().heartbeat;
    const hosts = acknowledgments().filter(
      ({ id, unheardFor = Infinity }) =>
        unheardFor < deadtime || lacksDaemon(id, nodeRecord(agreement.ledger, id).incarnation?.boot),
    );
    const ids = [deps.self.id, ...hosts.map(({ id }) => id)];
    const isWitnessed = watch.isWitnessed() || clock.now() - keeperGrant(WITNESS, 'received') < deadtime;
    return judgeQuorum({ ...watch.votes(), twoNode: false }, ids, isWitnessed).quorate;
  }

  function isUpgraded(): boolean {
    const facts = {
      self: deps.self.id,
      config: config(),
      ledger: deps.ledger(),
      peers: membership().peers(),
    };
    return nodesToUpgrade(facts).length === 0;
  }

  function isIndependent(): boolean {
    return config().quorum.witness !== undefined && watch.votes().twoNode;
  }

  /** A node that cannot store a view starts nothing, so it needs no reset while its peer responds. */
  function isHeldByPeer(): boolean {
    if (!membership().asksToBeHeld) return false;
    const peers = membership().peers();
    return peers.some(({ state }) => state === 'up');
  }

  function cutOff(): Promise<CutOff> {
    return findCutOff({ config: config(), self: deps.self.id, ping, ...ports });
  }

  function runsAnything(): boolean {
    if (config().services.some(({ id }) => deps.local.localState(id) !== 'stopped')) return true;
    // A shared file system stays mounted if an agent wrongly reports that its service has stopped.
    return deps.lockspaces().mayHaveAny();
  }

  function forbidsStart(): string | undefined {
    return noQuorum.forbidsStart() ?? watchdog?.forbidsStart();
  }

  function agreeing(): boolean {
    if (membership().agreement.activeView !== undefined) return false;
    const peers = membership().peers();
    const heard = peers.filter(({ state }) => state === 'up' || state === 'late').map(({ id }) => id);
    return judgeQuorum(watch.votes(), [deps.self.id, ...heard]).quorate;
  }

  /** After a late vote, the next view waits until it has been promised the vote. Otherwise its vote could be late again. */
  function hasQuorumChanged(): boolean {
    if (formed.quorate) return !watch.now().quorate;
    return judgeQuorum(watch.votes(), idsOf(membership().agreement.activeView?.members ?? [])).quorate;
  }

  /** Makes the coordinator form a new view if the current one has gained or lost quorum since it was formed. */
  function changed(): void {
    isolation.witnessChanged();
    roleKeeper?.review();
    const { agreement } = membership();
    if (agreement.isCoordinator && (watch.promised() || hasQuorumChanged())) {
      log.info({ reason: watch.now().reason }, 'quorum has changed; forming a new view');
      agreement.abandonView();
    }
    noQuorum.check();
  }

  return {
    async start() {
      noQuorum.check();
      await watchdog?.begin();
      await feeder?.begin();
      ping.start();
      await watch.start();
    },
    proposing: watch.proposing,
    votePromised: watch.promised,
    keeperGrantedAt: (peer) => keeperGrant(peer, 'given'),
    isIndependent,
    isBoundByTerms: ({ epoch }, node) =>
      !mayBeWaived(witnessRole(membership().agreement.ledger), deps.self.incarnation.boot) &&
      isBoundByTerms(membership().agreement.ledger, node, watch.formerHolders(epoch)),
    hasTimedOut(node) {
      const { activeView: view, ledger } = membership().agreement;
      const terms = countedOn(ledger, node);
      if (terms === undefined || view?.members.length !== 1 || !isWitnessedPair(config())) return false;
      return (
        isBoundByTerms(ledger, node, watch.formerHolders(view.epoch)) &&
        watch.witnessSilence(view, node) >= resetAfterGrant(terms, config().heartbeat.deadtime) &&
        membership().echoing.silence(node, terms.boot) >= resetWithin(terms)
      );
    },
    merged({ epoch, members, startUp }, confirmedDown) {
      formed = watch.judge(epoch, idsOf(members));
      const present = idsOf(members);
      const missing = config().nodes.filter(({ id }) => !present.includes(id) && !confirmedDown.has(id));
      if (startUp && !formed.quorate && missing.length > 0) throw new Error(`no quorum: ${formed.reason}`);
      return formed.quorate;
    },
    verdict: (view) => (formed.quorate ? watch.judge(view.epoch, idsOf(view.members)) : formed),
    mayAct: () => watch.now().quorate && (formed.quorate || !membership().agreement.isCoordinator),
    cutOff,
    permit: isolation.permit,
    afterGrace: isolation.afterGrace,
    peerChanged: isolation.peerChanged,
    viewChanged() {
      isolation.viewChanged();
      noQuorum.check();
      recheck();
      roleKeeper?.stop();
      roleKeeper = undefined;
      const { activeView: view, isCoordinator } = membership().agreement;
      if (view === undefined || !isCoordinator) return;
      // The witness's vote may have been granted or withdrawn while the view was being formed.
      recheck = clock.after(1, changed);
      roleKeeper = startRoleKeeper({ ...deps, view, watch, isUpgraded });
    },
    handOver: (leaver) => roleKeeper?.handOver(leaver) === true,
    reviewRole: (heard) => roleKeeper?.review(heard),
    forbidsStart,
    forbidsPrerequisites() {
      if (!guardsDisks()) return undefined;
      if (membership().state !== 'joining') return forbidsStart();
      return 'a node that is fenced by its watchdog brings up its DRBD devices only after joining the cluster';
    },
    watchdog,
    bmcTimer: feeder ?? NO_TIMER,
    async left() {
      await watchdog?.left();
      await feeder?.left();
    },
    useKeys(next) {
      watch.useKeys(next);
      keys = keeperKeys(next);
    },
    isUpgraded,
    witnessKey: watch.witnessKey,
    lacksWitness: watch.lacksWitness,
    mayGetVote: watch.mayGetVote,
    votes: watch.votes,
    now: watch.now,
    mayFenceAtStartUp: watch.mayFenceAtStartUp,
    formerHolders: watch.formerHolders,
    lastGrantTo: watch.lastGrantTo,
    witnessSilence: watch.witnessSilence,
    witness: watch.status,
    waits: () => [...noQuorum.waits(), ...watch.waits(), ...(watchdog?.waits() ?? [])],
    warnings: () => [
      ...noQuorum.warnings(),
      ...watch.warnings(),
      ...ping.warnings(),
      ...(watchdog?.warnings() ?? []),
      ...(feeder?.warnings() ?? []),
    ],
    stop() {
      recheck();
      roleKeeper?.stop();
      watch.stop();
      ping.stop();
      isolation.stop();
      noQuorum.stop();
      watchdog?.stop();
      feeder?.stop();
    },
  };
}
