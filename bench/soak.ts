/** bench:soak runs two daemons under every load for minutes, and checks for late heartbeats, growth and leaked secrets. */
import { type ChildProcess, execFileSync, fork, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createControlClient } from '#src/api/client.ts';
import { prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import type { LocalNode } from '#src/apps/cli/demo/node.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { options } from './lib/args.ts';
import { progress, report, spread } from './lib/stats.ts';
import { memoryMiB } from './lib/usage.ts';

const HELP = `Usage: npm run bench:soak -- [--minutes N] [--services K]

Run two real daemons with K services (1000) and the timing of cluster.xml.example for N minutes (20). Clients poll and
follow the status at full speed, diff large files, push cluster.xml versions and move services. One service fails every
few seconds and prints a password, and unauthenticated senders send garbage to the cluster ports. As root, the daemons
get the scheduling policy of picket.service.

Exits with 1 if a heartbeat was delayed by more than a quarter of warntime, a node was declared late, memory or
descriptor use grew, or a password from cluster.xml appeared in any daemon output.`;

const { numbers } = options(HELP, { minutes: 20, services: 1_000 });
const WARNTIME = 3_000;
const MINUTE = 60_000;
const random = createRandom();
const secretFor = (name: string): string => `${name}-${Buffer.from(random.bytes(9)).toString('base64url')}`;
const SECRETS = { fence: secretFor('fence'), service: secretFor('service'), webhook: secretFor('webhook') };

function services(count: number, priority: number): string {
  const list = Array.from({ length: count }, (_, index) => {
    const rest = index < 5 ? ` priority="${priority}"` : ' autostart="0"';
    return `<service name="s${index}"${rest}><process name="p${index}" command="exec sleep 100000"/></service>`;
  });
  const flaps = 'command="sleep 2; echo refused: $PASSWORD; exit 3"';
  return `<rm>${list.join('\n')}
<service name="flaps"><process name="flaps" env="PASSWORD=${SECRETS.service}" ${flaps}/></service></rm>`;
}

/** Each secret that appeared in daemon output, and where. */
const leaks = new Set<string>();
function search(place: string, text: string): void {
  for (const [name, secret] of Object.entries(SECRETS))
    if (text.includes(secret)) leaks.add(`${name} in ${place}`);
}

const webhook = createServer((request, response) => {
  let body = '';
  request.on('data', (data: Buffer) => {
    body += data.toString();
  });
  request.on('end', () => {
    search('a notification', body);
    response.end();
  });
});
await new Promise<void>((listening) => webhook.listen(0, '127.0.0.1', listening));
const hook = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/${SECRETS.webhook}`;

const cluster = await prepareCluster(
  {
    name: 'soak',
    nodes: ['n1', 'n2'],
    timing: { keepalive: '1s', warntime: `${WARNTIME}ms`, deadtime: '10s', initdead: '20s' },
    fenceDaemon: `<fence_daemon/><notify url="${hook}" events="*"/>`,
    rm: () => services(numbers.services, 1),
  },
  { clock: createClock(), random },
);
const xmlFile = join(cluster.directory, 'cluster.xml');
const first = readFileSync(xmlFile, 'utf8').replaceAll(
  '<fencedevice ',
  `<fencedevice passwd="${SECRETS.fence}" `,
);
writeFileSync(xmlFile, first);
const [n1, n2] = cluster.nodes as readonly [LocalNode, LocalNode];

function version(number: number): string {
  const text = first.replace('config_version="1"', `config_version="${number}"`);
  return text.replace(/<rm>[\s\S]*<\/rm>/, () => services(numbers.services, number));
}

const begun = performance.now();
const end = begun + numbers.minutes * MINUTE;
const longest: Record<string, number> = {};

/** Repeats a request until the end of the run, and records its longest duration. An error is treated as a response. */
async function repeat(what: string, pause: number, ask: () => Promise<unknown>): Promise<void> {
  while (performance.now() < end) {
    const from = performance.now();
    const answer = await ask().catch((error: unknown) => error);
    longest[what] = Math.round(Math.max(longest[what] ?? 0, performance.now() - from));
    search(what, answer instanceof Error ? answer.message : JSON.stringify(answer ?? ''));
    await sleep(pause);
  }
}

const children: ChildProcess[] = [];
const readOnly = n1.socket.replace('control.sock', 'status.sock');

function crowd(clients: number, pipelined: number, path: string): void {
  const args = [readOnly, clients, pipelined, path].map(String);
  children.push(fork(new URL('lib/crowd.ts', import.meta.url), args));
}

function watch(...args: readonly string[]): void {
  const program = join(import.meta.dirname, '../bin/picket');
  const child = spawn(program, ['--socket', n1.socket, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => search(`picket ${args.join(' ')}`, data.toString()));
  children.push(child);
}

/** Sends garbage to the daemons' UDP and TCP ports. */
async function sendGarbage(): Promise<void> {
  const addresses = [...first.matchAll(/ ip="([\d.]+)"/g)].map(([, ip = '']) => ip);
  const port = Number(/udpport="(\d+)"/.exec(first)?.[1]);
  const socket = createSocket('udp4');
  while (performance.now() < end) {
    for (const ip of addresses) {
      for (let count = 0; count < 10; count++) socket.send(random.bytes(1 + random.below(1_400)), port, ip);
      const caller = connect(port, ip, () => caller.write(random.bytes(1 + random.below(400))));
      caller.on('error', () => {});
      setTimeout(() => caller.destroy(), 2_000);
    }
    await sleep(100);
  }
  socket.close();
}

function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, { parentPath, name }) => {
      const found = statSync(join(parentPath, name), { throwIfNoEntry: false });
      return sum + (found?.size ?? 0);
    }, 0);
}

/** Gives the heartbeat thread the scheduling policy of picket.service. */
function schedule(node: LocalNode): void {
  const pid = String(node.pid());
  if (process.getuid?.() === 0) execFileSync('chrt', ['--reset-on-fork', '--rr', '--pid', '10', pid]);
}

interface Sample {
  readonly memoryMiB: number;
  readonly descriptors: number;
  readonly stateKiB: number;
}

function sample(node: LocalNode): Sample {
  const pid = node.pid();
  if (pid === undefined) throw new Error(`the daemon on ${node.name} exited:\n${node.logTail(20)}`);
  return {
    memoryMiB: memoryMiB(pid),
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    stateKiB: Math.round(bytesIn(join(node.directory, 'state')) / 1024),
  };
}

/** Compares the last quarter with the second, by which time every code path has warmed up. */
function growth(
  samples: readonly Sample[],
  what: keyof Sample,
): { readonly from: number; readonly to: number } {
  const quarter = Math.max(1, samples.length >> 2);
  const median = (part: readonly Sample[]): number => spread(part.map((each) => each[what])).median;
  return { from: median(samples.slice(quarter, 2 * quarter)), to: median(samples.slice(-quarter)) };
}

try {
  for (const node of cluster.nodes) {
    node.start();
    schedule(node);
  }
  const events = followEvents(n2.socket);
  await events.wait('view of both', ({ message }) => /^view \d+: n1, n2/.test(message), 60_000);
  const client = createControlClient(n1.socket);
  const other = createControlClient(n2.socket);
  crowd(100, 1, '/v1/status');
  crowd(1, 1_200, '/v1/status');
  crowd(50, 1, '/v1/events?after=0');
  watch('status', '--watch');
  watch('events', '--follow');
  const samples = { n1: [] as Sample[], n2: [] as Sample[] };
  let pushed = 1;
  const move = async (): Promise<unknown> => {
    const service = `s${random.below(5)}`;
    const node = random.below(2) === 0 ? 'n1' : 'n2';
    return await client.service({ verb: 'relocate', service, node, who: 'soak' });
  };
  await Promise.all([
    repeat('status', 50, () => getStatus(n1.socket)),
    repeat('config', 1_000, () => client.config.show()),
    repeat('config diff', 2_000, () => client.config.diff(version(1_000_000), 'long.xml')),
    repeat('config push', 20_000, async () => {
      pushed += 1;
      return await client.config.push({ text: version(pushed), who: 'soak', why: '' });
    }),
    repeat('relocate', 500, move),
    repeat('explain', 300, () => other.explain('service:flaps')),
    sendGarbage(),
    repeat('sample', MINUTE / 4, async () => {
      samples.n1.push(sample(n1));
      samples.n2.push(sample(n2));
      const minutes = Math.round((performance.now() - begun) / MINUTE);
      progress(`${minutes} min: ${JSON.stringify({ n1: samples.n1.at(-1), n2: samples.n2.at(-1) })}`);
    }),
  ]);
  for (const child of children) child.kill();
  const seen = await Promise.all([getStatus(n1.socket), getStatus(n2.socket)]);
  search('events', JSON.stringify(events.seen));
  events.close();
  for (const node of cluster.nodes)
    search('the log', readFileSync(join(node.directory, 'daemon.log'), 'utf8'));
  const alarms = events.seen.filter(({ name }) => /^(peer\.(late|dead)|node\.lost|fence\.)/.test(name));
  const latest = seen.map(({ timing }) => Math.min(...(timing?.links.map(({ late }) => late.max) ?? [])));
  const grown = Object.entries(samples).map(([node, all]) => ({
    node,
    memoryMiB: growth(all, 'memoryMiB'),
    descriptors: growth(all, 'descriptors'),
    stateKiB: growth(all, 'stateKiB'),
  }));
  const steady = grown.every(
    ({ memoryMiB: memory, descriptors }) =>
      memory.to <= 1.1 * memory.from && descriptors.to <= descriptors.from + 10,
  );
  const good = steady && leaks.size === 0 && alarms.length === 0 && Math.max(...latest) <= WARNTIME / 4;
  report({
    bench: 'soak',
    ...numbers,
    good,
    aimMs: WARNTIME / 4,
    latestHeartbeatMs: latest.map(Math.round),
    longestPauseMs: seen.map(({ timing }) => Math.round(timing?.longestPause ?? Number.NaN)),
    alarms: alarms.map(({ message }) => message),
    leaks: [...leaks],
    grown,
    pushed,
    longestMs: longest,
  });
  process.exitCode = good ? 0 : 1;
} finally {
  for (const child of children) child.kill();
  webhook.close();
  webhook.closeAllConnections();
  await cluster.end();
}
