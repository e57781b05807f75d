/** This node's duties as coordinator of one view: fence lost nodes, then run the services. Discarded with the view. */

import type { AgentRegistry } from '#src/agents/agent.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ConfigCoordinator } from '#src/cluster/config/coordinator.ts';
import { currentFence } from '#src/cluster/fencing/being-fenced.ts';
import { createFenceController, type FenceControllerDeps } from '#src/cluster/fencing/controller.ts';
import type { EvidenceWatch } from '#src/cluster/fencing/evidence-watch.ts';
import { isFencedAgain } from '#src/cluster/fencing/false-fence.ts';
import { type LetIn, letInKey } from '#src/cluster/fencing/fence-loop.ts';
import { delayKeptEvent } from '#src/cluster/fencing/messages.ts';
import { createRaceController, type RaceController } from '#src/cluster/fencing/race-controller.ts';
import { createSelfFenceTimeouts } from '#src/cluster/fencing/self-fence-timeout.ts';
import { type ClusterHealth, createClusterHealth } from '#src/cluster/health/cluster-health.ts';
import { type ClusterMemory, createClusterMemory } from '#src/cluster/health/cluster-memory.ts';
import {
  type ClusterPrerequisites,
  createClusterPrerequisites,
} from '#src/cluster/health/cluster-prerequisites.ts';
import type { Submit } from '#src/cluster/ledger/directive-effects.ts';
import { createDirectives } from '#src/cluster/ledger/directives.ts';
import { heldReason } from '#src/cluster/ledger/held-nodes.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import { faultText, regainedByMove } from '#src/cluster/ledger/network-records.ts';
import { settleReboots } from '#src/cluster/ledger/reboot-records.ts';
import { fenceId } from '#src/cluster/ledger/records.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import type { CoordinatorParts } from '#src/cluster/operations/coordinator-parts.ts';
import { createRebootCoordinator } from '#src/cluster/operations/reboot/coordinator.ts';
import { createStopFailures } from '#src/cluster/operations/reset/stop-failures.ts';
import {
  createShutdownCoordinator,
  SHUTTING_DOWN,
  type ShutdownCoordinator,
} from '#src/cluster/operations/shutdown/coordinator.ts';
import type { ShutdownDeadline } from '#src/cluster/operations/shutdown/deadline.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { createServiceController } from '#src/cluster/services/controller.ts';
import { createDrain } from '#src/cluster/services/drain.ts';
import type { Perform } from '#src/cluster/services/migration-runner.ts';
import { createReturns } from '#src/cluster/services/returns.ts';
import { headStartOf } from '#src/cluster/services/start-batches.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { Ledger, NodeId, NodeRecord, View } from '#src/membership/types.ts';
import { canMoveExternally, migratable, mustLend } from '#src/resources/migratable.ts';
import { isOverdue } from '#src/resources/rules/unmanaged.ts';
import { partitionWarning } from './partition-warning.ts';

