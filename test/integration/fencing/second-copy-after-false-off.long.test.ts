/** A BMC falsely reports off during a partition, so a guest is started a second time. */
import { expect, test } from 'vitest';
import { partition } from '#test/lab/faults.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';

const fixture = freshGuestHosts({ db: { home: 'n2' } });
const WAIT = { timeout: 90_000, interval: 200 };

test('the old copy is paused when the contact returns, and its host is fenced again', {
  timeout: 180_000,
}, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  const stateOn = async (node: string): Promise<string> =>
    (await hosts.libvirt.virsh(node, 'domstate', 'db')).stdout.trim();
  // Each node records its peer as off, and the one with the lower ID must continue.
  for (const node of lab.nodes) await lab.setFalseOff(node, 'always');
  await lab.setFaults(partition(['n1'], ['n2']));
  await hosts.started('db', 'n1');
  expect(await stateOn('n2')).toBe('running');

  await lab.setFaults([]);
  await expect.poll(() => stateOn('n2'), WAIT).toBe('paused');
  await lab.setFalseOff('n1', 'never');
  await hosts.crashDaemon('n2');
  for (const node of lab.nodes)
    await expect
      .poll(() => hosts.picket(node, 'status', '--check'), WAIT)
      .toMatchObject({
        code: 2,
        stdout: expect.stringContaining('PICKET CRITICAL: n2 is recorded as off'),
      });
  expect(await stateOn('n2')).toBe('paused');

  await lab.setBootDelay('n2', 'never');
  await lab.setFalseOff('n2', 'never');
  await expect.poll(() => lab.alive('n2'), WAIT).toBe(false);
  expect(await stateOn('n1')).toBe('running');
});
