/** Both daemons are killed during a live migration, which libvirt completes without them. */
import { expect, test } from 'vitest';
import { cutMigrationAt } from '#test/lab/migration-cut.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { migrate } from './host-deaths.ts';

const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 32, attributes: { migrate_bandwidth: '4' } } });
const NODES = ['n1', 'n2'];
const LONG = { timeout: 240_000 };

async function reaches(node: string, state: string): Promise<void> {
  const query = async () => (await fixture.hosts.libvirt.virsh(node, 'domstate', '--reason', 'g1')).stdout;
  await expect.poll(query, { timeout: 90_000, interval: 500 }).toContain(state);
}

async function killDaemonsWhileMigrating(): Promise<void> {
  const { hosts } = fixture;
  await hosts.guest('g1').ticks();
  void migrate(await hosts.control('n1'), 'n2');
  await reaches('n2', 'paused');
  const kill = ['sh', '-c', 'kill -KILL $(cat /run/picketd.pid)'];
  await Promise.all(NODES.map((node) => hosts.lab.exec(node, kill)));
}

async function isAdoptedOn(owner: string): Promise<void> {
  const { hosts } = fixture;
  await Promise.all(NODES.map((node) => hosts.crashDaemon(node)));
  await hosts.started('g1', owner, 60_000);
  await hosts.guest('g1').ticks();
  expect(await hosts.boots('g1')).toBe(1);
  await hosts.neverTwice();
}

test('the guest runs on the target without a daemon, and is adopted later', LONG, async () => {
  await killDaemonsWhileMigrating();
  await reaches('n2', 'running');
  await fixture.hosts.guest('g1').ticks();
  await isAdoptedOn('n2');
});

test('without its guard, the guest is resumed when the daemons return', LONG, async () => {
  await killDaemonsWhileMigrating();
  const dismiss = `for note in /run/picket/handovers/*; do printf '{"role":"target"}' >"$note"; done`;
  expect(await fixture.hosts.lab.exec('n2', ['sh', '-c', dismiss])).toMatchObject({ code: 0 });
  await reaches('n1', 'shut off (migrated)');
  await reaches('n2', 'paused (user)');
  await isAdoptedOn('n2');
});

test('the guard destroys the stale copy of a torn migration', LONG, async () => {
  const cut = await cutMigrationAt(fixture.hosts.lab, 'finish-reply');
  await killDaemonsWhileMigrating();
  await reaches('n2', 'paused (user)');
  await reaches('n1', 'running (migration canceled)');
  await cut.heal();
  await reaches('n2', 'shut off (destroyed)');
  await isAdoptedOn('n1');
});
