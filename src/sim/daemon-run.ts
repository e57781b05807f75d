/** Runs the daemon on a simulated host. This mirrors src/apps/daemon/run.ts with simulated ports. */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { checksum } from '#src/base/checksum.ts';
import type { Files, LocalBmc, Log, Millis, Watchdogs } from '#src/base/ports.ts';
import { type Drbd, HostError, type LockManager } from '#src/base/ports.ts';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { createConfigStore } from '#src/cluster/base/config-store.ts';
import type { Configuration, ConfigurationSource, ReadFile } from '#src/cluster/base/configuration.ts';
import { createEventLog } from '#src/cluster/base/event-log.ts';
import { runningConfig } from '#src/cluster/config/local-config.ts';
import { watchStateDisk } from '#src/cluster/health/state-disk.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { secretsAmong } from '#src/config/secrets/redactor.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { nextIncarnation } from '#src/membership/incarnation.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { createLedgerStore, type DurableState } from '#src/membership/ledger-store.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { VERSION } from '#src/wire/version.ts';
import type { ReadTimer } from './bmc-timer.ts';
import type { Bridges } from './bridges.ts';
import { createClock, type Timeline } from './clock.ts';
import { createDatagrams, type Wires } from './datagrams.ts';
import type { Disk } from './disk.ts';
import { createFiles } from './files.ts';
import type { Life } from './life.ts';
import type { MemoryWorld } from './memory.ts';
import { type SimulatedDeps, SimulatedNode } from './node.ts';
import { createCommands, type Follow, type Processes, type Program } from './processes.ts';
import { createDice, type Dice } from './random.ts';
import type { SharedSealers } from './sealers.ts';
import { createSessions, type SessionWorld } from './sessions.ts';
import type { SimWitness } from './witness.ts';

/** How the tests change one run of a daemon. */
export interface DaemonHooks {
  readonly keys?: ClusterKeys;
  readonly drbd?: Partial<Drbd> | undefined;
  /** Called with each version of cluster.xml that the daemon reads. */
  configured?(config: ClusterConfig): void;
  /** Returns the configuration with which the daemon starts. */
  firstConfig?(config: ClusterConfig): ClusterConfig;
  createNode?(deps: SimulatedDeps): SimulatedNode;
}

/** The parts of the simulated world that a host passes on to its daemon. */
export interface WorldParts {
  readonly self: NodeConfig;
  readonly config: ClusterConfig;
  readonly keys: ClusterKeys;
  readonly sealers: SharedSealers;
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly wires: Wires;
  readonly sessions: SessionWorld;
  readonly witness: SimWitness;
  readonly programs: ReadonlyMap<string, Program>;
  readonly follow: Follow;
  readonly readTimer: ReadTimer;
  readonly memory: MemoryWorld;
  readonly bridges: Pick<Bridges, 'taps' | 'modelsOf'>;
  /** See DrbdWorld.kernelFiles. */
  readonly blockFiles: () => ReadonlyMap<string, string>;
  /** Creates the resource agents of one daemon. */
  readonly agents: () => AgentRegistry;
  readonly onEvent: (event: ClusterEvent, scope: EventScope) => void;
}

export interface DaemonParts extends WorldParts {
  readonly hooks: DaemonHooks;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly bootId: string;
  readonly wallAtStart: () => Millis;
  readonly log: Log;
  readonly watchdogs: Watchdogs;
  readonly localBmc: LocalBmc;
  readonly restart: () => void;
  readonly reboot: (byWatchdog: boolean) => void;
  readonly exit: (poweroff: boolean) => void;
}

const STATE = '/var/lib/picket';
const RUN = '/run/picket';
export const LEDGER = `${STATE}/ledger`;
export const WATCHDOG_TEST = `${STATE}/watchdog-test`;

const PATH = '/etc/picket/cluster.xml';

const unsupported = (): Promise<never> =>
  Promise.reject(new HostError('ENOSYS', 'a simulated host has no lock manager'));

/** The agents of `picket simulate` use no lockspaces. */
const NO_LOCK_MANAGER: LockManager = {
  isDlmControldInUse: async () => false,
  lockspaces: async () => new Map(),
  peers: async () => [],
  replaysOnLeave: async () => false,
  begin: unsupported,
  follow: unsupported,
  addPeer: unsupported,
  removePeer: unsupported,
  stop: unsupported,
  start: unsupported,
  settle: unsupported,
};

