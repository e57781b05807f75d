/**
 * Generates the sample output in the manual by running `picket` against two nodes in the simulator. A sample is an indented
 * block that begins with `# picket`. To update the pages, run: vitest run test/cli/samples.test.ts -u
 */

import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { implement } from '#src/api/calls.ts';
import { invoke } from '#src/api/operation.ts';
import { type ClusterControl, OPERATIONS } from '#src/api/operations.ts';
import { serveControl } from '#src/api/server.ts';
import { clusterXml } from '#src/apps/cli/demo/cluster-xml.ts';
import { DEMO_CLUSTER } from '#src/apps/cli/demo/demo-cluster.ts';
import { createProgram } from '#src/apps/cli/program.ts';
import { NO_LOG } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import * as sockets from '#src/host/control-socket.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { EPOCH_MS } from '#src/sim/host.ts';
import { createSimulatedCluster, type SimulatedCluster } from '#src/sim/whatif/cluster.ts';
import { loadSimulatedConfig } from '#src/sim/whatif/question.ts';
import { bringUp } from '#src/sim/whatif/today.ts';
import { usualTimes } from '#src/sim/whatif/usual-times.ts';
import { asked, isWhole, serviceOn } from '#test/cluster/support/cluster.ts';
import { untilOf } from '#test/simulator/until.ts';

const SAMPLE = /^ {4}# picket .*\n(?:\n* {4}.*\n)*/gm;

/** The demo's services, with IPMI fencing and the default deadtime. */
const XML = clusterXml({
  name: 'demo',
  version: 1,
  keyFile: '/etc/picket/authkey',
  port: 694,
  timing: { keepalive: '1s', warntime: '3s', deadtime: '10s', initdead: '20s' },
  fenceDaemon: '',
  rm: DEMO_CLUSTER.rm(''),
  nodes: [1, 2].map((id) => ({
    name: `node${id}`,
    ips: [`10.20.0.${id}`, `10.10.0.${id}`],
    fence: {
      agent: 'fence_ipmilan',
      ip: `10.20.51.${id}`,
      username: 'picket',
      password_script: '/etc/picket/bmc-password',
    },
  })),
});

let directory: string;
let cluster: SimulatedCluster;
/** The samples in the order in which they were generated. */
const samples: string[] = [];

const load = (text: string) => loadSimulatedConfig({ text, file: 'cluster.xml' });
const write = (name: string, text: string) => writeFileSync(`${directory}/${name}`, text, { mode: 0o600 });

