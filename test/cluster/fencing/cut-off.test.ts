/** How a node in a two-node cluster detects that it is the isolated one. */
import { expect, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { findCutOff } from '#src/cluster/fencing/cut-off.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const WEB = '10.9.0.80';
const LINKS = ['10.0.0.1', '10.1.0.1'];

function find(
  carriers: Readonly<Record<string, boolean>>,
  {
    address,
    ping,
  }: { readonly address?: string; readonly ping?: 'answers' | 'silent' | 'dead for long' } = {},
) {
  const plain = clusterConfig({ nodes: 2, services: [{ name: 'web' }] });
  const [web] = plain.services;
  const resource = {
    ...web?.resources[0],
    type: 'ip',
    attributes: { address: `${address}/24` },
  } as ResourceConfig;
  const services = web === undefined || address === undefined ? [] : [{ ...web, resources: [resource] }];
  const code = ping === 'answers' ? 0 : 1;
  return findCutOff({
    config: { ...plain, services },
    self: 1,
    ping: { answering: () => (ping === undefined || ping === 'dead for long' ? [] : ['10.0.0.254']) },
    commands: { run: async () => ({ kind: 'exited', code, stdout: '', stderr: '' }) } as unknown as Commands,
    network: { carrier: (one) => carriers[one], refresh: async () => {} },
  });
}
const links = (...has: readonly boolean[]) =>
  Object.fromEntries(LINKS.map((link, at) => [link, has[at] ?? true]));

test.each<[string, Parameters<typeof find>, string | undefined]>([
  ['all links have a carrier', [links(true, true)], undefined],
  ['one heartbeat link without carrier', [links(false, true)], undefined],
  ['no heartbeat link with carrier', [links(false, false)], 'no heartbeat link has a carrier on this node'],
  [
    'no carrier on the client interface',
    [{ ...links(true, true), [WEB]: false }, { address: WEB }],
    `the interface for ${WEB} has no carrier on this node`,
  ],
  [
    'direct links lose their carrier, but the client interface is up',
    [{ ...links(false, false), [WEB]: true }, { address: WEB }],
    undefined,
  ],
  ['a ping target that responds', [links(true, true), { ping: 'answers' }], undefined],
  [
    'a ping target that stopped responding',
    [links(true, true), { ping: 'silent' }],
    'this node can no longer reach 10.0.0.254',
  ],
  [
    'a ping target that has been unreachable for a long time',
    [links(true, true), { ping: 'dead for long' }],
    undefined,
  ],
])('%s', async (_, input, sign) => expect((await find(...input)).sign).toBe(sign));

test('only a responding ping target proves that this node is not isolated', async () => {
  const reached = async (...input: Parameters<typeof find>): Promise<boolean> =>
    (await find(...input)).reached;
  expect(await reached(links(true, true))).toBe(false);
  expect(await reached(links(true, true), { ping: 'dead for long' })).toBe(false);
  expect(await reached(links(true, true), { ping: 'silent' })).toBe(false);
  expect(await reached(links(true, true), { ping: 'answers' })).toBe(true);
});
