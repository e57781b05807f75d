/** Guest management on one node: the commit of changes, the guard for libvirt's hook, and shared definitions. */
import type { HandlersOf } from '#src/api/operations.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import { CALLS, type CallHandlers } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import type { GuestNetworks, NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import type { DiskManager } from '#src/cluster/disks/manager.ts';
import {
  guestName,
  guestRecord,
  nextGuestRecord,
  obsoleteRecords,
  PARTS,
  type TextReport,
  type UsageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import { isTakingOver } from '#src/cluster/ledger/takeover.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import type { GuestActions } from '#src/cluster/reporter/contract.ts';
import type { Supervisor } from '#src/cluster/reporter/supervisor.ts';
import type { OrderExecutor } from '#src/cluster/services/order-executor.ts';
import { migrationTarget } from '#src/cluster/services/running-migrations.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { restrictMedia } from '#src/libvirt/private-media.ts';
import { readGuest } from '#src/libvirt/read-guest.ts';
import { sameMember } from '#src/membership/epoch.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, Member } from '#src/membership/types.ts';
import { definitionFile, libvirtOf, libvirtUri, runsHere } from '#src/preflight/guests/local-definition.ts';
import { sweepStandIn } from '#src/preflight/guests/stand-in-removal.ts';
import { providedFor } from '#src/preflight/provided.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import { createLinkBudget } from '../../preflight/guests/link-budget.ts';
import { acceptDevices } from './accept-devices.ts';
import { createBaselines } from './baselines.ts';
import { deletedImages } from './deleted-images.ts';
import { createDeviceCheck } from './device-check.ts';
import { commitEdit, type EditCommitDeps, type RecordOutcome } from './edit-commit.ts';
import type { GuestLifecycle } from './guarded-agents.ts';
import { createGuestNotes, type GuestNotes } from './hook-notes.ts';
import { createInstallers } from './installers.ts';
import { createGuestLifecycle, type NodeGuestLifecycle } from './lifecycle.ts';
import { createMemoryMeter } from './memory-meter.ts';
import { createMemoryWatch } from './memory-watch.ts';
import { createGuestNetworks } from './networks.ts';
import { createPeers, digestsOf } from './peers.ts';
import { isSharedDisk } from './shared-disks.ts';
import { createStandbyInputs, type StandbyInputs } from './standby-inputs.ts';
import { createStandbyResults, type StandbyResults, type StandbyResultsDeps } from './standby-results.ts';
import { mayStartHere, objectionOf, type RunningReply } from './start-guard.ts';
import { currentDefinition, storedState, synchronize } from './stored-state.ts';
import { createSynchronizer, type Synchronizer } from './synchronizer.ts';
import { createTextStore } from './text-store.ts';
import { createGuestWarnings, type GuestWarningsDeps } from './warnings.ts';

export interface GuestManagerDeps
  extends Pick<NodeContext, 'config' | 'membership' | 'nodeName' | 'rpc' | 'publisher'>,
    Pick<EditCommitDeps, 'coordinator' | 'emit'>,
    Pick<GuestWarningsDeps, 'warn'>,
    Pick<StandbyResultsDeps, 'checked'> {
  readonly node: NodeDeps;
  readonly reports: Pick<Supervisor, 'part' | 'notify'>;
  readonly configManager: () => Pick<ConfigManager, 'localConfig' | 'redact'>;
  readonly disks: Pick<DiskManager, 'refresh' | 'claimForHook' | 'identities' | 'model'>;
  readonly orderExecutor: () => Pick<OrderExecutor, 'doubts'>;
}

export interface GuestManager extends HandlersOf<'guests'> {
  readonly handlers: CallHandlers<
    'guest-replacements' | 'guest-obstacle' | 'guest-other-data' | 'guest-accept-devices'
  > &
    CallHandlers<'guests-fit-here' | 'guest-deleted-images' | 'identify-disk'> &
    CallHandlers<'guest-edit' | 'guest-runs-here' | 'guest-definition' | 'guest-store' | 'guest-sync'>;
  readonly actions: GuestActions;
  waits(): readonly Condition[];
  /** Hooks for the agents; see guarded-agents.ts. */
  readonly lifecycle: GuestLifecycle;
  readonly networks: GuestNetworks;
  readonly standbyInputs: StandbyInputs;
  readonly standbyResults: StandbyResults;
  /** The cluster's definition of the guest or, before there is one, this node's. Never rejects. */
  definitionOf(guest: ResourceConfig): Promise<string | undefined>;
  readonly storeDiskUsers: GuestNotes['diskUsers'];
  /** Call this before anything is started. Never rejects. */
  begin(): Promise<void>;
  /** On the coordinator, handles a member's report of a guest's state. */
  onReport(key: string, report: TextReport | UsageRecord): void;
  /** Call this when the ledger or the configuration has changed. */
  follow(): void;
  stop(): void;
}

/** How long Picket's own start waits for a member. After that the ledger decides, so that a hung libvirt blocks no guest. */
const START_TIMEOUT: Millis = 10_000;
/** How long a manual start waits for a member. libvirt's hook gives up after 10 s. */
const HOOK_TIMEOUT: Millis = 6_000;
const CONFIRM_TIMEOUT: Millis = 3_000;
/** The guests of one check have just been examined together. */
const RECENT: Millis = 1_000;

export function createGuestManager(deps: GuestManagerDeps): GuestManager {
  const { node } = deps;
  const { clock, files } = node.ports;
  const redacted = <T>(document: T): T => mapTexts(document, deps.configManager().redact);
  const self: Member = { id: node.self.id, incarnation: node.incarnation };
  const config = deps.config;
  const agreement = () => deps.membership().agreement;
  const ledger = (): Ledger => committedLedger(agreement());
  const epoch = (): Epoch | undefined => agreement().activeView?.epoch;
  const kept = (): ReadonlyMap<string, KeptGuest> => guestsOf(config());
  const { model } = deps.disks;
  const liveXml = (guest: string): string | undefined => model.guests().get(guest)?.live;
  const host = { ...node.ports, nodeName: node.self.name, ledger, identities: deps.disks.identities };
  const devices = createDeviceCheck({ ...host, provided: (guest) => providedFor(config(), guest) });

  /** A second round confirms a finding, because a block job may just have switched the disk and deleted its former image. */
  async function deletedNow(guest: string): Promise<readonly string[]> {
    if ((await deletedImages(host, guest, liveXml(guest))).length === 0) return [];
    const round = await waitAtMost(clock, CONFIRM_TIMEOUT, synchronizer.sync(guest, 'flush'));
    return deletedImages(
      host,
      guest,
      round === undefined || round.silent !== undefined ? liveXml(guest) : round.local?.live,
    );
  }
  const standbyResults = createStandbyResults({
    ...deps,
    clock,
    self,
    ledger,
    sweep: (mayRetry) => sweepStandIn(node.ports, mayRetry),
  });
  // Without this directory nothing is stored, and `lifecycle` is never called.
  const state = node.guestsDirectory;
  const directories = { state: state ?? '', run: `${node.runDirectory}/guests` };
  const notes = createGuestNotes(files, directories, node.log);

  const others = (): readonly Member[] =>
    (agreement().activeView?.members ?? []).filter((one) => !sameMember(one, self));
  /**
   * The records that are being replicated. A second report for the same key waits, so that it is not checked against
   * the old value.
   */
  const replicating = new Map<string, Promise<unknown>>();

  /** Asks the other members whether their libvirt runs the guest. */
  function askOthers(guest: string, timeout: Millis): Promise<readonly RunningReply[]> {
    return Promise.all(
      others().map(async (member) => {
        const answer = await deps.rpc().ask(member, 'guest-runs-here', { guest }, timeout);
        const runs = answer instanceof Error ? undefined : answer.runs === true;
        return { node: deps.nodeName(member.id), runs };
      }),
    );
  }

  const { log, ports } = node;
  const nodeName = node.self.name;
  const peers = createPeers({ nodeName, members: others, epoch, ledger, rpc: deps.rpc, clock });
  const store = createTextStore({
    directory: directories.state,
    files,
    ledger,
    guests: () => kept().keys(),
    fetch: peers.fetch,
    clock,
    log,
  });
  const storedDefinition = async (guest: string): Promise<string | undefined> => {
    const record = guestRecord(ledger(), guest);
    return record && store.obtain(record.digest);
  };
  const sizes = new Map<string, number>();
  const meter = createMemoryMeter({
    ports,
    stored: storedDefinition,
    model,
    foundSize: (guest, memoryMiB) => sizes.set(guest, memoryMiB),
  });
  const memory = createMemoryWatch({
    ...deps,
    ledger,
    epoch,
    clock,
    measure: async (active) =>
      node.measureMemory?.(active) ??
      (state === undefined || guestsOf(active).size === 0 ? { needs: {} } : measure(active)),
  });
  const linkBudget = createLinkBudget(node.ports);
  async function measure(active: ClusterConfig): Promise<NodeMemory> {
    const guests = guestsOf(active);
    const targets = active.nodes.flatMap(({ id }) =>
      id === self.id ? [] : (migrationTarget(active, id, deps.membership().peer(id)) ?? []),
    );
    const resources = [...guests.values()].map(({ resource }) => resource);
    const [figures, migrationMiBps] = await Promise.all([
      meter(guests),
      linkBudget(resources, targets, JSON.stringify(epoch())),
    ]);
    return { ...figures, ...(migrationMiBps !== undefined && { migrationMiBps }) };
  }
  const networks = createGuestNetworks({ ports, guests: kept, definitionOf });
  const warnings = createGuestWarnings(deps);
  const standbyInputs = createStandbyInputs({
    ledger,
    store,
    devices,
    deleted: (guest) => deletedImages(host, guest, liveXml(guest), RECENT),
  });
  const installers = createInstallers();
  let reported = model.guests();
  const synchronizer: Synchronizer = createSynchronizer({
    self: self.id,
    nodeName,
    ledger,
    store,
    peers,
    model,
    devices,
    isShared: (guest, source) =>
      isSharedDisk(
        { ...deps, devices, commands: ports.commands, others: others().map(({ id }) => id) },
        guest,
        source,
      ),
    baselines: createBaselines(files, directories.state),
    ports,
    isUpgraded: () =>
      nodesToUpgrade({ self: self.id, config: config(), ledger: ledger(), peers: deps.membership().peers() })
        .length === 0,
    emit: (event) => node.events.emit(event),
    guests: kept,
    isMember: () => epoch() !== undefined,
    isTakingOver: () => isTakingOver(ledger(), config(), self.id),
    hasWarning: warnings.hasWarning,
    polled(guest, round) {
      void networks.update(guest, liveXml(guest));
      warnings.polled(guest, round);
      if (installers.isDue(guest, round?.result.local)) void synchronizer.exclusive(guest, installers.retire);
      if (reported !== model.guests()) deps.reports.notify({ kind: 'follow' });
      reported = model.guests();
    },
  });
  const lifecycle: NodeGuestLifecycle = createGuestLifecycle({
    self: self.id,
    config,
    ledger,
    notes,
    devices,
    storedDefinition,
    deletedImages: deletedNow,
    memoryMiB: (guest) => sizes.get(guest),
    synchronizer,
    peers,
    runsOn: async (guest) => (await askOthers(guest, START_TIMEOUT)).find(({ runs }) => runs)?.node,
    ports,
  });

  const libvirtChecks = createTask(onGrid(clock, 1_000), model.check);
  model.listen((guest) => void (guest ?? libvirtChecks.wake()));
  let followed: ReturnType<typeof kept> | undefined;
  /** A query would activate libvirt's socket, so the model makes none without a QEMU guest. */
  async function followLibvirt(): Promise<void> {
    const guests = kept();
    if (followed === guests) return;
    followed = guests;
    const uris = await Promise.all(
      guests.values().map(({ resource }) => libvirtUri(ports, resource.attributes)),
    );
    // Another spelling of the URI, such as qemu+unix:///system, has the same files.
    const uri = uris.find((one) => one.startsWith('qemu'));
    const qemu = uri === undefined ? undefined : await libvirtOf(ports, { hypervisor_uri: uri });
    if (followed === guests)
      model.follow(
        qemu,
        uris.every((one) => one === QEMU_URI),
      );
    libvirtChecks.wake();
  }

  async function definitionOf(guest: ResourceConfig): Promise<string | undefined> {
    const record = guestRecord(agreement().ledger, guest.name);
    if (record !== undefined) return store.obtain(record.digest);
    const file = await definitionFile(ports, guest);
    if (file !== undefined) return file.xml;
    const local = await readGuest(await libvirtOf(ports, guest.attributes), guest.name);
    return local.kind === 'known' ? local.definition : undefined;
  }

  /** Removes the records of guests that are no longer managed. */
  function forget(): void {
    const guests = kept();
    const isHeld = (guest: string): boolean =>
      heldGuests(deps.configManager().localConfig.current.text).some(({ name }) => name === guest);
    const changes = obsoleteRecords(ledger(), (guest) =>
      guests.has(guest) ? 'managed' : isHeld(guest) ? 'held' : 'removed',
    );
    if (changes.size > 0) void agreement().replicate(changes);
  }

  function record(
    key: string,
    report: TextReport | UsageRecord,
    isAllowed = (): boolean => true,
  ): Promise<RecordOutcome> {
    const done = Promise.resolve(replicating.get(key)).then(async (): Promise<RecordOutcome> => {
      const next = nextGuestRecord(ledger(), key, report, clock.wall());
      const isWritten = next !== undefined && kept().has(guestName(key)) && isAllowed();
      const isCommitted = isWritten && (await agreement().replicate(new Map([[key, next]])));
      if (replicating.get(key) === done) replicating.delete(key);
      if (!isWritten) return 'refused';
      return isCommitted ? 'committed' : 'unknown';
    });
    replicating.set(key, done);
    return done;
  }

  const members = (): readonly number[] => (agreement().activeView?.members ?? []).map(({ id }) => id);
  const stored = { ...deps, ledger, store, peers, synchronizer, ports, members };
  const definition: GuestManager['definition'] = (name) => currentDefinition(stored, name);
  const commit: GuestActions['commitEdit'] = (request) => commitEdit({ ...deps, record }, request);

  const commands = deps.reports.part('guests');
  const inspections = new Set<Condition>();
  async function tracked<T>(
    work: Promise<T>,
    added?: { readonly name: string; readonly who: string },
  ): Promise<T> {
    const since = clock.wall();
    const until = since + CALLS['guests-here'].timeout + CALLS['guests-fit-here'].timeout;
    const wait = condition('guest.inspecting', { added, since, until });
    inspections.add(wait);
    return work.finally(() => inspections.delete(wait));
  }

  const inTurn = createQueue();
  const accept: GuestManager['acceptDevices'] = (request) =>
    inTurn(() =>
      acceptDevices(
        { ...deps, ledger, store: (key, value) => agreement().replicate(new Map([[key, value]])) },
        request,
      ),
    );

  return {
    definition,
    storedState: (name) => storedState(stored, name),
    async edit(command) {
      const { message, problems, ...rest } = await commands.edit(command);
      return { ...rest, ...redacted({ message, problems }) };
    },
    acceptDevices: (request) =>
      deps.coordinator() === undefined
        ? deps.rpc().forward('guest-accept-devices', request)
        : accept(request),
    actions: {
      definition,
      async storedDefinitions(guests) {
        const found = new Map<string, string>();
        for (const guest of guests) {
          const text = await storedDefinition(guest);
          if (text !== undefined) found.set(guest, text);
        }
        return found;
      },
      synchronize: (guest) => synchronize(stored, guest),
      commitEdit: (request) =>
        deps.coordinator() === undefined ? deps.rpc().forward('guest-edit', request) : commit(request),
    },
    // libvirt's messages quote the addresses of other hosts, which may contain passwords.
    async look(...args) {
      const { guests, ...rest } = await tracked(commands.look(...args));
      return { ...redacted(rest), guests: await mapInSlices(clock, guests, redacted) };
    },
    add: async (command) => redacted(await tracked(commands.add(command), command)),
    async addSeveral(command) {
      const { results, ...rest } = await tracked(commands.addSeveral(command));
      return { ...redacted(rest), results: await mapInSlices(clock, results, redacted) };
    },
    devices: async (name) => redacted(await commands.devices(name)),
    waits: () => [...inspections],
    standbyInputs,
    standbyResults,
    async mayStart(guest, coming) {
      const context = { config: config(), self: self.id, nodeName: deps.nodeName, ledger: ledger() };
      const verdict = mayStartHere(guest, { ...context, doubt: deps.orderExecutor().doubts() }, coming);
      // An incoming guest is expected to be running on another node. For any other start the members are queried,
      // because the ledger may not reflect a manual move yet.
      if (!verdict.allowed || coming || !kept().has(guest)) return verdict;
      return objectionOf(guest, await askOthers(guest, HOOK_TIMEOUT)) ?? verdict;
    },
    claimDisks: deps.disks.claimForHook,
    definitionOf,
    networks: node.guestNetworks ?? networks,
    storeDiskUsers: async (users) => (state === undefined ? undefined : notes.diskUsers(users)),
    handlers: {
      async 'guests-fit-here'(question) {
        const routes = question.guests.map((guest) => guest.peers);
        const [fits, reached] = await Promise.all([
          standbyResults.swept().then(() => deps.reports.part('trials').fits(question)),
          routes.flat().length === 0 ? [] : deps.reports.part('migrations').reach(routes),
          deps.disks.refresh(),
        ]);
        const names = question.guests.map((guest) => parseDomain(guest.definition)?.name);
        const amended = fits.guests.map((fit) => {
          const index = names.indexOf(fit.name);
          return devices.amend(
            { ...fit, peers: reached[index] ?? [] },
            question.guests[index]?.definition ?? '',
          );
        });
        return { ...fits, guests: await Promise.all(amended) };
      },
      'guest-edit': commit,
      'guest-accept-devices': accept,
      'guest-replacements': async ({ guest }) => ({
        replacements: await devices.replacements(guest, (await storedDefinition(guest)) ?? ''),
      }),
      async 'guest-obstacle'({ guest }) {
        const obstacle = await devices.obstacle(guest, (await storedDefinition(guest)) ?? '');
        return obstacle === undefined ? {} : { obstacle };
      },
      'guest-deleted-images': async ({ guest }) => ({ paths: await deletedNow(guest) }),
      async 'identify-disk'({ source }) {
        const fingerprint = await devices.identify(source);
        return fingerprint === undefined ? {} : { fingerprint };
      },
      async 'guest-other-data'({ guest }) {
        const cause = await devices.otherData(guest, (await storedDefinition(guest)) ?? '');
        return cause === undefined ? {} : { cause };
      },
      async 'guest-runs-here'({ guest }) {
        const found = kept().get(guest)?.resource;
        return { runs: found && (await runsHere(await libvirtOf(ports, found.attributes), guest)) };
      },
      'guest-definition': async ({ digest }) => ({ text: await store.read(digest) }),
      async 'guest-store'({ part, text }) {
        const known = PARTS.find((one) => one === part);
        if (state !== undefined && known !== undefined && text !== undefined)
          await store
            .put(known, text)
            .catch((error: unknown) => log.warn({ error }, 'cannot store the state of a guest'));
        return { stores: true };
      },
      async 'guest-sync'({ guest }) {
        const { unrecorded } = await synchronizer.sync(guest, 'flush');
        return { digests: digestsOf(ledger(), guest), unrecorded };
      },
    },
    lifecycle,
    async begin() {
      if (state === undefined) return;
      standbyResults.start();
      if (node.isCoreOnly === true) standbyResults.withdraw();
      void restrictMedia(ports.commands).then(
        (error) => error && log.warn({ error }, 'cannot restrict the access to the copies of CD images'),
      );
      await notes.begin();
      await notes.managed(config());
      await followLibvirt();
      libvirtChecks.start();
      synchronizer.start();
    },
    onReport: (key, report) => void record(key, report),
    follow() {
      memory.follow();
      if (state === undefined) return;
      standbyResults.follow();
      lifecycle.follow();
      void followLibvirt();
      synchronizer.follow();
      if (agreement().isCoordinator && epoch() !== undefined) forget();
    },
    stop() {
      memory.stop();
      synchronizer.stop();
      libvirtChecks.stop();
      model.stop();
      standbyResults.stop();
    },
  };
}
