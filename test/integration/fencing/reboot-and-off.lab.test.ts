/** Fencing with a working BMC: `reboot` powers the node on again, and `off` leaves it off. */
import { expect, test } from 'vitest';
import { bmcFence } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { fenceOf, IPMI, IPMILAN, PATIENT, powerOrders, takenOver } from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();

test.each([IPMILAN, IPMI])(
  'reboot with $agent: the node is powered off, confirmed off and powered on, and it rejoins',
  {
    timeout: 120_000,
  },
  async ({ agent }) => {
    const { hosts } = fixture;
    await hosts.configure(1, { fence: { agent, ...PATIENT } });
    const { n1 } = await bootBoth(hosts);
    const killed = await hosts.lab.kill('n2');
    const fenced = await takenOver(hosts, n1, killed);
    expect(fenced.message).toBe('n2 is confirmed off: status read off twice on power-n2');

    await hosts.together('n1');
    // The node can join before the agent that powered it on has exited.
    await n1.wait('the power-on', ({ name }) => name === 'fence.powered-on');
    expect(await powerOrders(hosts.lab, 'n2', killed)).toEqual(['set power 0', 'set power 1']);
    expect((await hosts.lab.powerLog('n2')).map(({ what }) => what)).toEqual([
      'boot',
      'crash',
      'off',
      'boot',
    ]);
    // A node is powered on only after it has been recorded as off.
    const fenceEvents = n1.seen.filter(({ name, at }) => name.startsWith('fence.') && at >= killed);
    const steps = fenceEvents.map(({ name, data }) => [name, data?.['action']].join(' ').trim());
    // On a loaded machine, the turn may end before the command is sent, and n1 then waits again.
    expect([...new Set(steps)]).toEqual([
      ...['fence.started', 'fence.waiting', 'fence.shot off', 'fence.succeeded'],
      ...['fence.shot on', 'fence.powered-on'],
    ]);
    const status = await hosts.status('n1');
    expect(status.fences[0]).toMatchObject({ node: 'n2', state: 'fenced', by: 'n1', method: 'power' });
    // The node joins as soon as one link is up, and the second link follows.
    await until('no warning', async () => {
      const { warnings } = await hosts.status('n1');
      // A loaded machine causes stalls, which are reported for an hour.
      return warnings.every((text) => text.includes('stalled and has recovered')) || undefined;
    });
  },
);

test.each([IPMI])(
  'off with $agent: the node stays off, and status shows it as fenced',
  {
    timeout: 120_000,
  },
  async ({ agent }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    const line = (node: string) => ({
      device: `power-${node}`,
      line: { action: 'off' },
      fence: bmcFence(lab, node, { agent, ...PATIENT }),
    });
    await hosts.configure(1, { methods: (node) => [{ name: 'ipmi', lines: [line(node)] }] });
    const { n1 } = await bootBoth(hosts);
    const killed = await lab.kill('n2');
    await takenOver(hosts, n1, killed);
    await fenceOf(n1, 'n2');
    expect(await lab.power('n2')).toBe('off');
    expect(await hosts.statusShows('n1', /n2 +fenced/)).toMatch(
      /fenced by n1 with ipmi: status read off twice/,
    );
    expect(await powerOrders(lab, 'n2', killed)).toEqual(['set power 0']);

    // An operator presses the power button.
    await hosts.boot('n2');
    await hosts.together('n1');
    expect(await hosts.witnessed('web')).toEqual(['n2', 'n1']);
    await until('no waits', async () => ((await hosts.status('n1')).waits.length === 0 ? true : undefined));
  },
);
