/** Guests migrate live off a host that is put in standby or shuts down, and fail back live. */
import { expect, test } from 'vitest';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';

const NAMES = ['g1', 'g2', 'g3', 'g4'] as const;
const attributes = { auto_failback: 'live', failback_delay: '1s' };
const fixture = freshGuestHosts(
  Object.fromEntries(NAMES.map((name) => [name, { home: 'n1', attributes }])),
  LONG_DEADTIME,
);

test('standby moves all guests live, and online brings them back', { timeout: 240_000 }, async () => {
  const { hosts } = fixture;
  const control = await hosts.control('n2');
  const standby = await control.restrict({ verb: 'standby', node: 'n1', wait: true });
  expect(standby).toMatchObject({ code: 'SUCCESS' });
  for (const name of NAMES) {
    await hosts.started(name, 'n2');
    await hosts.guest(name).ticks();
    expect(await hosts.boots(name)).toBe(1);
    await hosts.watch.seenOn(name, 'n2');
    expect(hosts.watch.places(name)).toEqual(['n1', 'n2']);
  }
  expect(guestNames((await hosts.libvirt.virsh('n1', 'list', '--name')).stdout)).toEqual([]);
  expect(await control.restrict({ verb: 'online', node: 'n1' })).toMatchObject({ code: 'SUCCESS' });
  for (const name of NAMES) {
    await hosts.started(name, 'n1', 120_000);
    await hosts.guest(name).ticks();
    expect(await hosts.boots(name)).toBe(1);
    await expect.poll(() => hosts.watch.places(name), { timeout: 30_000 }).toEqual(['n1', 'n2', 'n1']);
  }
  await hosts.neverTwice();
});

test('a host that shuts down migrates its guests live, and is not fenced', {
  timeout: 240_000,
}, async () => {
  const { hosts } = fixture;
  await hosts.lab.exec('n1', ['pkill', '-TERM', '-o', '-f', 'picketd']);
  for (const name of NAMES) {
    await hosts.started(name, 'n2', 120_000);
    await hosts.guest(name).ticks();
    expect(await hosts.boots(name)).toBe(1);
    await expect.poll(() => hosts.watch.places(name), { timeout: 30_000 }).toEqual(['n1', 'n2']);
  }
  await hosts.statusShows('n2', /n1 +left/);
  expect(hosts.events('n2').seen.filter(({ name }) => name.startsWith('fence.'))).toEqual([]);
  await hosts.neverTwice();
});
