/** The commands for a repair and the alerts work on daemons that run without their other reporting parts. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { bothAreMembers, createCluster } from './harness.ts';
import { type Settings, TOLERANT } from './settings.ts';

async function createCrashedCluster(settings: Settings = {}): ReturnType<typeof createCluster> {
  const cluster = await createCluster({ heartbeat: TOLERANT, ...settings });
  for (const node of ['n1', 'n2']) {
    const run = `${cluster.directory}/${node}/run`;
    await mkdir(run, { recursive: true });
    await writeFile(`${run}/crashes`, `${Math.floor(Date.now() / 1_000)}\n`.repeat(3));
  }
  return cluster;
}

ifThorough(test)(
  'the core alone still sends alerts and notifications',
  async () => {
    const received = new Map<string | undefined, string>();
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        received.set(request.url, body);
        response.end();
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const targets = `<alert url="${url}/alert" format="json"/><notify url="${url}/event" events="service.disabled"/>`;
    const cluster = await createCrashedCluster({ spoil: [['</cluster>', `${targets}</cluster>`]] });
    const [n1] = await cluster.startPair();
    await n1.client.service({ verb: 'disable', service: 'a' });
    expect(await until('an alert', () => received.get('/alert'), 90_000)).toContain('only its core on n1');
    expect(received.get('/event')).toContain('service.disabled');
  },
  120_000,
);

test('services, nodes and cluster.xml can be managed with the core alone', async () => {
  const cluster = await createCrashedCluster();
  const { directory } = cluster;
  const [n1, n2] = await cluster.startPair();
  async function picket(line: string, code = 0, node = 'n1'): Promise<string> {
    const ran = await runCli('picket', line.split(' '), { socket: cluster.socket(node) });
    expect(ran.code, `${line}: ${ran.stdout}${ran.stderr}`).toBe(code);
    return ran.stdout;
  }
  expect(await picket('status --check', 1)).toContain('only its core');
  for (const line of ['disable a', 'enable a', 'move a n2', 'standby n2', 'online n2', 'may-leave'])
    await picket(line);
  const xml = await readFile(cluster.config, 'utf8');
  await writeFile(
    `${directory}/next.xml`,
    xml.replace('config_version="1"', 'config_version="2"').replace('sleep 100000', 'sleep 100001'),
  );
  await picket(`config push ${directory}/next.xml`);
  expect((await picket('doctor', 1)).match(/only its core on n1/g)).toHaveLength(1);

  await picket('restart-daemon', 0, 'n2');
  await bothAreMembers(n1, n2);
  await n2.statusWhere("the peer's warning", ({ conditions = [] }) =>
    conditions.some(({ code, node }) => code === 'daemon.core-only' && node === 'n1'),
  );
  expect((await picket('doctor', 1, 'n2')).match(/only its core on n1/g)).toHaveLength(1);

  await picket('fence n2 --off --yes');
  await picket('shutdown --yes');
}, 120_000);
