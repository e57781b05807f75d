/** Compressed migrations between real libvirts that support them, over links of 1 Gbit/s. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { assembleGuest } from '#test/lab/guest/guest.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { cutMigrationAt, dropMigrationData } from '#test/lab/migration-cut.ts';
import { createMigrationHosts, type MigrationHosts, RESERVED_MIB } from '#test/lab/migration-hosts.ts';
import { until } from '#test/lab/until.ts';
import { other } from './host-deaths.ts';

const MIB = 128;
const PLAN = { home: 'n1', memory: RESERVED_MIB + MIB + 1 };
const PLANS = {
  g1: PLAN,
  paused: { ...PLAN, attributes: { migrate: 'pause' } },
  tunnel: { ...PLAN, attributes: { tunnelled: 'yes' } },
  busy: PLAN,
};

const missing = await libvirtMissing();
let hosts: MigrationHosts;
const owners = new Map<string, string>();
const ownerOf = (guest: string): string => owners.get(guest) ?? 'n1';

async function migrate(guest: string): Promise<{ code: string; message: string }> {
  const node = other(ownerOf(guest));
  const control = await hosts.control(ownerOf(guest));
  const result = await control.service({ verb: 'migrate', service: `vm:${guest}`, node });
  if (result.code === 'SUCCESS') owners.set(guest, node);
  return result;
}

/** Migrates the guest, verifies its memory, and resolves with the share of it that was sent. */
async function sentShare(guest: string): Promise<number> {
  const source = ownerOf(guest);
  const sent = async (): Promise<number> =>
    Number(await hosts.shell(source, 'cat /sys/class/net/eth0/statistics/tx_bytes'));
  const [checksum, before] = [await hosts.checksum(source, guest, MIB), await sent()];
  expect(await migrate(guest)).toMatchObject({ code: 'SUCCESS' });
  expect(await hosts.checksum(other(source), guest, MIB)).toBe(checksum);
  return ((await sent()) - before) / MIB / 1024 ** 2;
}

const jobOf = (guest: string): Promise<string> => hosts.shell(ownerOf(guest), `virsh domjobinfo ${guest}`);
const jobEnds = (guest: string): Promise<void> => expect.poll(() => jobOf(guest)).toMatch(/Job type: +None/);

describe.skipIf(missing)('a migration over 1 Gbit/s', () => {
  beforeAll(async () => {
    hosts = await createMigrationHosts(PLANS);
    await hosts.setSpeed(1_000);
    for (const guest of Object.keys(PLANS)) await hosts.fill('n1', guest, 'files', MIB);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.neverTwice();
    expect(await hosts.boots('g1')).toBe(1);
  });
  afterAll(async () => hosts?.destroy());

  test.each(['g1', 'paused'])('compresses the memory of %s', async (guest) => {
    expect(await sentShare(guest)).toBeLessThan(0.6);
    await hosts.guest(guest).ticks();
  });

  test('is not compressed in a tunnel', async () => {
    expect(await sentShare('tunnel')).toBeGreaterThan(0.8);
  });

  test('uses the second link if the first one refuses the memory', async () => {
    const target = other(ownerOf('g1'));
    const rule =
      'type filter hook input priority 0; iifname eth0 tcp dport 49152-49215 reject with tcp reset;';
    await hosts.shell(target, `nft 'table ip refuse { chain input { ${rule} }; }'`);
    const result = await migrate('g1').finally(() => hosts.shell(target, 'nft delete table ip refuse'));
    expect(result).toMatchObject({ code: 'SUCCESS' });
  });

  test('can be canceled while the target receives nothing', async () => {
    const heal = await dropMigrationData(hosts.lab);
    const command = migrate('g1');
    await expect.poll(() => jobOf('g1')).toMatch(/Data processed: +[\d.]+ [KM]iB/);
    expect(await hosts.picket('n1', 'migrate', '--cancel', 'vm:g1')).toMatchObject({ code: 0 });
    expect(await command).not.toMatchObject({ code: 'SUCCESS' });
    await jobEnds('g1').finally(heal);
    await hosts.guest('g1').ticks();
    expect(await sentShare('g1')).toBeLessThan(0.6);
  });

  test('fails when its link is cut, and leaves no job', { timeout: 90_000 }, async () => {
    // A retransmission of the canceled migration would trigger the cut before this one begins.
    const leftovers = 'ss -Htn dport ge :49152 and dport le :49215 and not sport :16509';
    for (const node of hosts.lab.nodes) await expect.poll(() => hosts.shell(node, leftovers)).toBe('');
    const cut = await cutMigrationAt(hosts.lab, 'memory');
    const command = migrate('g1');
    await until('the cut', async () => (await cut.happened()) || undefined);
    await jobEnds('g1').finally(cut.heal);
    expect(await command).not.toMatchObject({ code: 'SUCCESS' });
    await hosts.guest('g1').ticks();
  });

  test('preserves the writes of a busy guest', async () => {
    const { directory, shared } = hosts.lab;
    const sector = await assembleGuest(directory, `${directory}/bin/guest/churn.S`);
    await writeFile(`${shared}/busy.raw`, await readFile(sector), { flag: 'r+', flush: true });
    await hosts.shell('n1', 'virsh reset busy');
    const output = (): Promise<string> => readFile(`${shared}/busy.console`, 'utf8');
    for (let round = 0; round <= 4; round++) {
      const { length } = await output();
      await expect.poll(async () => (await output()).slice(length)).toMatch(/\.{3}/);
      if (round < 4) expect(await migrate('busy')).toMatchObject({ code: 'SUCCESS' });
    }
    expect((await output()).includes('X')).toBe(false);
  });
});
