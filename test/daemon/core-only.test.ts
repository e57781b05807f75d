/** The commands for a repair work on daemons that run without their reporting parts. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { runCli } from '#test/cli/run-cli.ts';
import { bothAreMembers, createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

test('services, nodes and cluster.xml can be managed with the core alone', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const { directory } = cluster;
  for (const node of ['n1', 'n2']) {
    await mkdir(`${directory}/${node}/run`, { recursive: true });
    await writeFile(`${directory}/${node}/run/crashes`, `${Math.floor(Date.now() / 1_000)}\n`.repeat(3));
  }
  const [n1, n2] = await cluster.startPair();
  async function picket(line: string, code = 0, node = 'n1'): Promise<string> {
    const ran = await runCli('picket', line.split(' '), { socket: cluster.socket(node) });
    expect(ran.code, `${line}: ${ran.stdout}${ran.stderr}`).toBe(code);
    return ran.stdout;
  }
  expect(await picket('status --check', 1)).toContain('only its core');
  for (const line of ['disable a', 'enable a', 'move a n2', 'standby n2', 'online n2', 'may-leave'])
    await picket(line);
  const text = await readFile(cluster.config, 'utf8');
  await writeFile(`${directory}/next.xml`, text.replace('config_version="1"', 'config_version="2"'));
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
