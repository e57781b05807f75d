/** The resident processes of 0.3.0 survive the upgrade of their node. Only the keeper is replaced, after the last node's upgrade. */
import { expect, test } from 'vitest';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { releasedPair, WITHIN } from './released-pair.ts';

const missing = await libvirtMissing();
/** The guest needs longer for these writes than the lease and the watchdog's timeout together. */
const WRITES = 100;

test.skipIf(missing)(
  'the new keeper holds its lease with the grants of the peer, and then of its keeper',
  async () => {
    const { hosts, lab, upgrade } = await releasedPair({ hasLease: true });
    // A daemon that has replaced its program does not reap the processes of its predecessor.
    const pidOf = async (title: string) =>
      (await lab.exec('n1', ['pgrep', '-ox', '--runstates=R,S,D', title])).stdout;
    const keeper = () => pidOf('picket-keeper');
    const others = () => Promise.all(['picket-feeder', 'picket-reset'].map(pidOf));
    await expect.poll(keeper, WITHIN).not.toBe('');
    const released = await keeper();
    await expect.poll(others, WITHIN).not.toContain('');
    const residents = await others();
    await upgrade('n1');
    expect(await keeper()).toBe(released);
    await upgrade('n2');
    await expect.poll(keeper, WITHIN).not.toBeOneOf(['', released]);
    expect(await others()).toEqual(residents);

    await lab.setBootDelay('w', 'never');
    await Promise.all([
      lab.kill('w'),
      lab.exec('n1', ['sh', '-c', 'touch /run/held; kill -KILL $(cat /run/picketd.pid)']),
    ]);
    const count = await hosts.guest('db').ticks();
    await expect.poll(() => hosts.guest('db').ticks(), WITHIN).toBeGreaterThan(count + WRITES);
    await lab.exec('n2', ['sh', '-c', 'touch /run/held; kill -KILL $(cat /run/picketd.pid)']);
    await expect.poll(() => hosts.guest('db').ticks(), WITHIN).toBeGreaterThan(count + 2 * WRITES);
    expect(await hosts.boots('db')).toBe(1);
    for (const host of ['n1', 'n2'])
      expect((await lab.powerLog(host)).map(({ what }) => what)).toEqual(['boot']);
  },
);
