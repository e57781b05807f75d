/** An alert is read far from its sender, so the error of a fence device names the node that used the device. */
import { expect, test } from 'vitest';
import { statesOf } from '#src/views/derived/states.ts';
import { runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { MINUTE, startAlertedPair } from './alerted-pair.ts';

test('the alerts about a broken fence device and a failed fence name the node that cannot fence', async () => {
  const pair = await startAlertedPair({ ...AS_IN_THE_GUIDE, guests: 1 }, 1);
  const problems = () => pair.alerts.flatMap((alert) => alert.problems);
  const textOf = (code: string) => problems().find((one) => one.code === code)?.text;
  pair.world.power.setMode(1, 'fails');
  await pair.until('the alert about the device', () => textOf('fence.unarmed') !== undefined, 30 * MINUTE);
  pair.world.apply({ kind: 'power-off', node: 1 });
  await pair.until('the alert about the fence', () => textOf('fence.failed') !== undefined, 5 * MINUTE);
  expect(textOf('fence.unarmed')).toMatch(/^node1 cannot be fenced: node2 cannot use /);
  expect(textOf('fence.failed')).toMatch(/^node1 is lost, and fencing failed: on node2, .*timed out/);
  expect(JSON.stringify(pair.alerts)).not.toContain('this node');
});

test('every member attributes the errors of the coordinator and of its helper to the right node', async () => {
  const world = await runningCluster({ nodes: 3, services: [{ name: 'web' }] });
  world.power.setMode(3, 'fails');
  world.apply({ kind: 'power-off', node: 3 });
  const causes = (node: number) => {
    const status = statusOf(world, node);
    return ['fence.failed', 'fence.unarmed'].map(
      (code) => [...(status.conditions ?? []), ...statesOf(status)].find((one) => one.code === code)?.cause,
    );
  };
  await world.until('the helper has failed', () => causes(2)[0]?.includes('from node2:') === true);
  const named = expect.stringMatching(/on node1, .*timed out.*; from node2: .*timed out/);
  for (const node of [1, 2]) expect(causes(node)).toEqual([named, named]);
});
