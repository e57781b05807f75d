/** Which networks are treated as shared. */
import { expect, test } from 'vitest';
import type { Command, CommandOutcome } from '#src/base/ports.ts';
import { isSharedNetwork } from '#src/preflight/shared-network.ts';

const DEVICES = [
  { ifname: 'br0', linkinfo: { info_kind: 'bridge' }, addr_info: [{ local: '10.0.0.1' }] },
  { ifname: 'cable', addr_info: [{ local: '10.0.1.1' }, { local: 'fd00::1' }] },
  { ifname: 'office', addr_info: [{ local: '10.0.2.1' }] },
  { ifname: 'direct', addr_info: [{ local: '10.0.3.1' }] },
  { ifname: 'macvtap0', link: 'direct', linkinfo: { info_kind: 'macvtap' } },
].map(({ addr_info = [], ...device }) => ({
  ...device,
  flags: [],
  addr_info: addr_info.map((one) => ({ ...one, prefixlen: 24 })),
}));
const ROUTES: Readonly<Record<string, object>> = {
  '10.0.0.2': { dev: 'br0', prefsrc: '10.0.0.1' },
  '10.0.1.2': { dev: 'cable', prefsrc: '10.0.1.1' },
  'fd00::2': { dev: 'cable', prefsrc: 'fd00::1' },
  '10.0.2.2': { dev: 'office', prefsrc: '10.0.2.1' },
  '10.0.3.2': { dev: 'direct', prefsrc: '10.0.3.1' },
  '10.9.0.2': { dev: 'cable', prefsrc: '10.0.1.1', gateway: '10.0.1.254' },
};

/** A host on which `ip` fails if its arguments contain `failing`. */
function host(failing = '') {
  async function run({ args }: Command): Promise<CommandOutcome> {
    const routes = args.includes('get') ? [ROUTES[args.at(-1) ?? '']] : [{ dev: 'office' }];
    const stdout = JSON.stringify(args.includes('address') ? DEVICES : routes);
    return { kind: 'exited', code: args.includes(failing) ? 2 : 0, stdout, stderr: '' } as CommandOutcome;
  }
  return { commands: { run } };
}

test.each([
  ['10.0.1.2', false],
  ['fd00::2', false],
  ['10.0.0.2', true],
  ['10.0.2.2', true],
  ['10.0.3.2', true],
  ['10.9.0.2', true],
  ['n2', true],
])('the network of %s is shared: %s', async (address, expected) => {
  expect(await isSharedNetwork(host(), address)).toBe(expected);
});

test.each(['get', 'address', 'default'])(
  'a failure of ip %s does not prove a private network',
  async (one) => {
    expect(await isSharedNetwork(host(one), '10.0.1.2')).toBe(true);
  },
);
