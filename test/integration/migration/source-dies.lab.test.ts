/**
 * The source host dies at several moments of a live migration. After the fence, the guest runs on the target, as the
 * migrated copy if that was complete, and otherwise from its disk. It never runs on both. An incomplete copy, which exits
 * 6.7 s after its source, must not be mistaken for the guest.
 */
import { test } from 'vitest';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { back, MOVING, migrate, moment, other, settledOn, undisturbed } from './host-deaths.ts';

// The fence must be complete while the incomplete copy still exists.
const fixture = freshGuestHosts(MOVING, '2s');
const MOMENTS = 10;

test(`the source dies at ${MOMENTS} moments of a migration`, { timeout: 600_000 }, async () => {
  const { hosts } = fixture;
  const whole = await undisturbed(hosts);
  let source = 'n1';
  for (let part = 0; part < MOMENTS; part++) {
    const target = other(source);
    await hosts.lab.setBootDelay(source, 'never');
    const moved = migrate(await hosts.control(target), target);
    await moment((whole * (part + 0.5)) / MOMENTS);
    const killed = await hosts.lab.kill(source);
    await settledOn(hosts, target, source, killed);
    await hosts.watch.seenOn('g1', target);
    await moved;
    await back(hosts, source);
    source = target;
  }
  await hosts.neverTwice();
});
