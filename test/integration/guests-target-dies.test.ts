/** The target host dies at three moments of a live migration. It is fenced, and the guest stays on the source. */
import { expect, test } from 'vitest';
import { back, MOVING, migrate, moment, settledOn, undisturbed } from './guest-deaths.ts';
import { freshGuestHosts } from './guest-fixture.ts';

const fixture = freshGuestHosts(MOVING);

test('the target dies at three moments of a migration: the guest stays and is not affected', {
  timeout: 300_000,
}, async () => {
  const { hosts } = fixture;
  let whole = await undisturbed(hosts);
  // Migration times vary, so the guest may already have arrived. It then dies with the target.
  let arrived = 0;
  const parts = [0.1, 0.3, 0.5];
  for (let stayed = 0; stayed < parts.length; ) {
    const before = hosts.watch.places('g1').length;
    await hosts.lab.setBootDelay('n2', 'never');
    const moved = migrate(await hosts.control('n1'), 'n2');
    const wait = whole * (parts[stayed] as number);
    await moment(wait);
    const killed = await hosts.lab.kill('n2');
    await settledOn(hosts, 'n1', 'n2', killed);
    // The command may never return a result, but the watch has recorded where the guest ran.
    const wasThere = (await moved) === 'SUCCESS' || hosts.watch.places('g1').slice(before).includes('n2');
    if (wasThere) {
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
