/** A key rotation disturbs nothing, and can be interrupted at any step. */
import { expect, test } from 'vitest';
import { parseKeys } from '#src/config/key-file.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { sample } from '#test/runner/full-length.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { type Operator, operate, watchServices } from './steps.ts';

const PATH = '/etc/picket/key';
const OLD = '07'.repeat(32);

async function cluster(plan: Partial<ClusterPlan> = {}, seed = 1): Promise<World> {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a' }, { name: 'b' }], ...plan }, seed);
  for (const { disk } of world.hosts) disk.put(PATH, Buffer.from(`${OLD}\n`));
  return world;
}

const rotates = (at: number): Operator => ({
  at,
  request: (daemon, started) => daemon.rolling.rotateKey({ started }),
});

function keysOn(world: World): readonly (readonly string[])[] {
  return world.hosts.map(({ disk }) => {
    const parsed = parseKeys(Buffer.from(disk.files.get(PATH)?.now ?? []).toString(), PATH);
    return parsed.ok ? parsed.keys.map(({ secret }) => Buffer.from(secret).toString('hex')) : [];
  });
}

function expectOneNewKey(world: World): void {
  const key = keysOn(world)[0]?.[0];
  expect(key).not.toBe(OLD);
  expect(keysOn(world)).toEqual(world.hosts.map(() => [key]));
}

const INTERRUPTIONS = [2, 3].flatMap((nodes) =>
  Array.from({ length: 2 * nodes + 1 }, (_, index) =>
    [1, 2].map((at) => ({ nodes, steps: index + 1, at })),
  ).flat(),
);

test.each(sample(INTERRUPTIONS, 3))(
  '$nodes nodes: node $at finishes a rotation that was killed after $steps steps',
  async ({ nodes, steps, at }) => {
    const world = await cluster({ nodes }, steps);
    const undisturbed = watchServices(world);
    await operate(world, [rotates(1)], steps);
    // Daemons that restart now can communicate, because every file has the first key of every other file.
    for (const keys of keysOn(world)) for (const [first] of keysOn(world)) expect(keys).toContain(first);
    if (at === 2) await undisturbed();
    expect(await operate(world, [rotates(at)])).toMatchObject([{ state: 'done' }]);
    expectOneNewKey(world);
    await undisturbed();
  },
);

test.each([1, 2, 3, 4, 5])('concurrent rotations agree on one key (seed %i)', async (seed) => {
  const world = await cluster({ nodes: 3 }, seed);
  const undisturbed = watchServices(world);
  const results = await operate(world, [1, 2, 3].map(rotates));
  expect(results.map((result) => result?.state)).toEqual(['done', 'done', 'done']);
  expectOneNewKey(world);
  await undisturbed();
});

test('an interrupted rotation is a warning until it is finished, even after a daemon restart', async () => {
  const world = await cluster();
  const undisturbed = watchServices(world);
  const warnings = () => statusOf(world, 1).warnings;
  await operate(world, [rotates(1)], 4);
  world.apply({ kind: 'restart-daemon', node: 2 });
  await undisturbed();
  expect(warnings()).toEqual([expect.stringMatching(/node2 still accepts the old key.*picket key rotate/)]);
  await operate(world, [rotates(1)]);
  await undisturbed();
  expect(warnings()).toEqual([]);
  const events = await asked(world, Promise.resolve(world.host(2).daemon?.events(0)));
  expect(events?.filter(({ name }) => name === 'key.rotated')).toHaveLength(1);
});

test('a key that reached only one node is discarded by the next rotation', async () => {
  const world = await cluster();
  const undisturbed = watchServices(world);
  world.host(2).disk.writes = 'fail';
  expect(await operate(world, [rotates(1)])).toMatchObject([{ state: 'refused' }]);
  world.host(2).disk.writes = 'ok';
  expect(keysOn(world).map((keys) => keys.length)).toEqual([2, 1]);
  expect(await operate(world, [rotates(2)])).toMatchObject([{ state: 'done' }]);
  expectOneNewKey(world);
  await undisturbed();
});

test.each([
  ['auth 1\n1 sha1 topsecret\n', 'line 1'],
  [`1 ${'08'.repeat(32)}\n`, 'differs from the keys in use'],
])('a key file that was replaced with %j prevents a rotation', async (text, cause) => {
  const world = await cluster();
  world.host(2).disk.put(PATH, Buffer.from(text));
  const [result] = await operate(world, [rotates(1)]);
  expect(result).toMatchObject({ state: 'refused', message: expect.stringContaining(cause) });
  expect(JSON.stringify(result)).not.toMatch(/topsecret|0808/);
  expect(keysOn(world)[0]).toEqual([OLD]);
});

test('an offline node prevents a rotation', async () => {
  const world = await cluster();
  await asked(world, world.host(2).leave());
  expect(await operate(world, [rotates(1)])).toMatchObject([
    { state: 'refused', problems: [expect.stringContaining('node2 is offline')] },
  ]);
  expect(keysOn(world)).toEqual([[OLD], [OLD]]);
});

test('an unreachable witness prevents a rotation', async () => {
  const witness = { host: '10.0.0.250', port: 694, votes: 1 };
  const world = await cluster({ quorum: { twoNode: false, expectedVotes: 3, witness } });
  world.witness.setUp(false);
  await world.run(6_000);
  expect(await operate(world, [rotates(1)])).toMatchObject([
    { state: 'refused', message: expect.stringContaining('does not respond') },
  ]);
});
