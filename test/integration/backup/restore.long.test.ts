/** `picket guest import`, `backup` and `restore` with real libvirt, swtpm, SSH and daemons. The tests share a cluster. */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { DEFINITION_FILE } from '#src/admin/storage/guest-addition.ts';
import { createRepository, PASSWORD } from '#test/backup/restic-repository.ts';
import { PICKET_WITH_POOL } from '#test/lab/cloud/hosts.ts';
import { assembleGuest, domainXml, guestDisk, guestUuid, readConsole } from '#test/lab/guest/guest.ts';
import { addDisk, installLibvirt } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { DEADTIME } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, startPicket } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';
import { installPackages } from '#test/runner/packages.ts';

const IMAGES = '/var/lib/libvirt/images';
const NVRAM = '/var/lib/libvirt/qemu/nvram/win_VARS.fd';
const TPM = `/var/lib/libvirt/swtpm/${guestUuid('win')}/tpm2`;

let hosts: SystemdHosts;

const shell = (lines: string, node = 'n1'): Promise<string> => hosts.shell(node, lines, { timeout: 120_000 });
const picket = (command: string): Promise<string> =>
  shell(`RESTIC_PASSWORD=${PASSWORD} ${PICKET_WITH_POOL} ${command} 2>&1`);
const shared = (name: string): string => `${hosts.lab.shared}/${name}`;
const lines = async () => readConsole(await readFile(shared('console'), 'utf8').catch(() => ''));

async function nextTick(): Promise<number> {
  const { length } = await lines();
  return until(
    'a write',
    async () => (await lines()).slice(length).find(({ word }) => word === 'TICK')?.count,
  );
}

const ownerOf = async (service: string): Promise<string> =>
  (await hosts.status('n1')).services.find(({ id }) => id === service)?.owner ?? '';

async function editConfig(script: string, version: number, started: readonly string[]): Promise<void> {
  await shell(`sed '${script}; s/config_version="[0-9]*"/config_version="${version}"/' /etc/picket/cluster.xml >/run/new.xml
    picket config push /run/new.xml`);
  await allStarted(started);
}

const allStarted = (ids: readonly string[]) =>
  hosts.statusWhen('n1', `${ids} started`, ({ services }) =>
    ids.every((id) => services.some((one) => one.id === id && one.state === 'started')),
  );

beforeAll(async () => {
  installPackages(['libnbd-bin', 'ovmf', 'qemu-utils', 'restic', 'swtpm', 'swtpm-tools']);
  hosts = await createSystemdHosts(async (lab) => {
    await installLibvirt(lab);
    for (const node of lab.nodes)
      await appendFile(
        `${lab.directory}/nodes/${node}/libvirt/etc/qemu.conf`,
        'swtpm_user = "root"\nswtpm_group = "root"\n',
      );
    for (const name of [
      'db',
      'db-disk2',
      'db-r2',
      'db-r2-disk2',
      'newer',
      'db-r3',
      'db-r3-disk2',
      'db-r3-disk3',
      'win',
      'win-r2',
      'win-s1',
      'copy',
    ])
      await addDisk(lab, name, Buffer.alloc(0), 4 << 20);
  });
  await installLibvirtUnits(hosts, await obtainLibvirtUnits());
  await openSsh(hosts);
  for (const node of hosts.lab.nodes)
    await shell(
      `ln -s /run/luns /dev/luns; mkdir -p ${IMAGES} ${shared('backups')}
       for own in /var/log/swtpm /var/lib/swtpm-localca; do mkdir -p $own; mount -t tmpfs tmpfs $own; done`,
      node,
    );
  await startPicket(hosts, {
    name: 'guests',
    timing: { keepalive: '200ms', warntime: '1s', deadtime: DEADTIME, initdead: '20s' },
    fence: { agent: 'fence_ipmi' },
    rm: '<rm auto_failback="off">\n</rm>',
  });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
});
afterAll(() => hosts?.lab.destroy());

