/** `picket why` with real daemons explains a blocked failover, and its suggested failback command works verbatim. */

import { expect, test } from 'vitest';
import type { Why } from '#src/api/types/status.ts';
import { runCli } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { setFenceMode } from './fence-agent.ts';
import { bothAreMembers, createCluster } from './harness.ts';

test('explains a failed fence, and suggests the failback after the failover', async () => {
  const cluster = await createCluster();
  const [n1, n2] = await cluster.startPair();
  const socket = cluster.socket('n1');
  await setFenceMode(cluster.directory, 'refuses');
  n2.signal('SIGKILL');
  await n1.event('fence.failed', { node: 'n2' });
  const down = await runCli('picket', ['why', 'b'], { socket });
  expect(down.stderr).toBe('');
  expect(down.stdout).toMatch(
    /^service:b is in an unknown state since .*: it may still be running on n2, which is lost and not fenced yet; it will start on n1 as soon as/,
  );
  expect(down.stdout).toMatch(/fencing failed: .*Login failed/);
  expect(down.stdout).toContain(': picket confirm-down n2\n');

  await setFenceMode(cluster.directory, 'works');
  await n1.event('service.started', { service: 'service:b', node: 'n1' });
  await bothAreMembers(n1, await cluster.start('n2'));
  // A new member can run the service only after it has reported its probes.
  const [program = '', ...args] = await until('a suggestion', async () => {
    const { stdout } = await runCli('picket', ['why', 'b', '--json'], { socket });
    const { answers } = JSON.parse(stdout) as { readonly answers: readonly Why[] };
    return answers[0]?.next[0]?.steps[0]?.command;
  });
  expect([program, ...args]).toEqual(['picket', 'relocate', 'service:b', 'n2']);
  expect(await runCli(program, args, { socket })).toMatchObject({ code: 0 });
  expect((await runCli('picket', ['why', 'b'], { socket })).stdout).toMatch(/^service:b is running on n2 /);
});
