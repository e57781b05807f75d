/** The background copy of a snapshot appears in the status, and holds back whatever would end it. */

import { expect, test } from 'vitest';
import { SNAPSHOT_TARGET } from '#src/api/types/backups.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { check } from '#src/views/status/check.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';
import type { World } from '#test/simulator/world-type.ts';
import { cluster, command } from './commands.ts';

const shown = (world: World, node: number) =>
  statusOf(world, node).conditions?.filter(({ code }) => code.startsWith('snapshot.'));
const web = (world: World) => statusOf(world, 1).services.find(({ id }) => id.endsWith(':web'));
const ownerOf = (world: World): number => Number(web(world)?.owner?.at(-1));
const order = (world: World, verb: ServiceCommand['verb'], more = {}) =>
  asked(world, world.host(1).daemon?.service({ verb, service: web(world)?.id ?? '', ...more }));

const DELETION = {
  guest: 'web',
  target: SNAPSHOT_TARGET,
  state: 'done',
  pid: 0,
  startTicks: 0,
  since: 0,
} as const;
const deleted = (world: World) =>
  asked(world, world.host(1).daemon?.backups.report(DELETION)).then(() => world.run(200));

async function copying(world: World, node = ownerOf(world)) {
  const copy = command(world, node, SNAPSHOT_TARGET);
  await copy.report({ guest: 'web', state: 'running', percent: 40 });
  await world.run(3_000);
  return copy;
}

test('both nodes show the progress, which is neither a problem nor a backup', async () => {
  const world = await cluster();
  const before = check(statusOf(world, 1));
  const copy = await copying(world);
  await world.run(600_000);
  for (const node of [1, 2]) {
    expect(shown(world, node)).toMatchObject([
      { code: 'snapshot.copying', text: expect.stringContaining('40 %') },
    ]);
    expect(statusOf(world, node).backups).toBeUndefined();
  }
  expect(check(statusOf(world, 1))).toEqual(before);
  await copy.report({ guest: 'web', state: 'done' });
  expect([shown(world, 1), statusOf(world, 1).backups]).toEqual([[], undefined]);
});

test('the status claims no copy before the point in time', async () => {
  const world = await cluster();
  const copy = command(world, ownerOf(world), SNAPSHOT_TARGET);
  for (const [progress, text] of [
    [{}, 'may not have its point in time'],
    [{ percent: 0 }, 'is being copied'],
  ] as const) {
    await copy.report({ guest: 'web', state: 'running', ...progress });
    await world.run(15_000);
    for (const node of [1, 2]) expect(shown(world, node)?.[0]?.text).toContain(text);
  }
});

test('a stop, a move, a standby and a start are refused until the copy is complete', async () => {
  const world = await cluster();
  const copy = await copying(world);
  const refused = { code: 'INVAL', waitsFor: 'web' };
  for (const verb of ['migrate', 'relocate', 'restart', 'disable'] as const)
    expect(await order(world, verb)).toMatchObject(refused);
  const standby = world.host(1).daemon?.restrict({ verb: 'standby', node: web(world)?.owner ?? '' });
  expect(await asked(world, standby)).toMatchObject(refused);
  await copy.report({ guest: 'web', state: 'done' });
  expect(await order(world, 'disable')).toMatchObject({ code: 'SUCCESS' });
  await copying(world, 2);
  expect(await order(world, 'enable')).toMatchObject(refused);
});

test('a guest returns from a standby only after its copy', async () => {
  const world = await cluster();
  const home = web(world)?.owner ?? '';
  await asked(world, world.host(1).daemon?.restrict({ verb: 'standby', node: home }));
  await world.until(
    'the guest has moved',
    () => web(world)?.state === 'started' && web(world)?.owner !== home,
  );
  const copy = await copying(world);
  await asked(world, world.host(1).daemon?.restrict({ verb: 'online', node: home }));
  await world.run(120_000);
  expect(web(world)?.owner).not.toBe(home);
  await copy.report({ guest: 'web', state: 'done' });
  await world.until('the guest has returned', () => web(world)?.owner === home);
});

test('a rebalance leaves the guest where it is', async () => {
  const world = await cluster();
  const { id: service = '', owner } = web(world) ?? {};
  await copying(world);
  const moves = [{ service, to: owner === 'node1' ? 'node2' : 'node1' }];
  const { message } = await asked(world, world.host(1).daemon?.rebalance({ moves }));
  expect([web(world)?.owner, message]).toEqual([owner, expect.stringContaining('is being copied')]);
});

test('a failback waits for the copy', async () => {
  const world = await runningCluster({
    nodes: 2,
    domains: [prefers('second', 2, 1)],
    services: [{ ...guest('web'), domain: 'second', autoFailback: 'live', failbackDelay: 30_000 }],
  });
  world.host(2).powerOff();
  await world.until('the guest has failed over', () => ownerOf(world) === 1 && isWhole(world));
  const copy = await copying(world);
  await world.run(120_000);
  expect(ownerOf(world)).toBe(1);
  await copy.report({ guest: 'web', state: 'done' });
  await world.until('the guest has failed back', () => ownerOf(world) === 2);
});

test.each(['its process', 'its node'])(
  'the loss of %s is a warning until the snapshot is deleted',
  async (lost) => {
    const world = await cluster();
    const copy = await copying(world, 2);
    if (lost === 'its process') copy.kill();
    else world.host(2).powerOff();
    await world.until('the warning', () => shown(world, 1)?.[0]?.code === 'snapshot.failed');
    await world.run(60_000);
    expect(await order(world, 'restart')).toMatchObject({ code: 'SUCCESS' });
    await deleted(world);
    expect(shown(world, 1)).toEqual([]);
  },
);

test('a copy that a deletion has stopped causes no warning', async () => {
  const world = await cluster();
  const copy = await copying(world);
  await deleted(world);
  await copy.report({ guest: 'web', state: 'failed', error: 'the snapshot was deleted' });
  expect(shown(world, 1)).toEqual([]);
});
