/** bench:readers measures how much a flood of API requests delays a daemon's heartbeats. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createControlClient } from '#src/api/client.ts';
import { type Cluster, prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { options } from './lib/args.ts';
import { progress, report } from './lib/stats.ts';

const HELP = `Usage: npm run bench:readers -- [--seconds N] [--services K] [--clients C]

Run two real daemons with K services (1000) and the timing of cluster.xml.example. A separate process applies each load
that once delayed heartbeats to one daemon, for N seconds (10). For each load, report the largest heartbeat delay at the
peer, the daemon's longest stall, and the slowest response on control.sock, in ms.
Target: no heartbeat is delayed by more than a quarter of warntime.`;

const { numbers } = options(HELP, { seconds: 10, services: 1_000, clients: 200 });
const WARNTIME = 3_000;

function services(count: number, more = ''): string {
  const list = Array.from({ length: count }, (_, index) => {
    return `<service name="s${index}"${index < 5 ? '' : ' autostart="0"'}${more}><process name="p${index}" command="sleep 100000"/></service>`;
  });
  return `<rm>${list.join('\n')}</rm>`;
}

interface Load {
  readonly name: string;
  /** Arguments for lib/crowd.ts: the number of connections, the requests per write, and the path. */
  readonly crowd?: readonly [clients: number, pipelined: number, path: string];
  /** Returns the file to diff repeatedly through control.sock. */
  readonly diff?: (xml: string) => string;
}

const LOADS: readonly Load[] = [
  { name: 'no clients' },
  { name: 'clients polling without a pause', crowd: [numbers.clients, 1, '/v1/status'] },
  { name: 'one write of 1,200 requests', crowd: [1, 1_200, '/v1/status'] },
  { name: 'many such writes', crowd: [numbers.clients, 1_200, '/v1/status'] },
  { name: 'all events, repeatedly', crowd: [numbers.clients, 1, '/v1/events?after=0'] },
  { name: 'config diff of a long file', diff: (xml) => xml.replace(/<rm>[\s\S]*<\/rm>/, services(4_000)) },
  {
    name: 'config diff of a file full of errors',
    diff: (xml) => xml.replace(/<rm>[\s\S]*<\/rm>/, services(4_000, ' keep_apart="g" keep_together="g"')),
  },
];

async function under(load: Load, cluster: Cluster): Promise<Readonly<Record<string, unknown>>> {
  const [asked, other] = cluster.nodes;
  if (asked === undefined || other === undefined) throw new Error('two nodes');
  for (const node of cluster.nodes) node.start();
  const events = followEvents(other.socket);
  await events.wait('view of both', ({ message }) => /^view \d+: n1, n2/.test(message), 60_000);
  await sleep(2_000);
  const client = createControlClient(asked.socket);
  const end = performance.now() + numbers.seconds * 1_000;
  const { text: xml } = await client.config.show();
  const crowd =
    load.crowd === undefined
      ? undefined
      : fork(new URL('lib/crowd.ts', import.meta.url), [
          asked.socket.replace('control.sock', 'status.sock'),
          ...load.crowd.map(String),
        ]);
  const answers = { status: 0, diff: 0 };
  const take = async (what: keyof typeof answers, ask: () => Promise<unknown>): Promise<void> => {
    while (performance.now() < end) {
      const began = performance.now();
      await ask();
      answers[what] = Math.max(answers[what], performance.now() - began);
      await sleep(50);
    }
  };
  const { diff } = load;
  await Promise.all([
    take('status', () => getStatus(asked.socket)),
    ...(diff === undefined ? [] : [take('diff', () => client.config.diff(diff(xml), 'long.xml'))]),
  ]);
  if (crowd !== undefined) {
    crowd.kill();
    await once(crowd, 'exit');
  }
  const [mine, theirs] = [await getStatus(asked.socket), await getStatus(other.socket)];
  events.close();
  const alarms = events.seen.filter(({ name }) => /^(peer\.(late|dead)|node\.lost|fence\.)/.test(name));
  const late = theirs.timing?.links.map((link) => link.late.max) ?? [];
  return {
    load: load.name,
    latestHeartbeatMs: Math.round(Math.min(...late)),
    longestPauseMs: Math.round(mine.timing?.longestPause ?? Number.NaN),
    statusMs: Math.round(answers.status),
    ...(diff !== undefined && { diffMs: Math.round(answers.diff) }),
    alarms: alarms.map(({ message }) => message),
  };
}

const results: Readonly<Record<string, unknown>>[] = [];
for (const load of LOADS) {
  const cluster = await prepareCluster(
    {
      name: 'bench',
      nodes: ['n1', 'n2'],
      timing: { keepalive: '1s', warntime: `${WARNTIME}ms`, deadtime: '10s', initdead: '20s' },
      fenceDaemon: '<fence_daemon/>',
      rm: () => services(numbers.services),
    },
    { clock: createClock(), random: createRandom() },
  );
  try {
    const result = await under(load, cluster);
    progress(JSON.stringify(result));
    results.push(result);
  } finally {
    await cluster.end();
  }
}
report({ bench: 'readers', ...numbers, aimMs: WARNTIME / 4, results });
