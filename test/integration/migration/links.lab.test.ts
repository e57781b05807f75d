/** The link over which a guest's memory is sent, according to the counters of the target's interfaces. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { withReplicationLink } from '#src/config/edit/replication-role.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';

const NETWORKS = ['lan0', 'lan1'] as const;
const FILL_MIB = 8;

const missing = await libvirtMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts({ g1: { home: 'n1', fill: FILL_MIB } }, { deadtime: LONG_DEADTIME });
  const control = await hosts.control('n1');
  const second = (await control.status()).nodes[0]?.links[1]?.name ?? '';
  const edited = withReplicationLink((await control.config.show()).text, second);
  if ('problem' in edited) throw new Error(edited.problem);
  const request = { text: edited.text, name: 'cluster.xml', who: 'test', why: 'role' };
  expect(await control.config.push(request)).toMatchObject({ ok: true });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

interface Counters {
  readonly addr_info: readonly { readonly local: string }[];
  readonly stats64: { readonly rx: { readonly bytes: number } };
}

async function receivedBytes(node: string): Promise<readonly number[]> {
  const { stdout } = await hosts.lab.exec(node, ['ip', '-json', '-stats', 'address', 'show']);
  const interfaces = JSON.parse(stdout) as readonly Counters[];
  return NETWORKS.map((network) => {
    const ip = hosts.lab.address(node, network);
    return interfaces.find((one) => one.addr_info.some(({ local }) => local === ip))?.stats64.rx.bytes ?? 0;
  });
}

test.skipIf(missing).each([
  ['both links work', undefined, 'lan1'],
  ['the LAN cable is pulled', 'lan0', 'lan1'],
  ['the replication cable is pulled', 'lan1', 'lan0'],
] as const)('a guest migrates while %s', { timeout: 180_000 }, async (_name, cut, expected) => {
  const source = (await hosts.status('n1')).services[0]?.owner ?? '';
  const target = source === 'n1' ? 'n2' : 'n1';
  for (const node of hosts.lab.nodes) await hosts.lab.heal(node);
  // The source keeps its carrier, so its packets are lost without an error.
  if (cut !== undefined) await hosts.lab.cutLinks(target, { only: cut });
  await until('the state of the links', async () => {
    const { links = [] } = (await hosts.status(source)).nodes.find(({ name }) => name === target) ?? {};
    return NETWORKS.every((network, index) => links[index]?.up === (network !== cut)) || undefined;
  });
  await hosts.guest('g1').ticks();
  const before = await receivedBytes(target);
  const control = await hosts.control(source);
  expect(await control.service({ verb: 'migrate', service: 'vm:g1', node: target })).toMatchObject({
    code: 'SUCCESS',
    owner: target,
  });
  const after = await receivedBytes(target);
  const used = NETWORKS.filter(
    (_, index) => (after[index] ?? 0) - (before[index] ?? 0) > (FILL_MIB / 2) * 2 ** 20,
  );
  expect(used).toEqual([expected]);
  await hosts.guest('g1').ticks();
  await hosts.neverTwice();
  expect(await hosts.boots('g1')).toBe(1);
});