export interface CoordinatorDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit'>,
    Pick<FenceControllerDeps, 'powerOn' | 'startFence' | 'agentsGone' | 'answersPing' | 'isHostSilent'> {
  readonly self: NodeId;
  readonly view: View;
  /** The ledger that all members have stored. */
  readonly ledger: Ledger;
  /** The ledger as this node had stored it before the members' reports were merged into it. */
  readonly ledgerBeforeReports: Ledger;
  /**
   * The ledger without the last change of the previous view, if it is uncertain whether all members stored that change.
   */
  readonly ledgerBeforeDoubt: Ledger | undefined;
  readonly doubts: readonly Doubt[];
  readonly membership: Pick<Membership, 'peer' | 'couldJoin' | 'membersSince'>;
  readonly quorum: Pick<
    QuorumController,
    'verdict' | 'witness' | 'permit' | 'afterGrace' | 'cutOff' | 'watchdog'
  >;
  readonly rpc: Pick<ClusterRpc, 'fence' | 'echoAge'>;
  readonly agents: AgentRegistry;
  readonly submit: Submit;
  /** Sends a service command to a member. `target` is the destination of a migration. */
  readonly perform: Perform;
  /** Reports why a migration has not finished yet, for the status. */
  readonly reportMigrationProgress: (service: string, text: string) => void;
  readonly readBmcTimer: ReadBmcTimer;
  readonly evidence?: EvidenceWatch['of'];
  readonly fenceAsked: (node: NodeId) => RequestedFenceAction | undefined;
  /** See DurableBox.knowsPast. */
  readonly knowsPast: () => boolean;
  /** See LifeSign.since. */
  readonly resumedSince: () => Millis | undefined;
  readonly leaving: () => ReadonlySet<NodeId>;
  readonly toLeave: () => ReadonlySet<NodeId>;
  readonly shutdownDeadline: Pick<ShutdownDeadline, 'remaining' | 'isHalfOver'>;
  /** Nodes whose daemon is restarting or cannot write its ledger. No service starts while the cluster waits for them. */
  readonly held: () => readonly NodeId[];
  /** Describes a node that is recorded as off but still sends heartbeats. No service starts while there is one. */
  readonly falseFence: () => string | undefined;
  readonly configuration: Pick<ConfigCoordinator, 'startsBlocked' | 'heldBack' | 'notReady' | 'isChanging'>;
  readonly changed: () => void;
}

export interface Coordinator extends CoordinatorParts {
  /** Sends a service command to a member; see ClusterRpc.order. */
  readonly perform: CoordinatorDeps['perform'];
  /** Receives the facts that members publish about themselves; see calls/reports.ts. */
  readonly facts: {
    readonly health: ClusterHealth['onReport'];
    readonly prerequisites: ClusterPrerequisites['onReport'];
    readonly memory: ClusterMemory['onReport'];
    store(key: string, fact: unknown): void;
  };
  /** Admits a node that a fence loop excludes, on an operator's request. Resolves with whether that was committed. */
  letIn(node: NodeId, directive: LetIn): Promise<boolean>;
  /** Stops this view's work. Resolves when all of its fence agents have exited. */
  stop(): Promise<void>;
}

