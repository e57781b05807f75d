/** A basic failover. This also tests the harness that the other tests in this directory use. */
import { stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { createCluster } from './harness.ts';

test('each service runs once, on its preferred node, and fails over when that node dies', async () => {
  const cluster = await createCluster();
  const [n1, n2] = await cluster.startPair();
  const log = `${dirname(cluster.socket('n1'))}/process/service.frozen.it.log`;
  await writeFile(log, 'a line of a program that writes much\n'.repeat(50_000));
  expect((await n1.status()).nodes.map(({ standing }) => standing)).toEqual(['member', 'member']);
  const [a] = await cluster.processes('service:a');
  const [b] = await cluster.processes('service:b');
  expect([a, b]).toEqual([expect.stringMatching(/^n1 /), expect.stringMatching(/^n2 /)]);
  n2.signal('SIGKILL');
  await n1.event('service.started', { service: 'service:b', node: 'n1' });
  expect(await cluster.processes('service:a')).toEqual([a]);
  expect(await cluster.processes('service:b')).toEqual([expect.stringMatching(/^n1 /)]);
  // The power-on may already have followed.
  expect((await cluster.powerCommands()).filter((call) => call !== 'on n2')).toEqual(['off n2']);
  await until('the long log is rotated', () => stat(`${log}.1`).catch(() => undefined));
  expect((await stat(log)).size).toBe(0);
});
