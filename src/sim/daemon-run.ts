/** Runs the daemon on a simulated host. This mirrors src/apps/daemon/run.ts with simulated ports. */
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { checksum } from '#src/base/checksum.ts';
import type {
  Commands,
  Files,
  LocalBmc,
  Log,
  Millis,
  PostOutcome,
  Watchdogs,
  Webhooks,
} from '#src/base/ports.ts';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { createConfigStore } from '#src/cluster/base/config-store.ts';
import type {
  Configuration,
  ConfigurationSource,
  HostCheck,
  ReadFile,
} from '#src/cluster/base/configuration.ts';
import { createEventLog } from '#src/cluster/base/event-log.ts';
import { runningConfig } from '#src/cluster/config/local-config.ts';
import { watchStateDisk } from '#src/cluster/health/state-disk.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { secretsAmong } from '#src/config/secrets/redactor.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { nextIncarnation } from '#src/membership/incarnation.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { LedgerStore } from '#src/membership/ledger-store.ts';
import { createLedgerStore, type DurableState } from '#src/membership/ledger-store.ts';
import type { Incarnation } from '#src/membership/types.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { VERSION } from '#src/wire/version.ts';
import type { ReadTimer } from './bmc-timer.ts';
import type { Bridges } from './bridges.ts';
import { createClock, type Timeline } from './clock.ts';
import { createDatagrams, type Wires } from './datagrams.ts';
import type { Disk } from './disk.ts';
import { createFiles } from './files.ts';
import { guestAgent } from './guest-agent.ts';
import type { Life } from './life.ts';
import type { LockWorld } from './lock-manager.ts';
import { MOUNT_PROGRAM } from './lock-manager.ts';
import type { MemoryWorld } from './memory.ts';
import { type InspectedHost, SimulatedNode } from './node.ts';
import { createCommands, type Follow, type Processes, type Program } from './processes.ts';
import { createDice, type Dice } from './random.ts';
import { simulatedRequirements } from './requirements.ts';
import type { SharedSealers } from './sealers.ts';
import { change, simAgent } from './services.ts';
import { createSessions, type SessionWorld } from './sessions.ts';
import type { SimWitness } from './witness.ts';

export const HTTP_PROGRAM = 'http';

const fileSystemAgent: Agent = {
  ...simAgent,
  type: 'simfs',
  start: (operation) => change(operation, 'start', undefined, MOUNT_PROGRAM),
  stop: (operation) => change(operation, 'stop', undefined, MOUNT_PROGRAM),
  hasLockspace: () => true,
};

/** The parts of the simulated world that a host passes on to its daemon. */
export interface WorldParts {
  readonly self: NodeConfig;
  readonly config: () => ClusterConfig;
  readonly sealers: SharedSealers;
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly wires: Wires;
  readonly sessions: SessionWorld;
  readonly witness: SimWitness;
  readonly programs: ReadonlyMap<string, Program>;
  readonly follow: Follow;
  readonly readTimer: ReadTimer;
  readonly locks: LockWorld;
  readonly memory: MemoryWorld;
  readonly bridges: Pick<Bridges, 'taps' | 'modelsOf'>;
  /** See DataDisks.kernelFiles. */
  readonly blockFiles: () => ReadonlyMap<string, string>;
  /** The resource agents. Defaults to those in agents.ts. A function is called for each daemon. */
  readonly agents?: AgentRegistry | (() => AgentRegistry) | undefined;
  readonly hostCheckOf?: ((node: number) => HostCheck) | undefined;
  readonly inspectedOf?: ((node: number) => InspectedHost) | undefined;
  readonly isUnitMissing: (service: string) => boolean;
  readonly onEvent: (event: ClusterEvent, scope: EventScope) => void;
  /** Called with each version of cluster.xml that the daemon reads. */
  readonly configured?: (config: ClusterConfig) => void;
  /** Wraps the store of each daemon, to inspect what it writes. */
  readonly watchStore?: (store: LedgerStore, writer: Incarnation) => LedgerStore;
}

