/** What status and doctor show with only the summary of the core. */
import { expect, test } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { PART_NAMES } from '#src/cluster/reporter/contract.ts';
import { clusterFindings } from '#src/views/doctor/cluster.ts';
import { statusText } from '#src/views/status/text.ts';
import { runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { World } from '#test/simulator/world-type.ts';

async function pair(): Promise<World> {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a' }, { name: 'b' }] });
  world.host(1).daemon?.breakParts(PART_NAMES);
  return world;
}

const text = (world: World) => statusText(statusOf(world, 1), { width: 300, palette: palette() });
const fencing = (world: World) =>
  clusterFindings(statusOf(world, 1), [statusOf(world, 1)]).filter(({ area }) => area === 'fencing');

async function failedFence(fault: Action): Promise<World> {
  const world = await pair();
  world.apply({ kind: 'device', node: 2, mode: 'fails' });
  world.apply(fault);
  await world.until('the fence has failed', () => statusOf(world, 1).waits.length > 0);
  return world;
}

test('the unknown readiness names its cause once', async () => {
  expect(text(await pair()).match(/the readiness check is unavailable/g)).toHaveLength(1);
});

test('doctor lists a lost node, and confirm-down is not offered during its first fence attempt', async () => {
  const world = await pair();
  world.apply({ kind: 'device', node: 2, mode: 'late', ms: 2_000 });
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('node2 is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
  expect(fencing(world)).toMatchObject([{ code: 'node.lost', severity: 'error' }]);
  expect(text(world)).not.toContain('confirm-down');
});

test('a failed fence has its cause and its remedy', async () => {
  const world = await failedFence({ kind: 'power-off', node: 2 });
  expect(text(world)).toMatch(
    /fencing failed.*Cause:.*verified that node2 is powered off.*picket confirm-down node2/s,
  );
  expect(fencing(world)).toMatchObject([{ code: 'fence.failed', severity: 'error' }]);
});

test('confirm-down is not offered while the host has power', async () => {
  const world = await failedFence({ kind: 'kill-daemon', node: 2, restart: false });
  expect(text(world)).toContain('node2 has power');
  expect(text(world)).not.toContain('confirm-down');
});