/** Calls `made` with the node before starting it. Rejects with HostError if the node cannot start. */
export async function runDaemon(
  parts: DaemonParts,
  life: Life,
  made: (node: SimulatedNode) => void,
): Promise<void> {
  const { self, timeline, dice, disk, processes, log, hooks } = parts;
  const clock = createClock(timeline, parts.wallAtStart, life);
  const files = createFiles({ disk, timeline, dice, life, processes, blockFiles: parts.blockFiles });
  const { network, guests } = parts.bridges.modelsOf(self.id, life);
  const commands = createCommands(timeline, processes, life, parts.follow);
  const directory = createDurableDirectory(files, STATE);
  const store = createLedgerStore(files, directory, log);
  const { state, problem } = await store.load();
  const configuration = await openConfiguration(files, log, `${STATE}/config`, parts, state);
  const own = state.known.filter(({ id }) => id === self.id).map((member) => member.incarnation);
  // These files have their own dice, so that background writes do not affect the timing of a scenario.
  const background = () => createFiles({ disk, timeline, dice: createDice(self.id), life, processes });
  const counter = { files: background(), directory, runDirectory: RUN };
  const { incarnation, refusal } = await nextIncarnation(counter, parts.bootId, own);
  const events = createEventLog({
    clock,
    files,
    log,
    path: `${STATE}/events.jsonl`,
    start: incarnation.count,
  });
  events.onEvent(parts.onEvent);
  const deps: SimulatedDeps = {
    version: VERSION,
    self,
    incarnation,
    config: runningConfig(configuration),
    keys: hooks.keys ?? parts.keys,
    makeSealer: parts.sealers.make,
    readHeartbeat: parts.sealers.readHeartbeat,
    store,
    initial: state,
    agents: parts.agents(),
    catalog: createAgentCatalog({ commands, clock, log }),
    readBmcTimer: ({ id }, cancel) =>
      new Promise((resolve) => {
        cancel.addEventListener('abort', () => resolve('canceled'), { once: true });
        // This uses the daemon's clock, which stalls and stops with the daemon.
        parts.readTimer(id, (timer) => clock.after(0, () => resolve(timer ?? 'the BMC reports no timer')));
      }),
    guestType: 'simguest',
    guestNetworks: guests,
    networkProbes: { taps: parts.bridges.taps(self.id, life), provenPath: `${STATE}/networks` },
    measureMemory: (config) => parts.memory.measure(self.id, config),
    events,
    runDirectory: RUN,
    survivalPath: `${STATE}/survival`,
    inSyncPath: `${STATE}/drbd.json`,
    alertsPath: `${STATE}/alerts.json`,
    watchdogTestPath: WATCHDOG_TEST,
    drbd: createDrbdModel({ clock, commands, files }, { ...createDrbd(commands), ...hooks.drbd }, log),
    ports: {
      clock,
      random: dice.fork(),
      commands,
      datagrams: parts.witness.reachedBy(self.id, life, createDatagrams(parts.wires, self.id, life)),
      // Simulated fence devices are programs.
      https: { connect: async () => ({ kind: 'unreachable', reason: 'the simulator has no HTTPS servers' }) },
      sessions: createSessions(parts.sessions, self.id, life),
      files,
      network,
      watchdogs: parts.watchdogs,
      localBmc: parts.localBmc,
      lockManager: NO_LOCK_MANAGER,
    },
    log,
    restart: parts.restart,
    reboot: parts.reboot,
    exit: parts.exit,
    canPowerOff: true,
    hasHostChecks: false,
    configuration,
  };
  const node = hooks.createNode?.(deps) ?? new SimulatedNode(deps);
  if (problem !== undefined) node.warn('ledger', condition('ledger.damaged', { cause: problem }));
  if (refusal !== undefined) node.diskChecked({ ...refusal, warning: undefined });
  made(node);
  await node.start();
  watchStateDisk({
    node: self.name,
    directory,
    files: background(),
    space: async () => undefined,
    clock,
    checked: (found) => node.diskChecked(found),
  });
}

// A simulated host stores cluster.xml as JSON. The file exists on its disk only after it has been written.

/** The text that `picket config push` sends. */
export function configText(config: ClusterConfig): string {
  return JSON.stringify(config);
}

/** The world's configuration is used until the file has been written. */
async function openConfiguration(
  files: Files,
  log: Log,
  directory: string,
  { config, hooks }: DaemonParts,
  { records }: DurableState,
): Promise<ConfigurationSource> {
  const store = createConfigStore(files, directory, log);
  const given = made(config, configText(config));
  const parse = (text: string): ReadFile => {
    const read = parseText(text);
    if (read.configuration !== undefined) hooks.configured?.(read.configuration.config);
    return read;
  };
  const readFile = async (): Promise<ReadFile> => {
    const bytes = await files.read(PATH);
    return bytes === undefined
      ? { configuration: given, problems: [] }
      : parse(Buffer.from(bytes).toString());
  };
  const digest = configRecord(toLedger(records))?.digest;
  const kept = digest === undefined ? undefined : await store.get(digest);
  const file = await readFile();
  const first = (kept === undefined ? undefined : parse(kept).configuration) ?? file.configuration ?? given;
  return {
    first: { ...first, config: hooks.firstConfig?.(first.config) ?? first.config },
    file,
    store,
    path: PATH,
    parse: async (text) => parse(text),
    complete: async (text) => parse(text),
    withVersion: (text, version) => configText({ ...(JSON.parse(text) as ClusterConfig), version }),
    readFile,
    writeFile: (text) => files.writeDurably(PATH, Buffer.from(text)),
  };
}

function parseText(text: string): ReadFile {
  try {
    return { configuration: made(JSON.parse(text) as ClusterConfig, text), problems: [] };
  } catch {
    return { configuration: undefined, problems: ['cluster.xml:1:1: error: invalid configuration'] };
  }
}

function made(config: ClusterConfig, text: string): Configuration {
  const attributes = config.services.flatMap((service) => startOrder(service).map((one) => one.attributes));
  const secrets = attributes.flatMap((each) => secretsAmong(each, isSecretName));
  return { config, text, digest: checksum(text), secrets };
}
