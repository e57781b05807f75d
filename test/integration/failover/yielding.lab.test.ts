/** A test guest gives up the last host to production. */
import { expect, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import type { Lab } from '#test/lab/lab.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { bmcFence, DEADTIME, writeCluster, writeKey } from '#test/lab/picket.ts';

/** A fenced host stays off, like one that has broken down. */
async function configure(lab: Lab, services: string): Promise<void> {
  const line = (node: string) => ({
    device: `power-${node}`,
    line: { action: 'off' },
    fence: bmcFence(lab, node, { agent: 'fence_ipmi' }),
  });
  await writeKey(lab);
  await writeCluster(lab, {
    name: 'guests',
    timing: { keepalive: '200ms', warntime: '1s', deadtime: DEADTIME, initdead: '20s' },
    methods: (node) => [{ name: 'power', lines: [line(node)] }],
    rm: `<rm>${services}</rm>`,
  });
}

test('a yielder stops for a failover, and starts when the host returns', { timeout: 300_000 }, async ({
  skip,
  onTestFinished,
}) => {
  const missing = await libvirtMissing();
  skip(missing !== undefined, missing);
  const hosts = await createGuestHosts(
    { prod: { home: 'n1' }, test: { home: 'n2', attributes: { yields_to: 'vm:prod' } } },
    { configure },
  );
  onTestFinished(() => hosts.destroy());
  await hosts.guest('prod').ticks();
  await hosts.guest('test').ticks();
  await hosts.lab.powerOff('n1');
  await hosts.started('prod', 'n2', 120_000);
  await hosts.guest('prod').ticks();
  await hosts.statusShows('n2', /vm:test +stopped .*yields to vm:prod/);
  expect((await hosts.picket('n2', 'why', 'test')).stdout).toContain('it yields to vm:prod');
  await hosts.boot('n1');
  await hosts.started('test', 'n1', 120_000);
  await hosts.guest('test').ticks();
  expect([await hosts.boots('prod'), await hosts.boots('test')]).toEqual([2, 2]);
  await hosts.neverTwice();
});
