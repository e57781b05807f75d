import { expect, test } from 'vitest';
import type { Interfaces } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { GuestNetworks } from '#src/cluster/base/node-deps.ts';
import { createInterfaceWatch } from '#src/cluster/health/interface-watch.ts';

test.each([
  ['bond', ['network.unknown']],
  ['bridge', []],
])('the warnings while ip fails on a host with a %s and no guests', (kind, codes) => {
  let now = 0;
  let interfaces: Interfaces | undefined = [{ name: 'lan', kind, flags: [], addresses: [] }];
  const deps = {
    self: 1,
    nodeName: () => 'node1',
    clock: { now: () => now },
    config: () => ({ health: [] }),
    ports: { network: { current: () => interfaces } },
  };
  const guests = { known: () => [] };
  const watch = createInterfaceWatch(deps as unknown as NodeContext, guests as unknown as GuestNetworks);
  expect(watch.warnings?.()).toEqual([]);
  interfaces = undefined;
  expect(watch.warnings?.()).toEqual([]);
  now += 20_000;
  expect(watch.warnings?.().map(({ code }) => code)).toEqual(codes);
});
