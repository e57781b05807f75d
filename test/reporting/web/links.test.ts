/** The links to the web page in the ledger: a revocation holds through every absence, split and merge. */
import { expect, test } from 'vitest';
import type { ClusterLinks } from '#src/api/types/web-links.ts';
import { createCleaner } from '#src/config/secrets/cleaner.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { LedgerRecord } from '#src/membership/types.ts';
import { MAX_LINKS, removals } from '#src/reporting/web/records.ts';
import {
  asked,
  confirmDown,
  eventsOf,
  isWhole,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const HOUR = 3_600_000;
const HASH = 'ab'.repeat(32);
const IDS = { alice: 'aaaaaaaa', bob: 'bbbbbbbb', carol: 'cccccccc' };

const linksOn = (world: World, node: number) => world.host(node).daemon?.webLinks;
const list = (world: World, node: number): Promise<ClusterLinks> =>
  asked(world, linksOn(world, node)?.list());
const revoke = (world: World, node: number, match: string) =>
  asked(world, linksOn(world, node)?.revoke({ match, by: 'root' }));
const messages = (world: World, node: number) =>
  eventsOf(world, node).flatMap(({ name, message }) => (name.startsWith('web.') ? message : []));

function issue(world: World, node: number, who: keyof typeof IDS, length = HOUR) {
  const expires = Math.round(statusOf(world, node).at + length);
  const link = { id: IDS[who], who, right: 'command', by: 'root', expires, tokenHash: HASH } as const;
  return asked(world, linksOn(world, node)?.issue(link));
}

/** The people whom the node admits, at least for reading. */
async function admitted(world: World, node: number): Promise<readonly string[]> {
  const { quorum, links, suspended } = await list(world, node);
  return links.flatMap(({ id, who }) => (quorum === 'absent' || suspended.includes(id) ? [] : who));
}

async function withLinks(nodes: number): Promise<World> {
  const world = await runningCluster({ nodes, services: [] });
  expect(await issue(world, 1, 'alice')).toMatchObject({ code: 'SUCCESS' });
  expect(await issue(world, 2, 'bob')).toMatchObject({ code: 'SUCCESS' });
  return world;
}

async function runsAlone(world: World, node: number): Promise<void> {
  await world.until(
    'the node is alone',
    () => world.host(node).daemon?.activeView?.members.length === 1,
    HOUR,
  );
}

/** The node's fence fails, so that it stays off. */
async function fail(world: World, node: number): Promise<void> {
  world.apply({ kind: 'device-path', node, by: 3 - node, up: false });
  world.apply({ kind: 'power-off', node });
  await runsAlone(world, 3 - node);
}

async function boot(world: World, node: number): Promise<void> {
  world.host(node).powerOn();
  await world.until('the daemon runs', () => world.host(node).daemon !== undefined);
}

test('every node lists a link and reports its events, but no hash', async () => {
  const world = await withLinks(2);
  const { links } = await list(world, 1);
  expect(await asked(world, linksOn(world, 2)?.revoke({ by: 'erika' }))).toMatchObject({
    revoked: [IDS.bob],
  });
  const activity = { id: IDS.alice, who: 'alice', right: 'command', by: 'root', expires: 1 } as const;
  await linksOn(world, 2)?.record({ ...activity, kind: 'command', detail: 'picket lock' });
  await world.run(1_000);
  expect(links.map(({ node }) => node)).toEqual(['node1', 'node2']);
  // `picket report` contains the ledger.
  expect(JSON.stringify(createCleaner([], () => false).document(links))).not.toContain(HASH);
  for (const node of [1, 2]) {
    expect(await admitted(world, node)).toEqual(['alice']);
    expect(messages(world, node)).toEqual([
      'root issued the web link aaaaaaaa to alice',
      'root issued the web link bbbbbbbb to bob',
      'the web link bbbbbbbb of bob was revoked by erika',
      'alice ran picket lock from the web page of node2 (link aaaaaaaa, issued by root)',
    ]);
    expect(JSON.stringify([eventsOf(world, node), statusOf(world, node)])).not.toContain(HASH);
  }
});

test.each([1, 2])('node %i never admits a link that was revoked while it was down', async (node) => {
  const world = await withLinks(2);
  await fail(world, node);
  expect(await admitted(world, 3 - node)).toEqual(['alice', 'bob']);
  expect(await revoke(world, 3 - node, 'alice')).toMatchObject({
    warning: expect.stringContaining(`node${node}`),
  });
  await boot(world, node);
  while (!isWhole(world)) {
    expect(await admitted(world, node)).not.toContain('alice');
    await world.run(50);
  }
  for (const one of [1, 2]) expect(await admitted(world, one)).toEqual(['bob']);
  expect(messages(world, 3 - node)).toHaveLength(3);
});

/** Starts the node while its peer is off and cannot be fenced. */
async function bootAlone(world: World, node: number): Promise<void> {
  await boot(world, node);
  await world.run(120_000);
  await confirmDown(world, node, `node${3 - node}`);
  await runsAlone(world, node);
  await world.run(5_000);
}

test('the last survivor suspends the earlier links until its peer returns', async () => {
  const world = await withLinks(2);
  await fail(world, 2);
  await confirmDown(world, 1, 'node2');
  await world.run(5_000);
  world.apply({ kind: 'device-path', node: 1, by: 2, up: false });
  world.apply({ kind: 'power-off', node: 1 });
  await bootAlone(world, 2);
  expect(await admitted(world, 2)).toEqual([]);
  expect(await revoke(world, 2, 'alice')).toMatchObject({ revoked: [IDS.alice] });
  world.apply({ kind: 'power-off', node: 2 });
  await boot(world, 1);
  await world.run(120_000);
  expect(await issue(world, 1, 'carol')).toMatchObject({ code: 'SUCCESS' });
  expect(await admitted(world, 1)).toEqual(['carol']);
  await boot(world, 2);
  await world.until('the cluster is whole', () => isWhole(world), HOUR);
  for (const node of [1, 2]) expect(await admitted(world, node)).toEqual(['bob', 'carol']);
});

test('a minority stops admitting links, and the revocations of both sides survive the merge', async () => {
  const world = await withLinks(3);
  await issue(world, 1, 'carol');
  for (const by of [1, 2]) world.apply({ kind: 'device-path', node: 3, by, up: false });
  world.apply({ kind: 'split', groups: [[1, 2], [3]] });
  await runsAlone(world, 3);
  expect(await list(world, 3)).toMatchObject({ quorum: 'recent' });
  expect(await issue(world, 3, 'carol')).toMatchObject({ code: 'QUORUM' });
  await world.run(75_000);
  expect(await admitted(world, 3)).toEqual([]);
  expect(await revoke(world, 1, 'alice')).toMatchObject({ code: 'SUCCESS' });
  expect(await revoke(world, 3, IDS.bob)).toMatchObject({ code: 'SUCCESS' });
  world.apply({ kind: 'heal' });
  for (const by of [1, 2]) world.apply({ kind: 'device-path', node: 3, by, up: true });
  await world.until('the cluster is whole', () => isWhole(world), HOUR);
  for (const node of [1, 2, 3]) expect(await admitted(world, node)).toEqual(['carol']);
});

test('the number of links is limited, and expired or revoked links make room', async () => {
  const world = await runningCluster({ nodes: 2, services: [] });
  const expires = Math.round(statusOf(world, 1).at + 30_000);
  const link = { who: 'script', right: 'look', by: 'root', expires, tokenHash: HASH } as const;
  const ids = Array.from({ length: MAX_LINKS }, (_, index) => String(index).padStart(8, '0'));
  await asked(world, Promise.all(ids.map(async (id) => linksOn(world, 1)?.issue({ ...link, id }))));
  expect(await issue(world, 2, 'alice')).toMatchObject({ code: 'FAIL' });
  await revoke(world, 1, '00000000');
  await world.run(1_000);
  expect(await issue(world, 2, 'alice')).toMatchObject({ code: 'SUCCESS' });
  await world.run(30_000);
  expect(await issue(world, 2, 'bob')).toMatchObject({ code: 'SUCCESS' });
  expect(await admitted(world, 2)).toEqual(['alice', 'bob']);
});

test.each([
  [false, 5, []],
  [true, 5, []],
  [false, 20, []],
  [true, 20, ['web-link:a', 'web-revoked:b']],
])('with all nodes present: %s, at time %i, the records %j are removed', (isComplete, now, keys) => {
  const records = ['web-link:a', 'web-revoked:b'].map((key) => ({ key, value: { expires: 10 } }));
  expect([...removals(toLedger(records as LedgerRecord[]), now, isComplete).keys()]).toEqual(keys);
});

test("a restart of the survivor's parts suspends no link, and repeats no event", async () => {
  const world = await withLinks(2);
  world.apply({ kind: 'restart-daemon', node: 1 });
  await world.run(10_000);
  await fail(world, 2);
  await revoke(world, 1, 'alice');
  world.host(1).daemon?.restartParts();
  expect(await admitted(world, 1)).toEqual(['bob']);
  expect(messages(world, 1).filter((text) => text.includes('revoked'))).toHaveLength(1);
});

test('a node admits nobody while its part is down, and then reports the revocation that it missed', async () => {
  const world = await withLinks(2);
  const repair = world.host(2).daemon?.breakParts(['web']);
  await expect(linksOn(world, 2)?.list()).rejects.toMatchObject({ problem: { status: 503 } });
  await revoke(world, 1, 'alice');
  repair?.();
  await world.run(10_000);
  expect(await admitted(world, 2)).toEqual(['bob']);
  expect(messages(world, 2)).toEqual(messages(world, 1));
});
