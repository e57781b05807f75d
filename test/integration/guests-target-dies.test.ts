/** A host dies while a guest moves live to it, at three moments of the way: it is fenced, and the guest stays where it was. */
import { expect, test } from 'vitest';
import { back, MOVING, migrate, moment, settledOn, undisturbed } from './guest-deaths.ts';
import { freshGuestHosts } from './guest-story.ts';

const story = freshGuestHosts(MOVING);

test('the target dies at three moments of a migration: the guest stays, and never notices', {
  timeout: 300_000,
}, async () => {
  const { hosts } = story;
  let whole = await undisturbed(hosts);
  // How long a migration takes differs from one to the next: the guest may have arrived, and dies with its host then.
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
    // Who asks may not hear of it any more, but the libvirts were asked where it executes.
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