/** Runs a command line on node2 in this process, and returns its output. */
async function picket(line: string): Promise<string> {
  const args = (line.match(/"[^"]*"|\S+/g) ?? []).map((arg) =>
    arg.endsWith('.xml') ? `${directory}/${arg}` : arg.replaceAll('"', ''),
  );
  let output = '';
  const collect = (text: unknown): boolean => {
    output += text;
    return true;
  };
  const spies = [
    vi.spyOn(process.stdout, 'write').mockImplementation(collect),
    vi.spyOn(process.stderr, 'write').mockImplementation(collect),
    vi.spyOn(Date, 'now').mockImplementation(() => EPOCH_MS + Math.floor(cluster.world.now)),
  ];
  try {
    await createProgram().parseAsync(args, { from: 'user' });
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
  return stripVTControlCharacters(output).replaceAll(`${directory}/`, '');
}

async function sample(line: string): Promise<void> {
  const output = await picket(line);
  samples.push(`${`# picket ${line}\n${output.trimEnd()}`.replace(/^(?=.)/gm, '    ')}\n`);
}

/** Serves the API of node2. Simulated time advances only while the node executes a request. */
function serve(): ReturnType<typeof serveControl> {
  const { world } = cluster;
  const node = world.host(2).daemon as ClusterControl;
  const operations = implement(OPERATIONS, async (name, args) => {
    const result = invoke(node, name, args);
    return result instanceof Promise ? asked({ until: untilOf(world) }, result) : result;
  });
  const control = { ...operations, events: node.events.bind(node), onEvent: node.onEvent.bind(node) };
  return serveControl({
    control: control as ClusterControl,
    clock: createClock(),
    log: NO_LOG,
    sockets,
    socketPath: `${directory}/control.sock`,
    access: 'write',
  });
}

async function sampleFiles(): Promise<void> {
  write('new.xml', XML.replace('recovery="restart"', 'recovery="relocatee"'));
  await sample('check new.xml');
  write('cluster.xml', XML);
  await sample('simulate --fresh cluster.xml "node1 crashes at 10s"');
}

async function sampleFailover(): Promise<void> {
  const { world, power } = cluster;
  power.crash(world.host(1));
  await untilOf(world)('the failover', () => serviceOn(world, 2, 'service:shop').owner === 'node2');
  await untilOf(world)('the failback', isFailedBack, 300_000);
  await world.run(60_000);
  await sample('status');
}

function isFailedBack(): boolean {
  const { world } = cluster;
  return isWhole(world) && ['shop', 'mail'].every((name) => world.where(`service:${name}`).includes(1));
}

async function sampleChange(): Promise<void> {
  const filter = '<process name="mail-filter" command="sleep 1000008"/>';
  const { services } = load(XML.replace('<process name="mail-server"', `${filter} $&`));
  // Simulated nodes store their configuration as JSON.
  write('cluster.xml', configText({ ...cluster.config, version: 2, services }));
  await picket('config push ./cluster.xml -m "add a mail filter"');
  await sample('config history');
}

async function sampleFailedFence(): Promise<void> {
  const { world, power } = cluster;
  power.setFence(1, false);
  power.crash(world.host(1));
  await world.run(90_000);
  await sample('status');
}

beforeAll(async () => {
  directory = mkdtempSync(`${tmpdir()}/picket-samples-`);
  const env = { TZ: 'UTC', COLUMNS: '120', SUDO_USER: 'root', PICKET_SOCKET: `${directory}/control.sock` };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const config = load(XML);
  cluster = createSimulatedCluster(config, usualTimes(config.services, new Map()));
  await bringUp(cluster, undefined);
  cluster.begin();
  const server = await serve();
  try {
    for (const step of [sampleFiles, sampleFailover, sampleChange, sampleFailedFence]) await step();
  } finally {
    await server.close();
  }
});
afterAll(() => {
  vi.unstubAllEnvs();
  cluster?.world.end();
  rmSync(directory, { recursive: true, force: true });
});

/** Times and digests vary with unrelated changes to the daemon, so they do not make a sample outdated. */
const wording = (text: string): string =>
  text.replace(/\b[\da-f]{12}\b|\b\d+(\.\d+)?/g, '0').replace(/\s+/g, ' ');

test('the samples in the manual match the real output (vitest run test/cli/samples.test.ts -u)', async () => {
  const unused = [...samples];
  for (const page of globSync(['README.md', 'docs/*.md'])) {
    const text = readFileSync(page, 'utf8');
    const updated = text.replace(SAMPLE, (old) => {
      const command = old.slice(0, old.indexOf('\n') + 1);
      const index = unused.findIndex((one) => one.startsWith(command));
      if (index < 0) throw new Error(`${page}: this test does not run ${command.trim()}`);
      return unused.splice(index, 1).join('');
    });
    if (wording(updated) !== wording(text)) await expect.soft(updated).toMatchFileSnapshot(`../../${page}`);
  }
  expect(unused).toEqual([]);
});

test("the messages in the README's demo excerpt and in the webhook example are real events", () => {
  const real = cluster.heard.map(({ event }) => wording(`${event.name} ${event.message}`));
  const rows = [...readFileSync('README.md', 'utf8').matchAll(/^ +\+\d+ ms +node\d +(.+)$/gm)];
  const json = /\n## Events\n.*?```json\n(.*?)```/s.exec(readFileSync('docs/notify.md', 'utf8'))?.[1] ?? '';
  const { event } = JSON.parse(json) as { event: { name: string; message: string } };
  const shown = [...rows.map(([, row = '']) => row), `${event.name} ${event.message}`];
  expect(rows).not.toEqual([]);
  expect(shown.filter((line) => !real.includes(wording(line)))).toEqual([]);
});