test('an imported guest is rolled back while it runs on the peer, and keeps a newer disk', async () => {
  await writeFile(shared('base'), guestDisk(await readFile(await assembleGuest(hosts.lab.directory)), {}));
  const second = `<disk type='file'><source file='${IMAGES}/data'/><target dev='vdb' bus='virtio'/></disk>`;
  const definition = domainXml('db', { disk: `${IMAGES}/top`, console: shared('console'), isFile: true }, {})
    .replace("type='raw'", "type='qcow2'")
    .replace('</devices>', `${second}</devices>`);
  await writeFile(shared('db.xml'), definition);
  await shell(`qemu-img create -f qcow2 -b ${shared('base')} -F raw ${IMAGES}/top; yes data | head -c 1M >${IMAGES}/data
    virsh define ${shared('db.xml')}; virsh autostart db; virsh start db`);
  const original = await nextTick();
  const sums = await shell(`virsh -q destroy db; cksum ${IMAGES}/{top,data}`);
  expect(await picket(`guest import db --yes --set migrate_transport=tcp`)).toContain('Guest db is running');
  const imported = await nextTick();
  expect(imported).toBeGreaterThan(original);
  expect(await shell(`cksum ${IMAGES}/{top,data}`)).toBe(sums);

  await shell('picket disable db');
  await editConfig('s|<vm name="db".*/>|<service name="db">&</service>|', 50, ['service:db']);
  await picket(`guest backup db --to ${shared('backups')}`);
  const backedUp = await nextTick();
  if ((await ownerOf('service:db')) === 'n1') await shell('picket relocate service:db n2');
  await nextTick();
  const finish = `guest restore ${await shell(`ls -d ${shared('backups/db')}/2*`)}`;
  await picket(`guest backup db --to ${shared('backups')}`);
  await picket('disk create newer --size 4M --attach db --yes');
  // A directory in place of the temporary file makes the rollback fail while the guest is out of cluster.xml.
  await shell(`mkdir -p ${DEFINITION_FILE}`);
  await expect(picket(`${finish} --yes`)).rejects.toThrow(`Correct the cause, and run: picket ${finish}`);
  await shell(`rmdir ${DEFINITION_FILE}`);
  await hosts.statusWhen('n2', 'the interrupted rollback', ({ conditions = [] }) =>
    conditions.some(({ code }) => code === 'restore.interrupted'),
  );
  await expect(shell('picket status --check', 'n2')).rejects.toThrow('PICKET CRITICAL: guest db is down');
  expect((await shell('picket why db', 'n2')).replaceAll(/\s+/g, ' ')).toContain(finish);
  expect(await picket(`guest backup --all --to ${shared('backups')}`)).toContain('db is not backed up');
  await expect(picket(`guest restore ${shared('backups/db')} --yes`)).rejects.toThrow(
    `To continue that restore, run: picket ${finish}`,
  );
  expect(await picket(`${finish} --yes`)).toMatch(
    /running on n2.*newer is not in the backup.*kept: db and db-disk2\./s,
  );
  await nextTick();
  const boot = (await lines()).findLast(({ word }) => word === 'UP')?.count;
  expect(boot).toBeGreaterThanOrEqual(imported);
  expect(boot).toBeLessThanOrEqual(backedUp);
  await shell(`cmp -n 1M ${IMAGES}/data /dev/luns/db-r2-disk2; picket relocate service:db`);
  await nextTick();
  for (const node of hosts.lab.nodes)
    expect(await shell('virsh domblklist db', node)).toMatch(/db-r2\s.*db-r2-disk2.*newer/s);
  await shell('picket disable service:db');
});