export interface DaemonParts extends WorldParts {
  readonly keys: ClusterKeys;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly bootId: string;
  readonly appliesFastFailover: boolean;
  readonly deadtime?: Millis | undefined;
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

/** Calls `made` with the node before starting it. Rejects with HostError if the node cannot start. */
export async function runDaemon(
  parts: DaemonParts,
  life: Life,
  made: (node: SimulatedNode) => void,
): Promise<void> {
  const { self, timeline, dice, disk, processes, log } = parts;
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
  const { agents = simulatedAgents } = parts;
  const { drbd, ...inspected } = parts.inspectedOf?.(self.id) ?? {};
  const node = new SimulatedNode({
    version: VERSION,
    self,
    incarnation,
    config: runningConfig(configuration),
    keys: parts.keys,
    makeSealer: parts.sealers.make,
    readHeartbeat: parts.sealers.readHeartbeat,
    store: parts.watchStore?.(store, incarnation) ?? store,
    initial: state,
    agents: typeof agents === 'function' ? agents() : agents,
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
    drbd: createDrbdModel({ clock, commands, files }, { ...createDrbd(commands), ...drbd }, log),
    ports: {
      clock,
      random: dice.fork(),
      commands,
      datagrams: parts.witness.reachedBy(self.id, life, createDatagrams(parts.wires, self.id, life)),
      // Simulated fence devices are programs.
      https: { connect: async () => ({ kind: 'unreachable', reason: 'the simulator has no HTTPS servers' }) },
      sessions: createSessions(parts.sessions, self.id, life),
      files,
      ...(parts.programs.has(HTTP_PROGRAM) && { webhooks: createWebhooks(commands) }),
      network,
      watchdogs: parts.watchdogs,
      localBmc: parts.localBmc,
      lockManager: parts.locks.port(self.id, life),
    },
    log,
    restart: parts.restart,
    reboot: parts.reboot,
    exit: parts.exit,
    canPowerOff: true,
    hasHostChecks: parts.hostCheckOf !== undefined,
    ...(parts.hostCheckOf && { checkHost: parts.hostCheckOf(self.id) }),
    ...inspected,
    checkRequirements: simulatedRequirements(self.id, parts.isUnitMissing),
    configuration,
  });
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
  { config, configured, appliesFastFailover, deadtime }: DaemonParts,
  { records }: DurableState,
): Promise<ConfigurationSource> {
  const store = createConfigStore(files, directory, log);
  const given = made(config(), configText(config()));
  const parse = (text: string): ReadFile => {
    const read = parseText(text);
    if (read.configuration !== undefined) configured?.(read.configuration.config);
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
  const { fastFailover: _, ...slow } = first.config.heartbeat;
  const heartbeat = {
    ...(appliesFastFailover ? first.config.heartbeat : slow),
    ...(deadtime && { deadtime }),
  };
  return {
    first: { ...first, config: { ...first.config, heartbeat } },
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

/** The resource agents of simulated daemons: the real DRBD agent and the `sim*` types. */
export function simulatedAgents(): AgentRegistry {
  return createRegistry([simAgent, guestAgent, fileSystemAgent, createDrbdAgent()]);
}

/** The HTTP requests of a simulated host. A program represents the servers, and exits with 0 if it accepts a request. */
function createWebhooks(commands: Commands): Webhooks {
  async function request(url: string, input: string, timeout: Millis): Promise<PostOutcome> {
    const outcome = await commands.run({ file: HTTP_PROGRAM, args: [url], env: {}, input, timeout });
    return outcome.kind === 'exited' && outcome.code === 0
      ? { kind: 'answered', status: 200 }
      : { kind: 'failed', reason: 'no route to host' };
  }
  return { post: request, get: (url, timeout) => request(url, '', timeout) };
}
