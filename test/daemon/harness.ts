/**
 * Runs real picketd processes on loopback addresses, with a temporary directory, real services and a real fence agent.
 * The state of a service is read from /proc, by finding the processes that have its name in their environment.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { AS_UNIT } from '#test/lab/as-unit.ts';
import { auditLog } from '#test/lab/audit.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { until } from '#test/lab/until.ts';
import { missedDeadline, registerAudit } from '#test/runner/deadline.ts';
import { writeFenceAgent } from './fence-agent.ts';
import { type Settings, settingsXml } from './settings.ts';

export type LogLine = Readonly<Record<string, unknown>> & { readonly level: string; readonly msg: string };

export interface StartOptions {
  /** Overrides the path of cluster.xml. */
  readonly config?: string;
  readonly state?: string;
  readonly cwd?: string;
  /** Overrides the node name. */
  readonly node?: string;
  /** A different number simulates a different boot of the node. Defaults to 1. */
  readonly boot?: number;
  readonly env?: Readonly<Record<string, string>>;
  /** Overrides the picketd that was built from this tree. */
  readonly picketd?: string;
  /** A regular file that acts as the watchdog device. */
  readonly watchdog?: string;
  /** The equivalent of OOMScoreAdjust= in the systemd unit. */
  readonly oomScore?: number;
}

export interface Daemon {
  readonly node: string;
  readonly pid: number;
  readonly client: ControlClient;
  /** The exit code, or the signal's name. */
  readonly ended: Promise<number | string>;
  /** Standard output so far, parsed. */
  log(): readonly LogLine[];
  stdout(): string;
  stderr(): string;
  signal(name: NodeJS.Signals): void;
  /** Resolves with the first matching event of this daemon, past or future. */
  event(name: string, more?: Partial<ClusterEvent>, deadline?: number): Promise<ClusterEvent>;
  /** Resolves with the first log line, starting at index `after`, whose message contains `text`. */
  logged(text: string, after?: number): Promise<LogLine>;
  status(): Promise<StatusDocument>;
  /** Resolves with the first matching status. */
  statusWhere(
    what: string,
    fits: (status: StatusDocument) => boolean,
    deadline?: number,
  ): Promise<StatusDocument>;
}

export interface TestCluster {
  readonly directory: string;
  readonly config: string;
  readonly key: string;
  readonly port: number;
  address(node: string): string;
  state(node: string): string;
  socket(node: string): string;
  configure(settings: Settings): Promise<void>;
  /** Starts the node's daemon without waiting until it is ready. */
  start(node: string, options?: StartOptions): Promise<Daemon>;
  /** Starts both nodes and waits until all services run in one view. n1 coordinates and may have its own options. */
  startPair(options?: StartOptions, n1?: StartOptions): Promise<readonly [n1: Daemon, n2: Daemon]>;
  /** The running processes of a service, as `NODE PID`. */
  processes(service: string): Promise<readonly string[]>;
  /** Kills the node's daemon and services to simulate a power failure. */
  cutPower(node: string): Promise<void>;
  /** The fence agent's calls so far, as `ACTION NODE`, without status queries. */
  powerCommands(): Promise<readonly string[]>;
}

export const PICKETD = `${PICKET_HOME}/bin/picketd`;
const EXIT_SOFTWARE = 70;
let clusters = 0;

