/** Results, refusals and advice name the other services that a move restarts. */
import { expect, test } from 'vitest';
import type { ServiceVerb } from '#src/api/types/commands.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guest, places } from '#test/cluster/support/guests.ts';
import type { World } from '#test/simulator/world-type.ts';

function group(): Promise<World> {
  const member = { keepTogether: 'infra', depend: ['service:store'] };
  const services = [
    { name: 'store', keepTogether: 'infra' },
    { name: 'stats', ...member },
    { ...guest('app', { migrate: 'never' }), ...member },
  ];
  return runningCluster({ nodes: 2, services });
}

async function command(world: World, verb: ServiceVerb, service: string): Promise<string> {
  return (await asked(world, world.host(2).daemon?.service({ verb, service }))).message;
}

test('a refused migration and the suggested relocation name the rest of the group', async () => {
  const world = await group();
  const others = 'also restarts service:store, service:stats';
  expect(await command(world, 'migrate', 'app')).toContain(`on node2, which ${others}, run: picket relocate`);
  expect(await command(world, 'relocate', 'app')).toBe(
    `service:app is now running on node2. The move ${others}`,
  );
  await world.until('the group has moved', () => places(world) === '2 2 2');
});

test('the advice to clear a failed start names the guests that it restarts', async () => {
  const world = await group();
  world.apply({ kind: 'behave', service: 'service:stats', node: 1, operation: 'start', manner: 'fail' });
  await command(world, 'restart', 'stats');
  await world.run(60_000);
  expect(JSON.stringify(statusOf(world, 2).readiness)).toContain(
    'which also restarts service:app: picket relocate service:store node1',
  );
});
