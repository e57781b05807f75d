/** The target host dies at three moments of a live migration. It is fenced, and the guest stays on the source. */
import { expect, test } from 'vitest';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { back, MOVING, migrate, moment, settledOn, undisturbed } from './host-deaths.ts';

const fixture = freshGuestHosts(MOVING);

/** How often libvirt on n1 has destroyed its copy because a migration had completed. */
async function departures({ lab }: GuestHosts): Promise<number> {
  const { stdout } = await lab.exec('n1', ['cat', '/var/log/libvirt/qemu/g1.log']);
  return stdout.split('shutting down, reason=migrated').length - 1;
}

test('the target dies at three moments of a migration: the guest stays and is not affected', {
  timeout: 300_000,
}, async () => {
  const { hosts } = fixture;
  let whole = await undisturbed(hosts);
  expect(await departures(hosts)).toBe(1);
  // Migration times vary, so the guest may already have arrived. It then dies with the target.
  let arrived = 0;
  const parts = [0.1, 0.3, 0.5];
  for (let stayed = 0; stayed < parts.length;) {
    const before = await departures(hosts);
    await hosts.lab.setBootDelay('n2', 'never');
    const moved = migrate(await hosts.control('n1'), 'n2');
    const wait = whole * (parts[stayed] as number);
    await moment(wait);
    const killed = await hosts.lab.kill('n2');
    await settledOn(hosts, 'n1', 'n2', killed);
    await moved;
    // The target may die before the command returns and before the watch finds the guest there.
    if ((await departures(hosts)) > before) {
      arrived += 1;
      whole = wait;
    } else {
      stayed += 1;
    }
    await expect.poll(() => hosts.boots('g1'), { timeout: 30_000 }).toBe(1 + arrived);
    await back(hosts, 'n2');
  }
  expect(arrived).toBeLessThan(4);
  await hosts.neverTwice();
});
