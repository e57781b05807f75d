/** The memory stream stalls at the moments at which a real QEMU 10 freezes its guest and cannot cancel the migration. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { assembleGuest } from '#test/lab/guest/guest.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { dropMigrationData } from '#test/lab/migration-cut.ts';
import { createMigrationHosts, type MigrationHosts, RESERVED_MIB } from '#test/lab/migration-hosts.ts';

const MIB = 128;
const PLAN = { home: 'n1', memory: RESERVED_MIB + MIB + 1 };
/** An explicit limit disables the compression. */
const limited = (mib: number) => ({ ...PLAN, attributes: { migrate_bandwidth: String(mib) } });
const PLANS = { plain: limited(50), compressed: PLAN, busy: limited(8), slow: limited(8) };
const WITHIN = { timeout: 30_000 };
const ABORTED = {
  code: 'RELO',
  owner: 'n1',
  message: expect.stringMatching(/stalled and froze the guest, .* on both hosts \(tcp:[\d./]+\)$/),
};

const missing = await libvirtMissing();
let hosts: MigrationHosts;

async function migrate(guest: string): Promise<unknown> {
  return (await hosts.control('n1')).service({ verb: 'migrate', service: `vm:${guest}`, node: 'n2' });
}

const jobOf = (guest: string): Promise<string> => hosts.shell('n1', `virsh domjobinfo ${guest}`);
const outputOf = (guest: string): Promise<string> => readFile(`${hosts.lab.shared}/${guest}.console`, 'utf8');

async function runs(guest: string): Promise<void> {
  const { length } = await outputOf(guest);
  await expect.poll(async () => (await outputOf(guest)).length, WITHIN).toBeGreaterThan(length);
}

/**
 * Resolves with the command when the busy guest's migration is in a later pass, which never converges.
 *
 * Without KVM, the timer of auto-converge releases QEMU's lock to wait for the emulated CPU. If the migration ends in that
 * moment, the timer stays armed and crashes QEMU 5 s later. The lowest priority makes the migration end afterward.
 */
async function reachLaterPass(): Promise<{ command: Promise<unknown> }> {
  await hosts.shell('n1', 'virsh migrate-setmaxdowntime busy 1');
  const command = migrate('busy');
  await expect.poll(() => jobOf('busy'), WITHIN).toMatch(/Iteration: +([2-9]|\d\d)/);
  await hosts.shell(
    'n1',
    `pid=$(cat /run/libvirt/qemu/busy.pid); taskset --all-tasks --pid 1 $pid
    chrt --idle --pid 0 $(grep -l mig/src/main /proc/$pid/task/*/comm | cut -d/ -f5)`,
  );
  return { command };
}

describe.skipIf(missing)('a migration that stalls', { timeout: 90_000 }, () => {
  beforeAll(async () => {
    hosts = await createMigrationHosts(PLANS);
    await hosts.setSpeed(1_000);
    for (const guest of ['plain', 'compressed', 'slow']) await hosts.fill('n1', guest, 'files', MIB);
    const { directory, shared } = hosts.lab;
    const sector = await assembleGuest(directory, `${directory}/bin/guest/churn.S`);
    await writeFile(`${shared}/busy.raw`, await readFile(sector), { flag: 'r+', flush: true });
    await hosts.shell('n1', 'virsh reset busy');
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.neverTwice();
  });
  afterAll(async () => hosts?.destroy());

  test.each(['plain', 'compressed'])('in the switchover is aborted, and %s continues', async (guest) => {
    // With this much downtime allowed, the switchover begins after 100 ms.
    await hosts.shell('n1', `virsh migrate-setmaxdowntime ${guest} 60000`);
    const checksum = await hosts.checksum('n1', guest, MIB);
    const heal = await dropMigrationData(hosts.lab, 20);
    try {
      expect(await migrate(guest)).toMatchObject(ABORTED);
      await hosts.guest(guest).ticks();
      expect(hosts.watch.places(guest)).toEqual(['n1']);
    } finally {
      await heal();
    }
    expect(await migrate(guest)).toMatchObject({ code: 'SUCCESS' });
    expect([await hosts.checksum('n2', guest, MIB), await hosts.boots(guest)]).toEqual([checksum, 1]);
  });

  test('in a later pass is aborted, unlike another one whose guest still runs', async () => {
    const other = migrate('slow');
    const { command } = await reachLaterPass();
    const heal = await dropMigrationData(hosts.lab);
    try {
      expect(await command).toMatchObject(ABORTED);
      await runs('busy');
      expect(await jobOf('slow')).toMatch(/Job type: +Unbounded/);
    } finally {
      await heal();
    }
    expect(await other).toMatchObject({ code: 'SUCCESS' });
  });

  test("because the target's QEMU hangs is aborted", async () => {
    const { command } = await reachLaterPass();
    await hosts.libvirt.signalGuest('n2', 'busy', 'STOP');
    const resume = (): Promise<void> => hosts.libvirt.signalGuest('n2', 'busy', 'CONT').catch(() => {});
    onTestFinished(resume);
    const connections = `ss -Htn state established dport ge :49152 and dport le :49215`;
    await expect.poll(() => hosts.shell('n1', connections), WITHIN).toBe('');
    await runs('busy');
    await resume();
    expect(await command).toMatchObject(ABORTED);
    expect((await outputOf('busy')).includes('X')).toBe(false);
  });
});