test('the restored UEFI variables and TPM state replace those that the cluster has stored, and a clone from restic gets its own', async () => {
  const firmware = `<loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE.fd</loader><nvram template='/usr/share/OVMF/OVMF_VARS.fd'>${NVRAM}</nvram>`;
  const definition = domainXml('win', { disk: `${IMAGES}/win`, console: '', isFile: true }, { memory: 64 })
    .replace('<memory', '<genid/><memory')
    .replace('</os>', `${firmware}</os>`)
    .replace(
      /<serial.*<\/serial>/,
      "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm><graphics type='vnc' passwd='secret'/>",
    );
  await writeFile(shared('win.xml'), definition);
  // The firmware leaves the middle of its variable store unused.
  const mark = (text: string): string =>
    `printf ${text} | dd of=${NVRAM} bs=1 seek=50000 conv=notrunc status=none; printf ${text} >${TPM}/marker`;
  const marks = (node: string, nvram = NVRAM, tpm = TPM): Promise<string> =>
    shell(`dd if=${nvram} bs=1 skip=50000 count=3 status=none; cat ${tpm}/marker`, node);
  await shell(
    `truncate -s 1M ${IMAGES}/win; virsh define ${shared('win.xml')}; virsh start win; virsh destroy win; ${mark('old')}`,
  );
  await picket(`guest import win --yes --set migrate_transport=tcp shutdown_timeout=1s`);
  await picket(`guest backup win --to ${shared('backups')}`);
  await shell(mark('new'), await ownerOf('vm:win'));
  await shell('picket relocate win --force');
  expect(await marks(await ownerOf('vm:win'))).toBe('newnew');

  await editConfig('s|</rm>|<service name="app" depend="vm:win" depend_mode="soft"/>&|', 100, [
    'service:app',
  ]);
  await picket(`guest restore ${shared('backups/win')} --force --yes`);
  await allStarted(['service:app']);
  expect(await marks(await ownerOf('vm:win'))).toBe('oldold');
  await shell('picket relocate win --force');
  expect(await marks(await ownerOf('vm:win'))).toBe('oldold');
  for (const node of hosts.lab.nodes)
    expect(await shell('virsh dumpxml --security-info win', node)).toContain("passwd='secret'");

  const repository = `restic:${createRepository(shared('repository'))}`;
  await picket(`guest backup win --to ${repository}`);
  await picket(`guest restore '${repository}#win' --as copy --yes`);
  const node = await ownerOf('vm:copy');
  const uuid = await shell('virsh domuuid copy', node);
  expect(uuid).not.toBe(guestUuid('win'));
  expect(await marks(node, NVRAM.replace('win', 'copy'), TPM.replace(guestUuid('win'), uuid))).toBe('oldold');
});

test('the snapshot of a stopped guest and the disks that its revert leaves each keep their own TPM state', async () => {
  const onOwner = async (command: string): Promise<string> => shell(command, await ownerOf('vm:win'));
  // Only n1 has the pool, and the guest's last node copies the disks.
  if ((await ownerOf('vm:win')) !== 'n1') await shell('picket relocate win n1 --force');
  await shell('picket disable win --force');
  await picket('guest snapshot win --yes');
  await shell('picket enable win n2');
  await onOwner(`printf new >${TPM}/marker`);
  const state = `cat ${TPM}/marker; virsh dumpxml --security-info win`;
  await picket('guest revert win --force --yes');
  expect(await onOwner(state)).toMatch(/^old.*win-s1.*passwd='secret'/s);
  await picket('guest revert win --force --undo --yes');
  expect(await onOwner(state)).toMatch(/^new.*win-r2.*passwd='secret'/s);
});

test("the peer's retention removes this cluster's backups, and a repeated recovery discards nothing", async () => {
  const backup = `picket guest backup db --to ${shared('backups')} --keep 1 --json`;
  expect(JSON.parse(await shell(backup, 'n2')).removed).toHaveLength(2);
  await picket('guest remove db --yes');
  const recover = `guest restore ${shared('backups/db')} --allow-host-access --yes`;
  await picket(recover);
  await expect(picket(recover)).rejects.toThrow('db was already recovered from a backup');
});
