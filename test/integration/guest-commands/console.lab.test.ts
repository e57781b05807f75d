/** `picket guest console` over SSH in a pseudo-terminal, and `on_shutdown="stay"`. The tests share their hosts. */
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { DEADTIME, SOCKET } from '#test/lab/picket.ts';
import { openTransports, type Transports } from '#test/lab/transports.ts';
import { until } from '#test/lab/until.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;
let transports: Transports;
let sessions = 0;

beforeAll(async () => {
  if (missing !== undefined) return;
  const web0 = { home: 'n1', pty: true, attributes: { migrate_transport: 'ssh' } };
  const db0 = { home: 'n2', drbd: true, attributes: { on_shutdown: 'stay' } };
  hosts = await createGuestHosts({ web0, db0 }, { deadtime: DEADTIME });
  transports = await openTransports(hosts.lab, hosts.libvirt);
});
afterAll(async () => hosts?.destroy());

interface Session {
  /** Resolves with the output, which ends with the exit code and the state of the terminal. */
  readonly ended: Promise<string>;
  ticks(): Promise<unknown>;
  escape(): Promise<unknown>;
}

function openConsole(node: string, args: string): Session {
  sessions += 1;
  const [keys, log] = [`/run/keys-${sessions}`, `${hosts.lab.shared}/session-${sessions}`];
  const command = `before=$(stty -g); ${PICKET_HOME}/bin/picket --socket ${SOCKET} guest console ${args}
    echo "exit $?"; test "$before" = "$(stty -g)" && echo restored`;
  const script = `mkfifo ${keys}; SHELL=/bin/sh script -qfc "$0" ${log} <>${keys}`;
  const output = (): Promise<string> => readFile(log, 'utf8').catch(() => '');
  return {
    ended: hosts.lab
      .exec(node, ['sh', '-c', script, command], { timeout: 60_000 })
      .then(({ stdout, stderr }) => (stdout + stderr).replace(/TICK \w+/g, '').replace(/\s+/g, ' ')),
    ticks: () => until('a tick', async () => /TICK \w{8}/.exec(await output()) ?? undefined, 30_000, output),
    escape: () => hosts.lab.exec(node, ['sh', '-c', `printf '\\035' >${keys}`]),
  };
}

async function db0(): Promise<{ readonly state: string; readonly why: string } | undefined> {
  return (await hosts.status('n1')).services.find(({ id }) => id === 'service:db0');
}

describe.skipIf(missing)('two hosts', { timeout: 120_000 }, () => {
  test('a console that cannot be opened reports the cause', async () => {
    await transports.trust('hosts');
    const [refused, file, piped, graphical] = await Promise.all([
      openConsole('n2', 'web0').ended,
      openConsole('n2', 'db0').ended,
      hosts.picket('n2', 'guest', 'console', 'web0'),
      hosts.picket('n2', 'guest', 'console', 'web0', '--graphical'),
    ]);
    await transports.trust('all');
    expect.soft(refused).toMatch(/cannot connect to libvirt on n1: .*ssh-copy-id.* exit 1/);
    expect.soft(file).toContain('db0 has a serial console of the type file');
    expect.soft(piped).toMatchObject({ code: 2, stderr: expect.stringContaining('requires a terminal') });
    expect.soft(graphical.stdout).toBe('virt-viewer --connect qemu+ssh://root@n1/system web0\n');
  });

  test('a console in use requires --force, and Ctrl+] closes it', async () => {
    const first = openConsole('n2', 'web0');
    await first.ticks();
    expect.soft(await openConsole('n1', 'web0').ended).toMatch(/is in use.*web0 --force exit 1 restored/);
    const second = openConsole('n2', 'web0 --force');
    await second.ticks();
    expect.soft(await first.ended).toMatch(/another session.* exit 1 restored/);
    await second.escape();
    expect.soft(await second.ended).toContain('exit 0 restored');
  });

  test('a console reports the migration of its guest', async () => {
    const session = openConsole('n2', 'web0');
    await session.ticks();
    expect((await hosts.picket('n2', 'move', 'vm:web0', 'n2')).code).toBe(0);
    expect(await session.ended).toMatch(/web0 (is migrating|has moved) from n1 to n2.* exit 1 restored/);
  });

  test.for([
    'kill -TERM $(cat /run/libvirt/qemu/db0.pid)',
    'kill -KILL $(cat /run/libvirt/qemu/db0.pid)',
    'virsh destroy db0',
  ])('on_shutdown="stay" recovers the guest after %s', async (command) => {
    const boots = await hosts.boots('db0');
    expect((await hosts.lab.exec('n2', ['sh', '-c', command])).code).toBe(0);
    await until('the next boot', async () => (await hosts.boots('db0')) > boots || undefined, 30_000);
    await hosts.started('db0');
    // The restart resets the count of failures, which would otherwise move the guest.
    expect((await hosts.picket('n1', 'restart', 'service:db0')).code).toBe(0);
    await hosts.guest('db0').ticks();
  });

  test('a guest that powers itself off stays off without an alarm, also after a daemon restart', async () => {
    const seen = hosts.events('n2').seen.length;
    expect((await hosts.libvirt.virsh('n2', 'shutdown', 'db0')).code).toBe(0);
    await hosts.statusShows('n1', /db0 +disabled.*shut down from inside; to start it/, 30_000);
    await hosts.drbd.when('n2', 'db0', 'Secondary', ({ role }) => role === 'Secondary', 10_000);
    const names = hosts
      .events('n2')
      .seen.slice(seen)
      .map(({ name }) => name);
    expect.soft(names.filter((name) => /failed|recovering/.test(name))).toEqual([]);
    expect
      .soft((await hosts.status('n1')).conditions?.filter(({ service }) => service === 'service:db0'))
      .toEqual([]);
    expect.soft((await hosts.picket('n1', 'why', 'db0')).stdout).toContain('shut down from inside');
    expect.soft((await hosts.picket('n1', 'guest', 'console', 'db0')).stderr).toContain('picket enable');
    await hosts.crashDaemon('n2');
    await hosts.together();
    expect(await db0()).toMatchObject({ state: 'disabled' });
  });

  test('a failover closes the console, and does not start the guest that was shut down', async () => {
    const boots = await hosts.boots('db0');
    const session = openConsole('n1', 'web0');
    await session.ticks();
    await hosts.lab.kill('n2');
    expect.soft(await session.ended).toMatch(/console closed: n2 has failed.* exit 1 restored/);
    await hosts.started('web0', 'n1');
    expect(await db0()).toMatchObject({ state: 'disabled' });
    expect(await hosts.boots('db0')).toBe(boots);
    await hosts.picket('n1', 'enable', 'service:db0');
    await hosts.started('db0', 'n1');
    await hosts.neverTwice();
  });
});
