/** A live migration between real libvirts is interrupted at each step of their protocol. */
import { writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { cutMigrationAt, MIGRATION_PHASES } from '#test/lab/migration-cut.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough, thorough } from '#test/runner/full-length.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { migrate, other } from './host-deaths.ts';

const thoroughTest = ifThorough(test);
/** Without the reply to Finish, libvirt resumes the source although the target has the complete guest. */
const PHASES = MIGRATION_PHASES.filter((phase) => thorough || phase === 'finish-reply');

/** libvirt calls this hook after QEMU has exited, and replies to no call about the guest until the hook returns. */
const BLOCKING_HOOK = `#!/bin/sh
[ "$1/$2" = g1/stopped ] || exit 0
while [ ! -e /run/released ]; do sleep 0.05; done
`;

async function state(hosts: GuestHosts, node: string): Promise<string> {
  const { code, stdout } = await hosts.libvirt.virsh(node, 'domstate', '--reason', 'g1');
  return code === 0 ? stdout.trim() : 'shut off (undefined)';
}

function reaches(hosts: GuestHosts, node: string, expected: RegExp): Promise<true> {
  const check = async () => (expected.test(await state(hosts, node)) ? true : undefined);
  return until(`g1 to be ${expected} on ${node}`, check, 90_000);
}

/** Asserts that exactly one copy is left, on the node that Picket reports, and returns that node. */
async function onlyCopy(hosts: GuestHosts): Promise<string> {
  await hosts.neverTwice();
  await hosts.started('g1', undefined, 120_000);
  const owner = (await hosts.status('n2').catch(() => hosts.status('n1'))).services[0]?.owner ?? '';
  await hosts.guest('g1').ticks();
  expect(await state(hosts, owner)).toMatch(/^running/);
  if (await hosts.lab.alive(other(owner))) expect(await state(hosts, other(owner))).toMatch(/^shut off/);
  await hosts.neverTwice();
  return owner;
}

describe('a live migration', () => {
  const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 8 } });

  test.for(PHASES)('that is cut at %s leaves one copy, which was not restarted', async (phase) => {
    const { hosts } = fixture;
    await hosts.guest('g1').ticks();
    const cut = await cutMigrationAt(hosts.lab, phase);
    const control = await hosts.control('n1');
    const result = await control.service({ verb: 'migrate', service: 'vm:g1', node: 'n2' });
    expect(await cut.happened()).toBe(true);
    const owner = await onlyCopy(hosts);
    expect(result).toMatchObject({ code: owner === 'n2' ? 'SUCCESS' : 'RELO', owner });
    await hosts.watch.seenOn('g1', owner);
    expect(hosts.watch.places('g1')).toEqual(owner === 'n2' ? ['n1', 'n2'] : ['n1']);
    // If nothing was sent, the migration may be repeated over the second link.
    if (!phase.startsWith('prepare')) expect(owner).toBe(phase === 'confirm' ? 'n2' : 'n1');
    expect(await hosts.boots('g1')).toBe(1);
    await cut.heal();
    // libvirt holds its migration job until the stalled connection has recovered.
    const retry = async () =>
      (await migrate(await hosts.control('n1'), other(owner))) === 'SUCCESS' || undefined;
    await until('a migration over the healed network', retry, 90_000, undefined, 1_000);
    expect(await onlyCopy(hosts)).toBe(other(owner));
  });

  thoroughTest('never resumes the copy on the target if the source ran on and then died', async () => {
    const { hosts } = fixture;
    await hosts.guest('g1').ticks();
    await cutMigrationAt(hosts.lab, 'finish-reply');
    void migrate(await hosts.control('n2'), 'n2');
    await reaches(hosts, 'n1', /^running \(migration canceled\)/);
    await hosts.guest('g1').ticks();
    await hosts.lab.setBootDelay('n1', 'never');
    await hosts.lab.powerOff('n1');
    await hosts.started('g1', 'n2', 120_000);
    expect(await onlyCopy(hosts)).toBe('n2');
    expect(await state(hosts, 'n2')).toBe('running (booted)');
  });

  test('resumes the guest before libvirt on the source has replied, which is slow for a large guest', async () => {
    const { hosts } = fixture;
    const { lab, libvirt } = hosts;

    async function killLibvirtd(node: string): Promise<void> {
      const script =
        'pid=$(cat /run/libvirtd.pid) && kill -KILL $pid && tail --pid=$pid -s 0.05 -f /dev/null';
      expect(await lab.exec(node, ['sh', '-c', script])).toMatchObject({ code: 0 });
    }

    /** Resolves when the guest counts on the target. libvirt detects a new hook only when it starts. */
    async function migrateBlocked(from: string, to: string) {
      await writeFile(`${lab.directory}/nodes/${from}/libvirt/etc/hooks/qemu`, BLOCKING_HOOK, {
        mode: 0o755,
      });
      await killLibvirtd(from);
      await libvirt.startLibvirtd(from);
      await libvirt.ready(from);
      const command = hosts.picket(to, 'migrate', 'vm:g1', to, '--json');
      await reaches(hosts, to, /^running/);
      await hosts.guest('g1').ticks();
      expect((await hosts.status(to)).services[0]).toMatchObject({ state: 'migrating', owner: from });
      return { command };
    }

    const { command } = await migrateBlocked('n1', 'n2');
    // The probes that follow must not resume the guest again.
    await libvirt.virsh('n2', 'suspend', 'g1');
    await lab.exec('n1', ['touch', '/run/released']);
    const { code, pauseMs } = JSON.parse((await command).stdout);
    expect([code, pauseMs > 0]).toEqual(['SUCCESS', true]);
    const started = await hosts
      .events('n1')
      .wait('the arrival', ({ name, node }) => name === 'service.started' && node === 'n2', 30_000);
    expect(started.data).toEqual({ pauseMs });
    expect(await state(hosts, 'n2')).toBe('paused (user)');
    await libvirt.virsh('n2', 'resume', 'g1');
    expect(await onlyCopy(hosts)).toBe('n2');
    if (!thorough) return;

    // The source loses its daemon and its libvirt before either has recorded the end of the migration.
    await migrateBlocked('n2', 'n1');
    await hosts.crashDaemon('n2');
    await killLibvirtd('n2');
    await lab.exec('n2', ['touch', '/run/released']);
    await libvirt.startLibvirtd('n2');
    expect(await onlyCopy(hosts)).toBe('n1');
    expect(await hosts.boots('g1')).toBe(1);
  });

  thoroughTest('leaves a guest paused that an operator has paused', async () => {
    const { hosts } = fixture;
    await hosts.guest('g1').ticks();
    await hosts.libvirt.virsh('n1', 'suspend', 'g1');
    expect(await migrate(await hosts.control('n1'), 'n2')).toBe('SUCCESS');
    expect([await state(hosts, 'n1'), await state(hosts, 'n2')]).toEqual([
      'shut off (migrated)',
      'paused (user)',
    ]);
    await hosts.libvirt.virsh('n2', 'resume', 'g1');
    expect(await onlyCopy(hosts)).toBe('n2');
    expect(await hosts.boots('g1')).toBe(1);
  });
});