export function createCoordinator(deps: CoordinatorDeps): Coordinator {
  const { self, view, config, ledger, clock } = deps;
  const members = new Set(view.members.map((member) => member.id));
  const nodeName = (id: NodeId): string => nameOfNode(config().nodes, id);
  /** Members whose departure is being recorded. They can no longer cancel it, so no service is placed on them. */
  const gone = new Set<NodeId>();
  /** The time at which this node decided that the view should have exactly these members (monotonic ms). */
  const wantedSince = deps.membership.membersSince;
  let stopped = false;
  let again = evaluateAfterMissedHeartbeats();

  /**
   * Whether this view has quorum, which it needs to fence and start services. It must have had quorum when it was
   * formed, and must still have it.
   */
  const verdict = (): QuorumVerdict => deps.quorum.verdict(view);
  /** Time in ms since the node's last heartbeat on any link; Infinity if there was none. */
  const silentFor = (node: NodeId): Millis => deps.membership.peer(node)?.silentFor ?? Infinity;

  /**
   * A node that sent heartbeats until it was powered off looks falsely fenced (`falseFence`), which blocks starts until
   * it has missed a few heartbeats. This reevaluates the services after that time.
   */
  function evaluateAfterMissedHeartbeats(): Cancel {
    return clock.after(MISSED_KEEPALIVES * config().heartbeat.keepalive + 1, () => services.evaluate());
  }

  function decisionsBlocked(): string | undefined {
    const { quorate, reason } = verdict();
    return quorate ? deps.falseFence() : `no quorum: ${reason}`;
  }

  function startsBlocked(inPlace = false): string | undefined {
    if (shutdown.current() !== undefined) return SHUTTING_DOWN;
    const doubt = decisionsBlocked();
    if (doubt !== undefined) return doubt;
    // A service that was stopped and is restarting on the same node cannot be running on an absent node.
    const absent = inPlace ? undefined : absentNodes();
    return absent ?? directives.startsBlocked(inPlace) ?? deps.configuration.startsBlocked();
  }

  function absentNodes(): string | undefined {
    const held = deps.held();
    if (held.length > 0) return heldReason(held, ledger, nodeName);
    const lost = fences.lost();
    if (lost.length === 0) return undefined;
    return `${lost.map(nodeName).join(', ')} ${lost.length === 1 ? 'is' : 'are'} lost and not fenced yet`;
  }

  /**
   * Why moves are blocked: a member may already be dead, so a service that is stopped now may have nowhere to start.
   */
  function missed(): string | undefined {
    const longest = MISSED_KEEPALIVES * config().heartbeat.keepalive;
    const silent = [...members].find((id) => id !== self && silentFor(id) > longest);
    return silent === undefined ? undefined : `${nodeName(silent)} has missed heartbeats`;
  }

  const race = raceOfTwo();
  const fences = createFenceController({
    self,
    config,
    epoch: view.epoch,
    ledger,
    forbidden: verdict().quorate ? undefined : verdict().reason,
    submit: deps.submit,
    startFence: deps.startFence,
    powerOn: deps.powerOn,
    agentsGone: deps.agentsGone,
    evidence: (node) => deps.evidence?.(node),
    ready: async () => race?.recheck(),
    delay: (node) => race?.delay() ?? grace(node),
    permit: (node) => deps.quorum.afterGrace(node, race?.permit ?? deps.quorum.permit(node)),
    ...(race && { turns: race }),
    helpers: [...members].filter((id) => id !== self),
    askToFence: (member, order, timeout) => deps.rpc.fence(view, member, order, timeout),
    returned: (node) => deps.membership.couldJoin(node) && !mustBeFenced(node),
    asked: deps.fenceAsked,
    silentFor,
    answersPing: deps.answersPing,
    ...(deps.isHostSilent && { isHostSilent: deps.isHostSilent }),
    clock,
    emit: deps.emit,
    fenced: (node, why) => {
      // The power-on is scheduled only after this callback has returned.
      void Promise.resolve().then(shutdown.leaveFencedOff);
      services.ownerGone(node, why);
      services.evaluate();
      again();
      again = evaluateAfterMissedHeartbeats();
    },
    powerOnAfter: () => headStartOf(config().services.map(({ id }) => services.entry(id))),
    changed: deps.changed,
  });

  const directives = createDirectives({ ledger, submit: deps.submit, changed: () => restricted() });

  const health = createClusterHealth({
    view,
    ledger,
    submit: deps.submit,
    config,
    clock,
    changed: () => services.evaluate(),
  });

  const prerequisites = createClusterPrerequisites({
    view,
    ledger,
    agents: deps.agents,
    submit: deps.submit,
    clock,
    changed: () => services.evaluate(),
  });

  const memory = createClusterMemory({
    view,
    ledger,
    submit: deps.submit,
    clock,
    changed: () => services.evaluate(),
  });

  const shutdown: ShutdownCoordinator = createShutdownCoordinator({
    ...deps,
    services: () => services,
    directives,
    fences,
    deadline: deps.shutdownDeadline,
    quorate: () => verdict().quorate,
  });

  const services = createServiceController({
    shutdown,
    memory: memory.of,
    awaitsMemory: (service) => canMoveExternally(service, deps.agents) && memory.isAwaited(service.id),
    unhealthy: health.finding,
    healthySince: health.since,
    networks: health.networks,
    evacuationReason: (service, from, to) => networkLoss(service, from, to) ?? diskLoss(service, from),
    config,
    ledger,
    submit: deps.submit,
    perform: deps.perform,
    migratable: (service) => migratable(service, deps.agents),
    canMoveExternally: (service) => canMoveExternally(service, deps.agents),
    mustLend: (service) => mustLend(service, deps.agents),
    reportMigrationProgress: deps.reportMigrationProgress,
    startsBlocked,
    missed,
    doubts: deps.doubts,
    nodes: () => config().nodes,
    members,
    memberSince: new Map([...members].map((id) => [id, nodeRecord(ledger, id).since])),
    leaving: () => new Set([...deps.leaving(), ...gone]),
    toLeave: deps.toLeave,
    standby: directives.standbyText,
    hasLeft: (node) => nodeRecord(ledger, node).standing === 'left',
    // For an absent node, the absence is the only relevant reason.
    behind: (node) =>
      (members.has(node) ? deps.configuration.notReady(node) : undefined) ?? health.unfencing(node),
    almostReady: (node) => health.unfencesNow(node) || prerequisites.isAwaited(node) || shutdown.isResuming(),
    unready: prerequisites.unready,
    needsPrerequisites: prerequisites.isNeeded,
    heldBack: deps.configuration.heldBack,
    isChanging: deps.configuration.isChanging,
    maintenance: () => directives.maintenance() !== undefined,
    clock,
    log: deps.log,
    changed,
  });

  const movesBlocked = (): string | undefined => startsBlocked() ?? missed();
  const returns = createReturns({ services, directives, config, members, clock, nodeName, movesBlocked });
  const drain = createDrain({
    returns,
    services,
    directives,
    config,
    members,
    clock,
    startsBlocked: movesBlocked,
    perform: deps.perform,
    changed,
  });
  const { leaving } = deps;
  /** Whether the witness is reachable and would vote for the remaining nodes when others leave. */
  const witnessed = (): boolean => deps.quorum.witness()?.reachable === true;
  const rebooting = createRebootCoordinator({
    view,
    config,
    quorum: verdict,
    witnessed,
    isShuttingDown: () => shutdown.current() !== undefined,
    services,
    unready: prerequisites.unready,
    movesBlocked,
    refresh: (): void => stopFailures.check(),
    directives,
    drain,
    leaving,
    nodeName,
    clock,
  });
  const stopFailures = createStopFailures({
    ...deps,
    services,
    directives,
    prerequisites,
    rebooting,
    startsBlocked,
    recheck: rebooting.check,
  });

  function networkLoss(service: ServiceConfig, from: NodeId, to: NodeId): string | undefined {
    if (config().onNetworkLoss !== 'migrate') return undefined;
    const lost = regainedByMove(health.networks(from, service), health.networks(to, service));
    return lost && faultText(lost);
  }

  /**
   * A diskless Primary works through its peer, so its guest depends on both hosts and the replication link. Placement
   * accepts only a node with a connected, current copy, which also keeps the guest from returning before the resync.
   */
  function diskLoss(service: ServiceConfig, from: NodeId): string | undefined {
    const { copy } = prerequisites.unready(from, service);
    return copy?.fault === 'diskless' ? `DRBD ${copy.resource} has no local disk` : undefined;
  }

  function changed(): void {
    deps.changed();
    // Reboots are checked first, because a node that cannot be rebooted does not need to be drained.
    rebooting.check();
    drain.check();
    returns.check();
  }

  function restricted(): void {
    doOverdue();
    services.evaluate();
    changed();
  }

  /** Thaws services whose events were deferred by maintenance. */
  function doOverdue(): void {
    if (directives.maintenance() !== undefined) return;
    for (const { id } of config().services) {
      const entry = services.entry(id);
      if (entry !== undefined && isOverdue(entry)) services.apply(id, { type: 'thaw' });
    }
  }

  function mustBeFenced(id: NodeId): boolean {
    const incarnation = deps.membership.peer(id)?.incarnation;
    return incarnation !== undefined && isFencedAgain(ledger, { id, incarnation });
  }

  function grace(node: NodeId): { readonly delay: Millis; readonly why: string } {
    const { postFailDelay, postJoinDelay = 0 } = config().fencing;
    const neverCame = currentFence(ledger, node)?.lookFirst === true;
    return neverCame && postJoinDelay > postFailDelay
      ? { delay: postJoinDelay, why: 'post_join_delay' }
      : { delay: postFailDelay, why: 'post_fail_delay' };
  }

  /** A fence race applies only to a two-node cluster without a third vote. */
  function raceOfTwo(): RaceController | undefined {
    const peer = config().nodes.find(({ id }) => id !== self)?.id;
    if (!votesOf(config()).twoNode || config().nodes.length !== 2 || peer === undefined) return undefined;
    return createRaceController({
      self,
      peer,
      config,
      clock,
      mayBeOutdated: deps.membership.peer(peer)?.unheardFor === undefined || !deps.knowsPast(),
      // The ledger without reports is used so that both sides compute the same fencing priorities.
      ledger: deps.ledgerBeforeReports,
      ledgerBeforeDoubt: deps.ledgerBeforeDoubt,
      times() {
        // This node's previous daemon may have received heartbeats from the peer until it exited.
        const silent = Math.min(silentFor(peer), deps.resumedSince() ?? Infinity);
        if (silent === Infinity) return undefined;
        const knownFor = clock.now() - wantedSince;
        const { unheardFor, restarted = false } = deps.membership.peer(peer) ?? {};
        return { knownFor, silentFor: silent, unheardFor, restarted };
      },
      isRefuted: currentFence(ledger, peer)?.refuted === true,
      lastHeard: () => deps.membership.peer(peer)?.heartbeat,
      evidence: () => deps.evidence?.(peer),
      async readPeerTimer(cancel) {
        const node = config().nodes.find(({ id }) => id === peer);
        return node === undefined ? 'cluster.xml has no such node' : deps.readBmcTimer(node, cancel);
      },
      delayKept(why) {
        if (!stopped) deps.emit(delayKeptEvent(nodeName(peer), fenceId(view.epoch.number, peer), why));
      },
      feedBeforeFence: async () => deps.quorum.watchdog?.feedBeforeFence(),
      stalledUntil: () => deps.quorum.watchdog?.stalledUntil() ?? -Infinity,
      grace: () => grace(peer).delay,
      cutOff: deps.quorum.cutOff,
      permit: deps.quorum.permit(peer),
    });
  }

  const selfFences = createSelfFenceTimeouts({
    self,
    view,
    config,
    ledger,
    fences,
    nodeName,
    clock,
    echoAge: (member, node) => deps.rpc.echoAge(view, member, node),
  });

  fences.begin();
  if (verdict().quorate) selfFences.begin();
  services.begin();
  doOverdue();
  if (verdict().quorate) {
    const nodes = config().nodes.map(({ id }) => id);
    for (const [key, directive] of settleReboots(ledger, nodes, view.members, clock.wall()))
      directives.update(key, directive);
  }
  rebooting.check();
  drain.check();
  returns.check();

  return {
    view,
    fences,
    services,
    perform: deps.perform,
    facts: {
      health: health.onReport,
      prerequisites: prerequisites.onReport,
      memory: memory.onReport,
      store: (key, fact) => void deps.submit(new Map([[key, fact]])),
    },
    directives,
    drain,
    returns,
    rebooting,
    shutdown,
    letIn: (node, directive) => deps.submit(new Map([[letInKey(node), directive]])),
    annotate: (result) =>
      partitionWarning(result, { config: config(), view, quorum: verdict(), lost: fences.lost() }),
    quorum: verdict,
    decisionsBlocked,
    startsBlocked,
    recordLeft(node) {
      if (stopped) return Promise.resolve(false);
      gone.add(node);
      const { incarnation, predecessors } = nodeRecord(ledger, node);
      const record: NodeRecord = {
        standing: 'left',
        incarnation,
        ...(predecessors && { predecessors }),
        since: clock.wall(),
        why: 'left the cluster cleanly',
      };
      return deps.submit(new Map([[nodeKey(node), record]]));
    },
    stop() {
      stopped = true;
      again();
      services.stop();
      health.stop();
      prerequisites.stop();
      memory.stop();
      drain.stop();
      returns.stop();
      rebooting.stop();
      shutdown.stop();
      stopFailures.stop();
      selfFences.stop();
      return fences.stop();
    },
  };
}