/** When the test finishes, the cluster's processes are killed and its directory is removed. */
export async function createCluster(settings: Settings = {}): Promise<TestCluster> {
  const directory = await mkdtemp(join(tmpdir(), 'picketd-test-'));
  const cluster = directory.slice(-6);
  const daemons: { child: ChildProcess; node: string; log: () => string; ended: Daemon['ended'] }[] = [];
  // Each test process has its own loopback network, and each cluster its own port.
  const network = `127.${1 + ((process.pid >> 8) % 250)}.${process.pid % 256}`;
  const port = 7000 + (clusters++ % 500);
  const config = `${directory}/cluster.xml`;
  const key = `${directory}/key`;
  const fence = await writeFenceAgent(directory, cluster);
  await writeFile(key, `1 ${'0123456789abcdef'.repeat(4)}\n`, { mode: 0o600 });
  const audit = registerAudit(async () => [
    ...daemons.flatMap(({ node, log }) => auditLog(node, log())),
    ...daemons.flatMap(({ node, child }) => (hasCrashed(child) ? [`picketd crashed on ${node}`] : [])),
    ...runningTwice(await processesOf(cluster)),
    ...fencedBoth(await self.powerCommands()),
  ]);
  onTestFinished(async ({ task }) => {
    await audit();
    for (const { child } of daemons) child.kill('SIGKILL');
    for (const { pid } of await processesOf(cluster)) killQuietly(pid);
    if (task.result?.state === 'fail')
      for (const { node, log } of daemons) console.error(`--- picketd on ${node}\n${log()}`);
    // A killed process can still complete a write.
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  const self: TestCluster = {
    directory,
    config,
    key,
    port,
    address: (node) => `${network}.${Number(node.slice(1))}`,
    state: (node) => `${directory}/${node}/state`,
    socket: (node) => `${directory}/${node}/run/control.sock`,
    configure: (next) =>
      writeFile(config, settingsXml({ cluster, port, key, fence, addressOf: self.address, ...next })),
    async start(node, options = {}) {
      await mkdir(`${directory}/${node}`, { recursive: true });
      const bootId = `${directory}/${node}/boot-id`;
      await writeFile(
        bootId,
        Buffer.from(`${cluster}${node}${options.boot ?? 1}`.padEnd(16, '.')).toString('hex'),
      );
      const args = ['--config', options.config ?? config, '--node', options.node ?? node];
      args.push('--state', options.state ?? self.state(node), '--run', `${directory}/${node}/run`);
      args.push('--boot-id-file', bootId);
      if (options.watchdog !== undefined) args.push('--watchdog', options.watchdog);
      const score = options.oomScore === undefined ? [] : ['choom', '-n', String(options.oomScore), '--'];
      const [file = '', ...commandArgs] = [...AS_UNIT, ...score, options.picketd ?? PICKETD, ...args];
      const child = spawn(file, commandArgs, {
        env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin', ...options.env },
        cwd: options.cwd,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      const daemon = follow(child, node, self.socket(node));
      daemons.push({ child, node, log: () => daemon.stdout() + daemon.stderr(), ended: daemon.ended });
      await writeFile(`${directory}/${node}/pid`, `${daemon.pid}\n`);
      return daemon;
    },
    async startPair(options, n1 = options) {
      const pair = [await self.start('n1', n1), await self.start('n2', options)] as const;
      for (const daemon of pair) {
        await daemon.statusWhere('both are members and everything runs', ({ view, services }) => {
          return view?.members.length === 2 && services.every(({ state }) => state === 'started');
        });
      }
      return pair;
    },
    async cutPower(node) {
      const own = daemons.filter((daemon) => daemon.node === node);
      for (const { child } of own) child.kill('SIGKILL');
      // Until it has exited, a killed daemon can still complete a write or the start of a program.
      await Promise.all(own.map(({ ended }) => ended));
      for (const one of await processesOf(cluster)) if (one.node === node) killQuietly(one.pid);
    },
    async powerCommands() {
      const calls = (await readFile(`${directory}/calls`, 'utf8').catch(() => '')).split('\n').slice(0, -1);
      return calls.filter((call) => /^(?:on|off|reboot) /.test(call));
    },
    processes: async (service) =>
      (await processesOf(cluster))
        .filter((one) => one.service === service)
        .map(({ node, pid }) => `${node} ${pid}`),
  };
  await self.configure(settings);
  return self;
}

/** Waits for each daemon, because the members activate a view one after the other. */
export async function bothAreMembers(...daemons: readonly Daemon[]): Promise<void> {
  for (const daemon of daemons)
    await daemon.statusWhere('both are members', ({ view }) => view?.members.length === 2);
}

function follow(child: ChildProcess, node: string, socket: string): Daemon {
  const began = Date.now();
  let stdout = '';
  let stderr = '';
  child.stdout?.on('data', (data: Buffer) => {
    stdout += data.toString();
  });
  child.stderr?.on('data', (data: Buffer) => {
    stderr += data.toString();
  });
  const ended = once(child, 'close').then(([code, signal]) => (code ?? signal) as number | string);
  const client = createControlClient(socket);
  const log = (): readonly LogLine[] =>
    stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as LogLine);
  const self: Daemon = {
    node,
    pid: child.pid ?? 0,
    client,
    ended,
    log,
    stdout: () => stdout,
    stderr: () => stderr,
    signal: (name) => void child.kill(name),
    event(name, more = {}, deadline) {
      const wanted = Object.entries({ ...more, name });
      // The daemon also returns the events of earlier daemons on that node.
      const fits = (event: ClusterEvent): boolean =>
        event.at >= began && wanted.every(([field, value]) => event[field as keyof ClusterEvent] === value);
      return awaitEvent(client, `${name} ${JSON.stringify(more)} on ${node}`, fits, deadline);
    },
    logged: (text, after = 0) =>
      until(`"${text}" in the log of ${node}`, () =>
        log()
          .slice(after)
          .find(({ msg }) => msg.includes(text)),
      ),
    status: () => client.status(),
    statusWhere: (what, fits, deadline) =>
      until(
        `${what} (status of ${node})`,
        async () => {
          const status = await client.status().catch(() => undefined);
          return status !== undefined && fits(status) ? status : undefined;
        },
        deadline,
        async () => JSON.stringify(await client.status().catch(String), undefined, 1),
      ),
  };
  return self;
}

/** The daemon must already be listening. */
async function awaitEvent(
  client: ControlClient,
  what: string,
  fits: (event: ClusterEvent) => boolean,
  // On a busy machine, a node can miss its turn in the fence race and wait for the next one.
  deadline = 70_000,
): Promise<ClusterEvent> {
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), deadline);
  let found: ClusterEvent | undefined;
  await client.follow({ after: 0, signal: stop.signal }, (event) => {
    if (found !== undefined || !fits(event)) return;
    found = event;
    stop.abort();
  });
  clearTimeout(timer);
  if (found === undefined) throw missedDeadline(new Error(`${what}: not within ${deadline} ms`));
  return found;
}

interface Living {
  readonly pid: number;
  readonly node: string;
  readonly service: string;
}

/** Returns the running processes that the cluster's agents started. Zombies have no environment and are omitted. */
async function processesOf(cluster: string): Promise<readonly Living[]> {
  const found: Living[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const text = await environmentOf(pid, cluster);
    if (!text.includes(`PICKET_CLUSTER=${cluster}\0`)) continue;
    const variable = (name: string): string => new RegExp(`(?:^|\\0)${name}=([^\\0]*)`).exec(text)?.[1] ?? '';
    found.push({ pid: Number(pid), node: variable('PICKET_NODE'), service: variable('PICKET_SERVICE') });
  }
  return found;
}

/** The environment is empty during an exec. A service is then recognized by its log, and its environment is read again. */
function environmentOf(pid: string, cluster: string): Promise<string> {
  return until(`the environment of process ${pid}`, () => {
    const text = orEmpty(() => readFileSync(`/proc/${pid}/environ`, 'latin1'));
    if (text !== '') return text;
    const log = orEmpty(() => readlinkSync(`/proc/${pid}/fd/1`));
    return log.includes(`picketd-test-${cluster}/`) && log.includes('/run/process/') ? undefined : '';
  });
}

/** Tests poll all processes, and asynchronous reads would take several times as much CPU time. */
function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}

function hasCrashed({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === EXIT_SOFTWARE || (signalCode !== null && signalCode !== 'SIGKILL');
}

function fencedBoth(powerCommands: readonly string[]): readonly string[] {
  const targets = powerCommands
    .filter((command) => !command.startsWith('on '))
    .map((command) => command.split(' ')[1]);
  return new Set(targets).size > 1 ? ['both nodes were fenced'] : [];
}

function runningTwice(living: readonly Living[]): readonly string[] {
  return living
    .filter(
      (one) =>
        one.service !== '' &&
        living.some(({ service, node }) => service === one.service && node !== one.node),
    )
    .map(({ service, node }) => `${service} runs on ${node} and on another node`);
}

function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}
