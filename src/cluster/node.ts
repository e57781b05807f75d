/**
 * The node: joins membership, fencing and services. As a member it carries out orders, as coordinator it gives them,
 * and operators reach all of it through ClusterControl.
 */

import type { ClusterControl } from '#src/api/types/commands.ts';
import type { StatusDocument, Warning } from '#src/api/types/status.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { createDirectiveCommands, type DirectiveCommands } from '#src/cluster/commands/directive-commands.ts';
import type { CommandDispatcher } from '#src/cluster/commands/dispatcher.ts';
import { createForwardedCommands, type ForwardedCommands } from '#src/cluster/commands/forwarded.ts';
import { createNodeCommands, type NodeCommands } from '#src/cluster/commands/node-commands.ts';
import { type ConfigManager, createConfigManager } from '#src/cluster/config/manager.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';
import { guardDrbd } from '#src/cluster/drbd/start-guard.ts';
import { createEventDiff, type EventDiff } from '#src/cluster/events/ledger-events.ts';
import { localEvent } from '#src/cluster/events/local-events.ts';
import { viewEvent } from '#src/cluster/events/peer-events.ts';
import { type FenceAgentRuns, fenceAgentRunsOf } from '#src/cluster/fencing/agent-runs.ts';
import { createFenceTimes, type FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import { isEchoWithheld } from '#src/cluster/fencing/withheld-echoes.ts';
import { guardGuests } from '#src/cluster/guests/guarded-agents.ts';
import { createGuestManager, type GuestManager } from '#src/cluster/guests/manager.ts';
import {
  createQuorumController,
  type QuorumController,
  quorumDelegate,
} from '#src/cluster/quorum/controller.ts';
import { createReportDesk, type ReportDesk } from '#src/cluster/report/desk.ts';
import { createOrderExecutor, type OrderExecutor } from '#src/cluster/services/order-executor.ts';
import {
  createRunningMigrations,
  migrationTarget,
  type RunningMigrations,
} from '#src/cluster/services/running-migrations.ts';
import { explainService } from '#src/cluster/status/explain.ts';
import { answerWhy } from '#src/cluster/status/why.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { MergeInput } from '#src/membership/agreement.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import { ledgerInForce } from '#src/membership/ledger.ts';
import { Membership } from '#src/membership/membership.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import type { LocalEvent, LocalServices } from '#src/resources/node/local-types.ts';
import { whyBarred } from './admission-checks.ts';
import { type Changes, createChanges } from './changes.ts';
import { createClusterRpc } from './cluster-rpc.ts';
import { createDeparture, type Departure } from './departure.ts';
import { runForwarded } from './forwarded.ts';
import { lookAtAll } from './initial-probes.ts';
import { answerMember } from './member-answers.ts';
import { membershipConfig } from './membership-config.ts';
import { type Merged, mergeReports } from './merge-reports.ts';
import { createWatches, type Watches } from './monitors.ts';
import { createNodeDoctor, type NodeDoctor } from './node-doctor.ts';
import { createNodeDrbd } from './node-drbd.ts';
import { createNodeLockspaces, type NodeLockspaces } from './node-lockspaces.ts';
import { createNodeServices } from './node-services.ts';
import { nodeStatus } from './node-status.ts';
import { createNodeStrays } from './node-strays.ts';
import { createMaintenance, type Maintenance } from './reload.ts';
import { coordinate } from './start-coordinator.ts';
import { plain } from './status/warnings.ts';

export class Node implements ClusterControl {
  readonly #deps: NodeDeps;
  readonly #self: Member;
  readonly #local: LocalServices;
  readonly #membership: Membership;
  readonly #orderExecutor: OrderExecutor;
  readonly #rpc: ClusterRpc;
  readonly #operators: NodeCommands;
  readonly #departure: Departure;
  readonly #restrict: DirectiveCommands;
  readonly #forwarded: ForwardedCommands;
  readonly #watches: Watches;
  readonly #quorum: QuorumController;
  readonly #maintenance: Maintenance;
  readonly #changes: Changes;
  readonly #eventDiff: EventDiff;
  readonly #migrations: RunningMigrations;
  readonly #fenceTimes: FenceTimes;
  readonly #configManager: ConfigManager;
  readonly #lockspaces: NodeLockspaces;
  readonly drbd: DrbdController;
  readonly guests: GuestManager;
  readonly doctor: NodeDoctor;
  readonly report: ReportDesk;
  readonly #fences: FenceAgentRuns;
  #coordinator: Coordinator | undefined;
  #serviceCommands: CommandDispatcher | undefined;
  #ledgerBeforeDoubt: Ledger | undefined;
  /** Merged reports of the view being formed. */
  #merged: Merged = { ledger: new Map(), doubts: [], before: new Map() };
  readonly #warnings = new Map<string, Warning>();
  #startedAt: Millis = 0;
  #viewEndedAt: Millis | undefined;

  constructor(deps: NodeDeps) {
    const { self, incarnation, config, ports, log } = deps;
    const { clock } = ports;
    this.#deps = deps;
    this.#self = { id: self.id, incarnation };
    this.#changes = createChanges(clock);
    this.#configManager = createConfigManager({
      node: deps,
      membership: () => this.#membership,
      rpc: () => this.#rpc,
      use: (...next) => this.#use(...next),
      nextChange: () => this.#changes.next(this.#config.heartbeat.keepalive),
    });
    this.#eventDiff = createEventDiff((id) => this.#nodeName(id), deps.events);
    const guests = guardGuests(deps, () => this.guests.care);
    this.#local = createNodeServices(
      { ...deps, agents: guardDrbd(guests, () => this.drbd) },
      this.#configManager,
      () => this.#config.services,
      (event) => this.#localEvent(event),
      {
        mayMend: (service) => this.#orderExecutor.mayMend(service),
        membership: () => this.#membership,
        forbidsGroundwork: () => this.#quorum.forbidsGroundwork(),
        groundworkChanged: () => this.#watches.readinessChanged(),
        needsReset: (why) => this.#restrict.reboots.needsReset(why),
      },
    );
    this.#membership = new Membership({
      self: this.#self,
      config: membershipConfig(config, self.id),
      keys: deps.keys,
      ...(deps.makeSealer && { makeSealer: deps.makeSealer }),
      ...(deps.readHeartbeat && { readHeartbeat: deps.readHeartbeat }),
      store: deps.store,
      initial: deps.initial,
      ports,
      log,
      delegate: {
        report: () => this.#fences.afterAgents(() => this.#orderExecutor.report()),
        ...quorumDelegate(() => this.#quorum),
        resumes: () => this.#watches.lifeSign.since() !== undefined,
        merge: (input) => this.#merge(input),
        viewActive: (view) => this.#viewActive(view),
        viewEnded: () => this.#viewEnded(),
        ledgerStored: () => this.#ledgerChanged(),
        handle: (from, request) => this.#rpc.handle(from, request),
        peerChanged: (change) => this.#peerChanged(change),
        peerSaysAgain: () => this.#leaversChanged(),
        toLeave: () => this.#departure.postponed,
        doubting: () => this.#local.dropQueued(),
        unanswered: (peer) => this.#isEchoWithheld(peer),
        barred: (peer, as) =>
          whyBarred(peer, this.#operators, this.#coordinator, this.#membership, this.#watches.loops, as) ??
          (this.#isEchoWithheld(peer) ? 'its watchdog is to reset it' : undefined),
      },
    });
    const parts = {
      config: () => this.#config,
      membership: () => this.#membership,
      coordinator: () => this.#coordinator,
      nextChange: () => this.#changes.next(this.#config.heartbeat.keepalive),
      nodeName: (id: NodeId) => this.#nodeName(id),
      leaving: () => this.#departure.leaving,
      lockspaces: () => this.#lockspaces,
      clock,
      log,
      operators: () => this.#operators,
      hosts: () => this.#watches.hosts,
    };
    this.#rpc = createClusterRpc({
      ...parts,
      self: this.#self,
      orderExecutor: () => this.#orderExecutor,
      answer: (...asked) => answerMember(this, this.#lockspaces, ...asked),
      command: (name, argument) => runForwarded(this, this.#restrict, name, argument),
      configure: (from, request) => this.#configManager.answer(from, request),
      fence: (from, order) => this.#fences.answer(from, order),
      progressed: (key, text) => this.#migrations.told(key, text),
      guestTold: (key, text) => this.guests.told(key, text),
      lockspacesTold: () => this.#lockspaces.told(),
      deadtime: () => this.#config.heartbeat.deadtime,
    });
    this.#migrations = createRunningMigrations({ spread: (report) => this.#rpc.spread(report), clock });
    this.#fenceTimes = createFenceTimes(
      () => this.#config.nodes,
      () => ledgerInForce(this.#membership.agreement),
      () => this.#membership.agreement,
      clock,
    );
    this.#fences = fenceAgentRunsOf({ ...parts, node: deps, liveness: (id) => this.#watches.liveness(id) });
    this.#orderExecutor = createOrderExecutor({
      self: self.id,
      boot: incarnation.boot,
      local: this.#local,
      clock,
      log,
      agreement: () => this.#membership.agreement,
      services: () => this.#config.services.map((service) => service.id),
      target: (id) => migrationTarget(this.#config, id),
      tell: (report) => this.#rpc.tell(report),
      confirmed: () => this.#membership.stallCheck.confirmed(),
      restarting: () => this.#membership.state === 'restarting',
      forbidsStart: () =>
        this.#quorum.forbidsStart() ??
        this.#configManager.localConfig.behind() ??
        this.#watches.unfence.forbidsStart(),
      heldBack: (service) => this.#configManager.heldBack(service),
    });
    this.#quorum = createQuorumController({
      ...parts,
      self: this.#self,
      keys: deps.keys,
      local: this.#local,
      ports,
      runFolder: deps.runFolder,
      tell: (report) => this.#rpc.tell(report),
      emit: (event) => deps.events.emit(event),
    });
    this.#maintenance = createMaintenance({
      ...parts,
      node: deps,
      configManager: this.#configManager,
      use: (keys) => {
        this.#membership.useKeys(keys);
        this.#quorum.useKeys(keys);
      },
    });
    const { forward } = this.#rpc;
    this.#operators = createNodeCommands({ ...parts, self: self.id, forward, ports: { ...ports, log } });
    this.#restrict = createDirectiveCommands({
      ...parts,
      self: this.#self,
      forward,
      reboot: deps.reboot,
      loops: () => this.#watches.loops,
    });
    this.drbd = createNodeDrbd({
      groundwork: this.#local.groundwork,
      rpc: () => this.#rpc,
      ...parts,
      node: deps,
      forward,
      quorum: () => this.#quorum,
      watches: () => this.#watches,
      changeWithin: this.#changes.next,
      fenceTimes: this.#fenceTimes,
    });
    this.#lockspaces = createNodeLockspaces({
      ...parts,
      node: deps,
      rpc: () => this.#rpc,
      changed: this.#changes.wake,
      recordLeavers: () => this.#departure.recordLeavers(),
    });
    this.guests = createGuestManager({
      ...parts,
      node: deps,
      rpc: () => this.#rpc,
      orderExecutor: () => this.#orderExecutor,
      configManager: () => this.#configManager,
      tests: () => this.#watches.tests,
      warn: (about, warning) => this.warn(about, warning),
    });
    const strays = createNodeStrays(deps, this.#local, this.#configManager, this.#membership, this.#rpc);
    this.doctor = createNodeDoctor({
      ...parts,
      node: deps,
      rpc: () => this.#rpc,
      status: () => this.status(),
      configManager: this.#configManager,
      findStrays: (limit) => strays.scan(limit),
    });
    this.report = createReportDesk({ ...parts, node: deps, rpc: () => this.#rpc });
    this.#forwarded = createForwardedCommands(clock);
    const recalled = (): string | undefined => this.#restrict.reboots.recalled();
    const leaver = { self: self.id, local: this.#local, quorum: this.#quorum, recalled };
    this.#departure = createDeparture({ ...parts, ...leaver });
    const { catalog, dmiFolder, runFolder, events } = deps;
    this.#watches = createWatches({
      ...parts,
      self: self.id,
      boot: incarnation.boot,
      rpc: () => this.#rpc,
      copies: this.drbd.copies,
      catalog,
      dmiFolder,
      runFolder,
      events,
      strays,
      ports: { ...ports, log },
      redact: this.#configManager.redact,
      ownWarnings: () => [...this.#warnings.values(), ...this.#configManager.warnings()],
      quorate: () => this.#quorum.now().quorate,
    });
  }

  /** Takes over what runs here, then joins. Rejects with HostError when an address can't be bound. */
  async start(): Promise<void> {
    this.#startedAt = this.#deps.ports.clock.now();
    await this.#configManager.begin();
    this.#lockspaces.follow();
    await this.guests.begin();
    await this.#watches.unfence.begin();
    await this.#membership.start();
    await this.#quorum.start();
    await this.#local.recover();
    for (const service of await this.#configManager.removed()) this.#local.remember(service);
    await lookAtAll(this.#local, this.#config, this.#deps.ports.clock);
    this.#membership.ready();
    this.#watches.start();
    await this.drbd.start();
  }

  /** Moves the services away and has it recorded that this node left; the reason when it may not. See departure.ts. */
  readonly leave: Departure['leave'] = () => this.#departure.leave();
  readonly leaveAtLast: Departure['leaveAtLast'] = (stays) => this.#departure.leaveAtLast(stays);

  /**
   * `systemctl restart picket`: tells the peers, who then wait for this node instead of fencing it. Resolves when the
   * daemon may end, with `stop`; from now on it begins nothing.
   */
  readonly restarting = (): Promise<void> => this.#membership.restarting();

  /** Ends at once: no service is touched, nobody is told. */
  async stop(): Promise<void> {
    this.drbd.stop();
    this.#lockspaces.stop();
    this.guests.stop();
    this.#watches.stop();
    this.#configManager.stop();
    this.#quorum.stop();
    this.#membership.stop();
    this.#serviceCommands?.stop();
    await this.#coordinator?.stop();
    await this.#local.close();
  }

  /** The view in which this node may obey and, as its proposer, order; undefined while there is none. */
  get activeView(): View | undefined {
    return this.#membership.agreement.activeView;
  }

  /** A standing warning for status; undefined ends it. */
  warn(about: string, warning: string | Warning | undefined): void {
    if (warning === undefined) this.#warnings.delete(about);
    else this.#warnings.set(about, typeof warning === 'string' ? plain(warning) : warning);
  }

  status(): StatusDocument {
    return nodeStatus({
      version: this.#deps.version,
      self: this.#self,
      config: this.#config,
      agents: this.#deps.agents,
      events: this.#deps.events,
      membership: this.#membership,
      coordinator: this.#coordinator,
      quorum: this.#quorum,
      commands: [this.#serviceCommands, this.#forwarded, this.guests].flatMap((one) => one?.waits() ?? []),
      startedAt: this.#startedAt,
      clock: this.#deps.ports.clock,
      departure: this.#departure,
      configManager: this.#configManager,
      drbd: this.drbd,
      lockspaces: this.#lockspaces,
      watches: this.#watches,
      migrations: this.#migrations,
      fenceTimes: this.#fenceTimes,
      warnings: [...this.#warnings.values(), ...this.#local.warnings().map(plain)],
      degraded: this.#local.degraded(),
      viewEndedAt: this.#viewEndedAt,
    });
  }

  readonly events: ClusterControl['events'] = (after) => this.#deps.events.recalled(after);
  readonly onEvent: ClusterControl['onEvent'] = (listener) => this.#deps.events.onEvent(listener);
  readonly service: ClusterControl['service'] = async (command) =>
    this.#serviceCommands?.run(command) ??
    this.#forwarded.track(command, this.#rpc.forward('service', command));
  readonly explain: ClusterControl['explain'] = async (service) => {
    const { services } = this.#coordinator ?? {};
    if (services !== undefined) return explainService({ ...this.#config, services }, service);
    return { explanations: [], ...(await this.#rpc.forward('explain', { service })) };
  };

  readonly why: ClusterControl['why'] = (name) =>
    answerWhy(this, this.#deps, this.#configManager, this.#membership, this.#watches, name);
  readonly restrict: ClusterControl['restrict'] = (command) => this.#restrict.say(command);
  /** Records that the reboot that was asked for can't be, as this node could not leave. */
  readonly notRebooted = (why: string): Promise<void> => this.#restrict.reboots.stays(why);
  readonly fence: ClusterControl['fence'] = (command) => this.#operators.fence(command);
  readonly fenceTest: ClusterControl['fenceTest'] = (command) => this.#watches.tests.run(command);
  readonly confirmDown: ClusterControl['confirmDown'] = (command) => this.#operators.confirmDown(command);
  readonly reload: ClusterControl['reload'] = (wait) => this.#maintenance.reload(wait);
  readonly restart: ClusterControl['restart'] = async () => this.#maintenance.restart();
  readonly configPush: ClusterControl['configPush'] = (command) => this.#configManager.pushAndLook(command);
  readonly configRestore: ClusterControl['configRestore'] = (command) => this.#configManager.restore(command);
  readonly configDiff: ClusterControl['configDiff'] = (text, name) => this.#configManager.diff(text, name);
  readonly configCheck: ClusterControl['configCheck'] = (text, name) => this.#configManager.check(text, name);
  readonly config: ClusterControl['config'] = (version) => this.#configManager.show(version);
  readonly configHistory: ClusterControl['configHistory'] = () => this.#configManager.history();

  get #config(): ClusterConfig {
    return this.#configManager.managed;
  }

  #use(config: ClusterConfig, digest: string, added: readonly string[]): void {
    this.#membership.useVersion(config.version);
    this.#local.reconfigure(config.services, digest);
    for (const service of added) void this.#local.probe(service);
    this.#coordinator?.fences.reloaded();
    this.#coordinator?.services.evaluate();
    this.#watches.reloaded();
    this.guests.follow();
  }

  #nodeName(id: NodeId): string {
    return this.#config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
  }

  #isEchoWithheld(peer: Member): boolean {
    return this.#quorum.now().quorate && isEchoWithheld(this.#membership.agreement.ledger, peer);
  }

  #merge(input: MergeInput): Ledger {
    this.#merged = mergeReports(input, {
      self: this.#self.id,
      config: this.#config,
      membership: this.#membership,
      quorum: this.#quorum,
      operators: this.#operators,
      clock: this.#deps.ports.clock,
      nodeName: (id) => this.#nodeName(id),
    });
    return this.#merged.ledger;
  }

  #viewActive(view: View): void {
    this.#deps.events.emit(viewEvent(view, (id) => this.#nodeName(id)));
    this.#operators.viewFormed();
    this.#ledgerChanged();
    if (this.#membership.agreement.isCoordinator) this.#coordinate(view);
    else this.#ledgerBeforeDoubt = undefined;
    this.#quorum.viewChanged();
  }

  #coordinate(view: View): void {
    const { coordinator, serviceCommands } = coordinate(view, {
      node: this.#deps,
      self: this.#self.id,
      config: () => this.#config,
      rpc: this.#rpc,
      configManager: this.#configManager,
      membership: this.#membership,
      quorum: this.#quorum,
      operators: this.#operators,
      departure: this.#departure,
      watches: this.#watches,
      migrations: this.#migrations,
      merged: this.#merged,
      ledgerBeforeDoubt: this.#ledgerBeforeDoubt,
      agentsGone: this.#fences.agentsGone,
      fenceTimes: this.#fenceTimes,
      lockspaces: this.#lockspaces,
      nodeName: (id) => this.#nodeName(id),
      changed: () => this.#ledgerChanged(),
    });
    this.#coordinator = coordinator;
    this.#serviceCommands = serviceCommands;
    this.#ledgerBeforeDoubt = undefined;
    this.#lockspaces.lead(coordinator);
    this.#departure.recordLeavers();
  }

  #viewEnded(): void {
    this.#viewEndedAt = this.#deps.ports.clock.now();
    this.#quorum.viewChanged();
    this.#configManager.viewEnded();
    this.#watches.unfence.viewEnded();
    this.#lockspaces.viewEnded();
    this.#ledgerBeforeDoubt = this.#membership.agreement.ledgerBeforeDoubt ?? this.#ledgerBeforeDoubt;
    const coordinator = this.#coordinator;
    this.#coordinator = undefined;
    this.#serviceCommands?.stop();
    this.#serviceCommands = undefined;
    this.#fences.viewEnded(coordinator?.stop());
  }

  /** Has all parts follow the ledger that all members have stored, when it has changed. */
  #ledgerChanged(): void {
    this.#fenceTimes.follow();
    const { agreement } = this.#membership;
    const view = agreement.activeView?.epoch;
    if (view !== undefined) this.#eventDiff.tell(ledgerInForce(agreement), view);
    this.#configManager.follow();
    this.guests.follow();
    this.#orderExecutor.follow();
    this.#fences.follow();
    this.#serviceCommands?.check();
    this.#departure.recordLeavers();
    this.#watches.follow();
    this.#lockspaces.follow();
    this.#restrict.reboots.follow();
    this.#quorum.watchdog?.follow();
    this.#changes.wake();
  }

  #peerChanged(change: PeerChange): void {
    this.#watches.peerChanged(change);
    if (change.to === 'up') this.#operators.seen(change.id, this.#membership.peer(change.id)?.incarnation);
    this.#leaversChanged();
  }

  /** A node that is leaving, or back, changes where services may run. */
  #leaversChanged(): void {
    this.#coordinator?.services.evaluate();
    this.#departure.recordLeavers();
  }

  #localEvent(event: LocalEvent): void {
    if (event.type === 'migrating') this.#migrations.progress(event.service, event);
    else this.#deps.events.emit(localEvent(event, this.#deps.self.name));
    if (event.type === 'failed') this.#orderExecutor.failed(event.service, event.resource, event.reason);
    if (event.type === 'part') this.#orderExecutor.partsChanged();
  }
}
