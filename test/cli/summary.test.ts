/** The clients claim nothing that the core's summary cannot show. */
import { expect, test } from 'vitest';
import { atStake } from '#src/apps/cli/fencing/at-stake.ts';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { describeSubject } from '#src/apps/web/about.ts';
import { createLinkVerifier } from '#src/apps/web/cluster-links.ts';
import { questionFor } from '#src/apps/web/orders/questions.ts';
import { createClock } from '#src/host/clock.ts';
import { statusMetrics } from '#src/reporting/metrics/status-metrics.ts';
import { clusterFindings, healthyClusterAreas } from '#src/views/doctor/cluster.ts';
import { check } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { timingText } from '#src/views/status/timing.ts';
import { pageView } from '#src/views/web/page-view.ts';
import type { MemoryCluster } from '#test/api/memory-cluster.ts';
import { serve } from '#test/api/serve.ts';
import { confirmDown, statusOf } from '#test/cluster/support/cluster.ts';
import { guestOnEachNode } from '#test/cluster/support/guests.ts';
import { runCli } from './run-cli.ts';

const STYLE = { width: 200, palette: palette() };

async function withoutParts() {
  const world = await guestOnEachNode();
  for (const { daemon } of world.hosts) daemon?.breakParts();
  const served = await serve({ cluster: world.host(1).daemon as unknown as MemoryCluster });
  return { world, status: statusOf(world, 1), ...served };
}

test('no view reports health', async () => {
  const { status } = await withoutParts();
  expect(check(status).state).toBe('WARNING');
  expect(statusText(status, STYLE)).not.toContain('links up');
  expect(statusText(status, { ...STYLE, all: true })).toContain('unavailable');
  expect(timingText(status, STYLE)).toContain('unavailable');
  expect(pageView(status, [])).toMatchObject({ verdict: 'WARNING', isIncomplete: true });
  expect(healthyClusterAreas(status)).toEqual([]);
  expect(clusterFindings(status, [status])).toContainEqual(
    expect.objectContaining({ code: 'status.incomplete', severity: 'error' }),
  );
  const unknown = statusMetrics(status).filter(({ name }) => /waits|restarts|in_a_row/.test(name));
  expect(unknown.flatMap(({ samples }) => samples)).toEqual([]);
});

test('a lost node can be confirmed down, and no view advises starting it', async () => {
  const { world } = await withoutParts();
  world.power.setMode(2, 'fails');
  world.apply({ kind: 'power-off', node: 2 });
  await world.run(45_000);
  expect(check(statusOf(world, 1)).state).toBe('CRITICAL');
  await confirmDown(world, 1, 'node2');
  await world.until('the fence', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  const status = statusOf(world, 1);
  expect(statusText(status, STYLE)).not.toContain('systemctl');
  expect(JSON.stringify(clusterFindings(status, [status]))).not.toContain('systemctl');
});

test('the warning before a fence names a guest that is migrating to the node', async () => {
  const { world } = await withoutParts();
  void world.host(1).daemon?.service({ verb: 'migrate', service: 'service:a', node: 'node2' });
  await world.until('the migration', () => statusOf(world, 1).services[0]?.state === 'migrating');
  expect(atStake(statusOf(world, 1), 'node2')).toContain('service:a');
});

test('the web page offers its commands, confirms them, and reveals no fault without a link', async () => {
  const { client, status } = await withoutParts();
  expect((await describeSubject(client, 'service:a', status, undefined)).choices).not.toEqual([]);
  const order = { kind: 'restrict', command: { verb: 'online', node: 'node2' } } as const;
  expect(await questionFor(order, 'picket online node2', status, client, [])).toBeDefined();
  const verdict = await createLinkVerifier(client, createClock())(['token']);
  expect(verdict.kind).toBe('unverified');
  expect(JSON.stringify(verdict)).not.toContain('node1');
});

test.each(['fence_node -U', 'picket fences', 'picket drill node2 --yes'])(
  '%s fails with the cause',
  async (line) => {
    const { socketPath: socket } = await withoutParts();
    const [program = '', ...args] = line.split(' ');
    expect(await runCli(program, args, { socket })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('detailed status'),
    });
  },
);
