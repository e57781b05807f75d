/** The nodes of bench:reporting. They use real sockets on loopback, but run no programs, and their guests exist only in memory. */
import { createRegistry } from '#src/agents/registry.ts';
import { checksum } from '#src/base/checksum.ts';
import type { Commands } from '#src/base/ports.ts';
import { createConfigStore } from '#src/cluster/base/config-store.ts';
import { createEventLog, type EventLog } from '#src/cluster/base/event-log.ts';
import { TRIALS } from '#src/cluster/ledger/trial-records.ts';
import { Node } from '#src/cluster/node.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createLog } from '#src/host/log.ts';
import { createRandom } from '#src/host/random.ts';
import { createSessions } from '#src/host/sessions.ts';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { createLedgerStore } from '#src/membership/ledger-store.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import { VERSION } from '#src/wire/version.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { FENCE_PROGRAM } from '#test/simulator/power.ts';

const GUEST_MIB = 4096;
const GUESTS_PER_HOST = 21;
const PORT = 15_416;
const incarnationOf = (id: number) => ({ boot: `${id}`.padStart(32, '0'), count: 1 });

const simulated = clusterConfig({
  nodes: 16,
  links: 1,
  overcommit: 1,
  heartbeat: { warntime: 15_000, deadtime: 30_000, initdead: 120_000 },
  quorum: { waitForAll: true },
  services: Array.from({ length: 300 }, (_, index) => {
    const [name, id] = [`g${index}`, `vm:g${index}`];
    const resources = [{ ...RESOURCE_DEFAULTS, type: 'vm', name, id }];
    return { id, kind: 'vm', name, resources, ...(index % 10 === 9 && { yieldsTo: [`vm:g${index - 1}`] }) };
  }),
});

export const config: ClusterConfig = {
  ...simulated,
  nodes: simulated.nodes.map((node) => ({
    ...node,
    addresses: [{ link: 'link0', ip: `127.78.0.${node.id}`, port: PORT }],
  })),
};

const commands: Commands = {
  ...createCommands(),
  run: async ({ file }) =>
    file === FENCE_PROGRAM
      ? { kind: 'exited', code: 0, stdout: 'Status: ON', stderr: '' }
      : { kind: 'not-started', reason: 'not installed', missing: true },
  follow: () => () => {},
  dial(_path, _receive, ended) {
    setImmediate(ended, 'not installed');
    return { send() {}, end() {} };
  },
  connect: async () => undefined,
};

function guestAgent(): Agent {
  const running = new Map<string, boolean>();
  const set =
    (isRunning: boolean) =>
    async ({ service }: Operation): Promise<OperationResult> => {
      running.set(service, isRunning);
      return { ok: true };
    };
  return {
    type: 'vm',
    attributes: [],
    openAttributes: true,
    timing: {
      startTimeout: 60_000,
      stopTimeout: 60_000,
      monitors: [{ depth: 0, interval: 30_000, timeout: 30_000 }],
    },
    start: set(true),
    stop: set(false),
    monitor: async ({ service }) => ({
      status: running.get(service) ? 'running' : 'not-running',
      reason: '',
    }),
  };
}

/** Only node 1, the coordinator, writes its ledger to disk. It also contributes the trial records. */
export async function startNode(self: NodeConfig, root: string): Promise<{ node: Node; events: EventLog }> {
  const [clock, files, directory] = [createClock(), createFiles(), `${root}/${self.name}`];
  const log = createLog({ level: 'error', journal: false });
  await files.makeDirectory(directory, 0o700);
  const store = createLedgerStore(files, createDurableDirectory(files, directory), log);
  const { state } = await store.load();
  const records = (self.id === 1 ? config.nodes : []).map(({ id }) => ({
    key: TRIALS.key(id),
    stamp: { epoch: { number: 0, proposer: 1, incarnation: incarnationOf(1) }, version: 1 },
    value: {
      incarnation: incarnationOf(id),
      guests: config.services.map(({ name }) => ({ guest: name, state: 'proven', at: clock.wall() })),
    },
  }));
  const text = JSON.stringify(config);
  const first = { config, text, digest: checksum(text), secrets: [] };
  const file = { configuration: first, problems: [] };
  const read = async () => file;
  const events = createEventLog({ clock, files, log, path: `${directory}/events.jsonl`, start: 1 });
  const needs = Object.fromEntries(config.services.map(({ id }) => [id, GUEST_MIB]));
  const node = new Node({
    version: VERSION,
    self,
    incarnation: incarnationOf(self.id),
    config,
    keys: deriveKeys(config.name, [{ id: 1, secret: new Uint8Array(32).fill(7) }]),
    store: self.id === 1 ? store : { ...store, save: async () => {} },
    initial: { ...state, records },
    agents: createRegistry([guestAgent()]),
    catalog: createAgentCatalog({ commands, clock, log }),
    measureMemory: () => ({ capacityMiB: GUESTS_PER_HOST * GUEST_MIB, needs }),
    guestNetworks: { known: () => [], onChange: () => {}, current: async () => [] },
    events,
    drbd: createDrbdModel({ clock, commands, files }, createDrbd(commands), log),
    runDirectory: directory,
    log,
    ports: {
      clock,
      files,
      commands,
      random: createRandom(),
      datagrams: createDatagrams(),
      sessions: createSessions(),
      network: {
        current: () => [],
        refresh: async () => {},
        onChange: () => {},
        carrier: () => undefined,
        interfaceOf: () => undefined,
      },
      https: { connect: async () => ({ kind: 'unreachable', reason: 'the benchmark has no HTTPS servers' }) },
    },
    configuration: {
      first,
      file,
      store: createConfigStore(files, `${directory}/config`, log),
      path: `${directory}/cluster.xml`,
      parse: read,
      complete: read,
      readFile: read,
      withVersion: () => text,
      writeFile: async () => {},
    },
  });
  await node.start();
  return { node, events };
}
