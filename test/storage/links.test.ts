/** The link and the shared secret of a DRBD resource. */
import { expect, test } from 'vitest';
import { diskCreate, diskInit, nodeRebuild } from './commands.ts';
import type { World } from './model/state.ts';
import { bareWorld, populatedWorld, replaceServer, succeed } from './worlds.ts';

const [LAN, CABLE] = ['192.0.2.', '198.51.100.'];

function filesOf({ hosts }: World, name: string) {
  return hosts.map(({ files }) => files.get(`/etc/drbd.d/${name}.res`));
}

/** The network of each host's connection, or its state if it is not connected. */
function networksOf({ hosts }: World, name: string): readonly (string | undefined)[] {
  return hosts.map(({ resources }) => {
    const { network, addresses = [] } = resources.get(name) ?? {};
    return network === 'Connected' ? addresses[0]?.replace(/\d+:\d+$/, '') : network;
  });
}

test("without a role, the first disk avoids the guests' bridge although that link is last", async () => {
  const world = bareWorld();
  world.clusterXml = world.clusterXml.replace(/(<link name="lan"\/>)(<link name="cable"\/>)/, '$2$1');
  await succeed(world, diskInit('drbd'));
  const { output } = await succeed(world, diskCreate('new'));
  expect(networksOf(world, 'new')).toEqual([CABLE, CABLE]);
  expect(output.join('\n')).toContain('Connect 198.51.100.1 and 198.51.100.2 (link cable)');
});

test('the role takes precedence over the other disks, and --link over the role', async () => {
  const world = await populatedWorld();
  world.clusterXml = world.clusterXml.replace('name="lan"', '$& role="replication"');
  await succeed(world, diskCreate('one'));
  await succeed(world, diskCreate('two', '2G', 'cable'));
  expect([...networksOf(world, 'one'), ...networksOf(world, 'two')]).toEqual([LAN, LAN, CABLE, CABLE]);
});

test('each disk has its own secret, which only root can read and which a rebuild preserves', async () => {
  const world = await populatedWorld();
  const outcomes = [await succeed(world, diskCreate('new'))];
  replaceServer(world);
  outcomes.push(await succeed(world, nodeRebuild()));
  const files = ['web', 'new'].flatMap((name) => filesOf(world, name));
  const [web = '', webPeer, other = '', otherPeer] = files.map(
    (file) => /cram-hmac-alg sha256;\s+shared-secret "(\w{48})";/.exec(file?.content ?? '')?.[1],
  );
  expect([webPeer, otherPeer]).toEqual([web, other]);
  expect(other).not.toBe(web);
  expect(files.map((file) => file?.mode)).toEqual([0o600, 0o600, 0o600, 0o600]);
  expect(JSON.stringify(outcomes)).not.toMatch(new RegExp(`${web}|${other}`));
});
