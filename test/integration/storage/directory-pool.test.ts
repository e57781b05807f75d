/** A shared directory as a pool, and the repetition of the setup commands. The tests share the cluster. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { domainXml, readConsole } from '#test/lab/guest/guest.ts';
import { initCluster } from '#test/lab/pair/namespace-hosts.ts';
import type { SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { missing } from '../backup/hosts.ts';
import { createNasHosts, mountLines, NAS } from './nas-hosts.ts';

const always = test.skipIf(missing);
let hosts: SystemdHosts;
const shell = (lines: string, node = 'n1') => hosts.shell(node, lines, { timeout: 150_000 });
const picket = async (command: string, node = 'n1') =>
  JSON.parse(await shell(`picket ${command} --yes --json || :`, node));
const refusal = (text: string) => ({ ok: false, error: expect.stringContaining(text) });
const CHANGED = { ok: true, changed: true };
const UNCHANGED = { ok: true, changed: false };
const lines = async () => readConsole(await readFile(`${hosts.lab.shared}/web.console`, 'utf8'));

async function ticks(): Promise<void> {
  const { length } = await lines();
  await expect.poll(async () => (await lines()).slice(length).map(({ word }) => word)).toContain('TICK');
}

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createNasHosts();
  await initCluster(hosts);
}, 400_000);
afterAll(() => hosts?.lab.destroy());

always('a directory is refused unless all nodes share its files and locks, and QEMU can write', async () => {
  const init = `disk init ${NAS}`;
  await shell(mountLines(hosts));
  expect(await picket(init)).toMatchObject(refusal('on a local file system'));
  for (const [options, source, problem] of [
    ['', 'other', 'not the same directory'],
    ['--perms=u=rwX:g=:o= --force-user=root', 'nas', "QEMU's user"],
    ['', 'nas', 'that QEMU has locked'],
  ] as const) {
    await shell(mountLines(hosts, options, source), 'n2');
    expect(await picket(init)).toMatchObject(refusal(problem));
    await shell(`umount ${NAS}`, 'n2');
  }
  expect(await shell(`ls -A ${NAS}`, 'n2')).toBe('');
  await shell(mountLines(hosts), 'n2');
  expect([await picket(init), await picket(init, 'n2')]).toMatchObject([CHANGED, UNCHANGED]);
});

always('a guest is imported, grown on the other node, backed up and restored', async () => {
  const { shared } = hosts.lab;
  // bindfs forwards locks without their owners, so it cannot pass them on in a migration.
  for (const node of hosts.lab.nodes) await shell(`umount ${NAS}; ${mountLines(hosts, '')}`, node);
  await writeFile(`${shared}/web.console`, '');
  await writeFile(
    `${shared}/web.xml`,
    domainXml('web', { disk: `${shared}/tick.raw`, console: `${shared}/web.console`, isFile: true }, {}),
  );
  await shell(`virsh define ${shared}/web.xml`);
  const command = 'guest import web --if-needed --set shutdown_timeout=1s';
  const { node: owner, ...imported } = await picket(command);
  expect(imported).toMatchObject({ ...CHANGED, disk: `${NAS}/picket/web.raw` });
  expect(await picket(command)).toMatchObject(UNCHANGED);
  expect(await picket(`${command} priority=5`)).toMatchObject(refusal('priority is not set'));
  if (owner === 'n1') await shell('picket migrate vm:web n2');
  expect(await picket('disk grow web 32M')).toMatchObject(CHANGED);
  expect(await shell('virsh domblkinfo web vda', 'n2')).toMatch(/Capacity: +33554432/);
  await shell(`mkdir /root/backup; picket guest backup web --to /root/backup`);
  expect(await picket('guest restore /root/backup/web')).toMatchObject({
    ok: true,
    disk: `${NAS}/picket/web-r2.raw`,
  });
  await ticks();
});

always('setup commands succeed without a change, and report a differing option', async () => {
  await shell('echo http://127.0.0.1:9/first >/root/first; echo http://127.0.0.1:9/second >/root/second');
  for (const command of [
    'disk create data --size 16M --if-needed',
    'disk remove data --if-needed',
    'notify add program /bin/true',
    'notify add program /bin/true --severity critical',
    'service add address vip --address 10.77.0.80/24 --if-needed',
  ])
    expect([await picket(command), await picket(command)], command).toMatchObject([CHANGED, UNCHANGED]);
  expect(await picket('service add address vip --address 10.77.0.81/24 --if-needed')).toMatchObject(
    refusal('10.77.0.80/24'),
  );
  expect(await picket('notify add mail root --name program')).toMatchObject(
    refusal('program already exists'),
  );
  // The test of these targets fails, but they are added.
  const changes = [];
  for (const file of ['first', 'second', 'first'])
    changes.push((await picket(`notify add json --url-file /root/${file}`)).changed);
  expect(changes).toEqual([true, true, false]);
  expect((await shell('picket config show')).match(/<alert /g)).toHaveLength(3);
  for (const command of [
    'guest add web',
    'node add n2',
    'node remove n9',
    'guest remove gone',
    'notify remove gone',
    'service remove gone',
  ])
    expect([await picket(command), await picket(`${command} --if-needed`)], command).toMatchObject([
      { ok: false },
      UNCHANGED,
    ]);
  expect([await picket('init'), await picket('witness remove')]).toMatchObject([UNCHANGED, UNCHANGED]);
});

always('nothing is written below a lost mount, and another cluster cannot adopt the directory', async () => {
  await shell(`picket migrate vm:web n1 || :; umount --lazy ${NAS}`, 'n2');
  for (const node of hosts.lab.nodes)
    expect(await picket('disk create lost --size 16M', node)).toMatchObject(refusal('is not mounted on n2'));
  expect(await picket('disk grow web-r2 64M', 'n2')).toMatchObject(refusal('is not mounted on n2'));
  expect(await shell('picket doctor || :', 'n2')).toContain(`the pool ${NAS} is not mounted`);
  expect(await shell(`ls -A ${NAS}`, 'n2')).toBe('');
  await shell(mountLines(hosts), 'n2');
  for (const node of hosts.lab.nodes) await shell('rm /var/lib/libvirt/images/picket/.pool-*', node);
  expect(await picket(`disk init ${NAS}`)).toMatchObject(refusal('another cluster'));
});
