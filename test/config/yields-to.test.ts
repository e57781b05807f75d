/** The errors of `yields_to`. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';

function load(services: string): ReturnType<typeof loadConfig> {
  const nodes =
    '<fence_daemon allow_none="yes"/><clusternodes><clusternode name="n" nodeid="1"><address ip="10.0.0.1"/></clusternode></clusternodes>';
  return loadConfig(
    `<cluster name="c" config_version="1">${nodes}<rm>\n${services}</rm></cluster>`,
    'f',
    agents,
  );
}

test.each([
  ['<vm name="a" yields_to="prod"/><vm name="prod"/>', 'unknown service "prod"', 'did you mean "vm:prod"'],
  ['<vm name="a" yields_to="vm:a"/>', 'cannot yield to itself', 'name the more important'],
  ['<vm name="a" yields_to="vm:b"/><vm name="b" yields_to="vm:a"/>', 'vm:a -> vm:b -> vm:a', 'keep_apart'],
  [
    '<vm name="a" yields_to="vm:b"/><vm name="b" depend="vm:a" depend_mode="soft"/>',
    'circular',
    'remove one',
  ],
  [
    '<vm name="a" yields_to="vm:b" depend="vm:c"/><vm name="b" depend="vm:c"/><vm name="c"/>',
    'same node as vm:b',
    'remove one',
  ],
  [
    '<vm name="a" yields_to="vm:b" keep_together="g"/><vm name="b" keep_together="g"/>',
    'same node as vm:b',
    'remove one',
  ],
  ['<service name="a" instances="all" yields_to="vm:b"/><vm name="b"/>', 'cannot yield', 'domains'],
  [
    '<vm name="a" yields_to="service:b"/><service name="b" instances="all"/>',
    'no service can yield to it',
    'domains',
  ],
])('%s is refused', (services, message, hint) => {
  expect(load(services).problems.filter(({ severity }) => severity === 'error')).toMatchObject([
    { line: 2, message: expect.stringContaining(message), hint: expect.stringContaining(hint) },
  ]);
});

test('both services may use the same per-node storage, and other services keep the model of earlier releases', () => {
  const { config } = load(
    '<service name="s" instances="all"/><vm name="a" depend="service:s" yields_to="vm:b"/><vm name="b" depend="service:s"/>',
  );
  expect(JSON.stringify(config?.services).match(/"yieldsTo":[^\]]*\]/g)).toEqual(['"yieldsTo":["vm:b"]']);
});
