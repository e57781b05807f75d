/** bench:commands measures how long one command or query can delay the heartbeats of a cluster with many services. */
import { once } from 'node:events';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createControlClient } from '#src/api/client.ts';
import { prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { createClock } from '#src/host/clock.ts';
import { commandFile } from '#src/host/installation.ts';
import { createRandom } from '#src/host/random.ts';
import { options } from './lib/args.ts';
import { progress, report } from './lib/stats.ts';

const HELP = `Usage: npm run bench:commands -- [--services K] [--running R] [--runs N]

Run two real daemons with K services (10000), of which R run (5), and send each request N times (3). For each request and
run, report the longest turn of either daemon's main thread, in ms of CPU time. Target: under 100 ms.`;

const { numbers } = options(HELP, { services: 10_000, running: 5, runs: 3 });

const service = (name: string, runs = false): string =>
  `<service name="${name}" autostart="${Number(runs)}"><process name="${name}" command="sleep 100000"/></service>\n`;
const services = Array.from({ length: numbers.services }, (_, at) => service(`s${at}`, at < numbers.running));
const meter = new URL('lib/turn-meter.ts', import.meta.url);
const cluster = await prepareCluster(
  {
    name: 'bench',
    nodes: ['n1', 'n2'],
    timing: { keepalive: '1s', warntime: '5s', deadtime: '20s', initdead: '120s' },
    fenceDaemon: '<fence_daemon/>',
    rm: () => `<rm>${services.join('')}</rm>`,
    command: ['/usr/bin/env', `NODE_OPTIONS=--import=${meter}`, commandFile('picketd')],
  },
  { clock: createClock(), random: createRandom() },
);
const client = createControlClient(cluster.nodes[0]?.socket ?? '');
const patient = client.withTimeout(120_000);

async function longestTurn(): Promise<number> {
  const turns = cluster.nodes.map(async ({ socket }) => {
    const [response] = await once(
      get({ socketPath: socket.replace('control.sock', 'meter.sock') }),
      'response',
    );
    return Number(await text(response));
  });
  return Math.max(...(await Promise.all(turns)));
}

async function withAnotherService(): Promise<string> {
  const { text: xml, version } = await patient.config.show();
  const next = xml.replace(/config_version="\d+"/, `config_version="${version + 1}"`);
  return next.replace('</rm>', `${service(`added${version}`)}</rm>`);
}

const REQUESTS: Readonly<Record<string, () => Promise<unknown>>> = {
  status: () => patient.status(),
  why: () => patient.why('s1'),
  disable: () => patient.service({ verb: 'disable', service: 's1' }),
  enable: () => patient.service({ verb: 'enable', service: 's1' }),
  relocate: () => patient.service({ verb: 'relocate', service: 's1' }),
  'maintenance on': () => patient.restrict({ verb: 'maintenance-on' }),
  'maintenance off': () => patient.restrict({ verb: 'maintenance-off' }),
  'standby plan': () => patient.plans.standby({ node: 'n2', stop: false }),
  standby: () => patient.restrict({ verb: 'standby', node: 'n2' }),
  online: () => patient.restrict({ verb: 'online', node: 'n2' }),
  'config diff': async () => patient.config.diff(await withAnotherService(), 'cluster.xml'),
  'config push': async () => patient.config.push({ text: await withAnotherService(), who: 'bench', why: '' }),
};

async function awaitServices(): Promise<void> {
  const deadline = performance.now() + 300_000;
  while (performance.now() < deadline) {
    await sleep(2_000);
    const status = await patient.status().catch(() => undefined);
    if (status?.services.filter(({ state }) => state === 'started').length === numbers.running) return;
  }
  throw new Error(`the services did not start:\n${cluster.nodes[0]?.logTail(20)}`);
}

const longestTurnMs = new Map<string, number[]>();
try {
  for (const node of cluster.nodes) node.start();
  await awaitServices();
  await longestTurn();
  for (let run = 1; run <= numbers.runs; run++)
    for (const [name, send] of Object.entries(REQUESTS)) {
      await send();
      // The reporter's copy and the review of the services follow the response.
      await sleep(500);
      const turn = await longestTurn();
      progress(`run ${run}, ${name}: ${turn} ms`);
      longestTurnMs.getOrInsert(name, []).push(turn);
    }
} finally {
  await cluster.end();
}
report({ bench: 'commands', ...numbers, longestTurnMs: Object.fromEntries(longestTurnMs) });
