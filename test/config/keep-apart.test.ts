/** `keep_apart` takes a list of groups. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { runningCluster } from '#test/cluster/support/cluster.ts';
import { places } from '#test/cluster/support/guests.ts';

function load(guests: string): ReturnType<typeof loadConfig> {
  const nodes =
    '<fence_daemon allow_none="yes"/><clusternodes><clusternode name="n" nodeid="1"><address ip="10.0.0.1"/></clusternode></clusternodes>';
  return loadConfig(`<cluster name="c" config_version="1">${nodes}<rm>${guests}</rm></cluster>`, 'f', agents);
}

test.each(['x y', 'x,y', ' x,\r\n\ty x'])('%j lists two groups', (list) => {
  expect(load(`<vm name="a" keep_apart="${list}"/>`).config?.services[0]?.keepApart).toBe('x y');
});

test.each([
  ['<vm name="a" keep_apart="x vm:b"/>', 'keep_apart "vm:b" is invalid'],
  [
    '<vm name="a" keep_apart="x y" depend="vm:b"/><vm name="b" keep_apart="z y"/>',
    'both have keep_apart="y"',
  ],
])('%s is refused', (guests, message) => {
  expect(load(guests).problems.filter(({ severity }) => severity === 'error')).toMatchObject([
    { message: expect.stringContaining(message) },
  ]);
});

test('a service avoids all its groups, whose members may share a node', async () => {
  const services = Object.entries({ a: 'x y', b: 'x', c: 'y' }).map(([name, keepApart]) => ({
    name,
    keepApart,
  }));
  expect(places(await runningCluster({ nodes: 2, services }))).toBe('1 2 2');
});