ifThorough(describe)('with postcopy="yes", a migration that converges without post-copy', () => {
  const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 8, attributes: { postcopy: 'yes' } } });

  test('leaves one copy when the reply to Finish is lost', async () => {
    const { hosts } = fixture;
    await hosts.guest('g1').ticks();
    const cut = await cutMigrationAt(hosts.lab, 'finish-reply');
    await migrate(await hosts.control('n1'), 'n2');
    expect(await cut.happened()).toBe(true);
    expect(await onlyCopy(hosts)).toBe('n1');
    expect(await hosts.boots('g1')).toBe(1);
  });
});

ifThorough(describe)('a post-copy migration', () => {
  const attributes = {
    postcopy: 'yes',
    migrate_bandwidth: '4',
    migrate_timeout: '8s',
    shutdown_timeout: '5s',
  };
  const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 32, attributes } });

  test.for(['memory', 'finish-reply'] as const)(
    'that is cut at %s never resumes the source',
    async (phase) => {
      const { hosts } = fixture;
      await hosts.guest('g1').ticks();
      void migrate(await hosts.control('n1'), 'n2');
      await reaches(hosts, 'n2', /^running \(post-copy\)/);
      // A cut that is armed earlier would match the Finish call of the aborted pre-copy attempt.
      const cut = await cutMigrationAt(hosts.lab, phase);
      await onlyCopy(hosts);
      expect(await cut.happened()).toBe(true);
      // A guest that lost part of its memory has to boot again.
      expect(await hosts.boots('g1')).toBe(phase === 'memory' ? 2 : 1);
    },
  );
});
