/** Determines from an address which link leads to a gateway or a fence device. */
import { expect, test } from 'vitest';
import { linkTo } from '#src/sim/whatif/surroundings.ts';

function nodes(...links: readonly string[]): Parameters<typeof linkTo>[1] {
  const addresses = (id: number) =>
    links.map((net, index) => ({ link: `l${index}`, ip: `${net}${id}`, port: 694 }));
  return {
    nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1, fence: [], addresses: addresses(id) })),
  };
}

test.each([
  ['10.20.255.254', ['10.20.0.', '10.10.0.'], 0],
  ['10.10.51.1', ['10.20.0.', '10.10.0.'], 1],
  ['10.0.1.254', ['10.0.0.', '10.0.1.'], 1],
  ['192.168.9.1', ['10.20.0.', '10.10.0.'], undefined],
  ['10.0.128.1', ['10.0.0.', '10.0.1.'], undefined],
  ['fd00:1::fe', ['fd00:1::', 'fd00:2::'], 0],
  ['fd00:1::fe', ['10.0.0.', 'fd00:1:0:0:0:0:0:'], 1],
  ['fe80::1%eth0', ['fd00:1::', 'fd00:2::'], undefined],
  ['bmc1.example', ['10.0.0.', '10.0.1.'], undefined],
  ['', ['10.0.0.', '10.0.1.'], undefined],
] as const)('%s with nodes in %j', (address, links, link) => {
  expect(linkTo(address, nodes(...links))).toBe(link);
});
