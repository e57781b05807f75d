/** When no fence device responds, only an operator's confirmation can replace the fence. */
import { expect, test } from 'vitest';
import {
  failed,
  failures,
  IPMI,
  nothingTakenOver,
  powerOrders,
  statusPatterns,
  takenOver,
} from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();

test.each([IPMI])(
  'an operator confirms a node down that $agent cannot reach',
  {
    timeout: 150_000,
  },
  async ({ impatient, messages: message }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, {
      fence: impatient,
      fenceDaemon: '<fence_daemon fence_delay="0" fence_loop_limit="0"/>',
    });
    const { n1 } = await bootBoth(hosts);

    // The confirmation is refused while the node sends heartbeats.
    const early = await hosts.picket('n1', 'confirm-down', 'n2', '--yes');
    expect([early.code, early.stdout + early.stderr]).toEqual([1, expect.stringContaining('n2 is alive')]);

    await lab.setReach('n2', 'silent');
    const killed = await lab.powerOff('n2');
    await failed(n1, 'n2');
    await nothingTakenOver(hosts, n1, killed);
    await hosts.statusShows('n1', statusPatterns.failing('n2', 'n1', 'power/power-n2', message.silent));

    // The prompt asks for the node's name and receives a wrong one.
    const unsure = await lab.exec(
      'n1',
      ['sh', '-c', `printf 'n1\\n' | ${hosts.command('confirm-down', 'n2')}`],
      { timeout: 60_000 },
    );
    expect(unsure.code).not.toBe(0);
    await nothingTakenOver(hosts, n1, killed);

    const confirmed = await hosts.picket('n1', 'confirm-down', 'n2', '--yes');
    expect([confirmed.code, confirmed.stdout]).toEqual([
      0,
      expect.stringMatching(/n2 is recorded as down: confirmed down by \S+/),
    ]);
    const fenced = await takenOver(hosts, n1, killed);
    const before = failures(n1, 'n2').length;
    expect(fenced).toMatchObject({ name: 'node.fenced', node: 'n2' });
    expect(await hosts.statusShows('n1', /n2 +fenced/)).toMatch(/confirmed down by \S+/);
    expect((await hosts.status('n1')).fences[0]).toMatchObject({ state: 'fenced', method: 'operator' });

    // The device recovers but is no longer used. The node is powered on manually.
    await lab.setReach('n2', 'well');
    await hosts.boot('n2');
    await hosts.together('n1');
    expect(failures(n1, 'n2').length).toBe(before);
    expect(await powerOrders(lab, 'n2', killed)).toEqual([]);
    expect(await hosts.witnessed('web')).toEqual(['n2', 'n1']);
  },
);
