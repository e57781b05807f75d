/** One of two links loses its interface, address or route on one host. Only that link is affected. */
import { expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { until } from '#test/lab/until.ts';
import { bootBoth, freshHosts, startedOn } from '../support/hosts.ts';

const fixture = freshHosts();

test('the host stays a member, its services stay managed, and its daemon can restart', {
  timeout: 180_000,
}, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  const { n1 } = await bootBoth(hosts);
  await hosts.together('n1');
  const quiet = (node: string): Promise<true> =>
    until(`no warning on ${node}`, async () =>
      (await hosts.status(node)).warnings.some((text) => text.startsWith('link ')) ? undefined : true,
    );
  const recovered = async (): Promise<void> => {
    const last = n1.seen.at(-1)?.sequence ?? 0;
    const again = (event: ClusterEvent): boolean =>
      event.sequence > last && event.name === 'service.started' && event.service === 'service:web';
    const { stdout } = await lab.exec('n2', ['pgrep', '-f', 'web.log']);
    await lab.exec('n2', ['kill', ...stdout.trim().split('\n')]);
    expect((await n1.wait('web is started again', again)).node).toBe('n2');
  };

  for (const state of ['down', 'no-route', 'no-address'] as const) {
    await lab.setInterface('n2', 'lan0', state);
    await hosts.statusShows(
      'n1',
      /link lan0: (down between n1 and n2|n[12] receives no heartbeats from n[12])/,
    );
    await recovered();
    // A daemon that starts now can bind only one link.
    if (state === 'no-address') {
      expect((await hosts.picket('n2', 'restart-daemon')).code).toBe(0);
      await hosts.statusShows(
        'n2',
        /link lan0: n2 is not using it yet: .*no interface on this host has that address/,
      );
      await hosts.together('n2');
      await recovered();
    }
    await lab.setInterface('n2', 'lan0', 'well');
    await Promise.all([quiet('n1'), quiet('n2')]);
  }

  // An address stays on an interface that is down, and would return when the interface comes up.
  const holders = async (ip: string): Promise<readonly string[]> => {
    const lists = lab.nodes.map(
      async (node) => [node, await lab.exec(node, ['ip', '-brief', 'address'])] as const,
    );
    return (await Promise.all(lists)).flatMap(([node, { stdout }]) =>
      stdout.includes(`${ip}/24`) ? [node] : [],
    );
  };
  const serve = async (version: number, ip: string): Promise<string> => {
    const monitor = '<action name="status" interval="1s"/>';
    const services = `<service name="addr" domain="prefer-n2"><ip address="${ip}">${monitor}</ip></service>`;
    await hosts.configure(version, { services });
    const { code, stdout, stderr } = await hosts.picket('n1', 'reload');
    return `${code} ${stdout}${stderr}`;
  };
  const own = lab.address('n2', 'bmc');
  expect(await serve(2, own)).toMatch(
    new RegExp(`^1 [^]*n2: service:addr: ip:${own}: ${own} is this host's own address`),
  );
  expect(await serve(2, '10.77.0.200')).toMatch(/^0 /);
  await startedOn(n1, 'n2', 'addr');
  expect(await holders('10.77.0.200')).toEqual(['n2']);
  await lab.exec('n2', ['ip', 'link', 'set', 'eth0', 'down']);
  await startedOn(n1, 'n1', 'addr');
  await lab.exec('n2', ['ip', 'link', 'set', 'eth0', 'up']);
  expect(await holders('10.77.0.200')).toEqual(['n1']);

  expect(await lab.orders('n1')).toEqual([]);
  expect(await lab.orders('n2')).toEqual([]);
  expect(n1.seen.filter(({ name }) => name === 'peer.dead')).toEqual([]);
  expect(await hosts.witnessed('web')).toEqual(['n2']);
  expect(await hosts.witnessed('base')).toEqual(['n1']);
});
