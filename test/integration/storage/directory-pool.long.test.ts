/** A shared directory as a pool, and the repetition of the setup commands. The tests share the cluster. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { domainXml, readConsole } from '#test/lab/guest/guest.ts';
import { initCluster } from '#test/lab/pair/namespace-hosts.ts';
import type { SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { ifThorough } from '#test/runner/full-length.ts';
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
  const command = 'guest import web --if-needed --set shutdown_timeout=30s';
  const { node: owner, ...imported } = await picket(command);
  expect(imported).toMatchObject({ ...CHANGED, disk: `${NAS}/picket/web.raw` });
  expect(await picket(command)).toMatchObject(UNCHANGED);
  expect(await picket(`${command} priority=5`)).toMatchObject(refusal('priority is not set'));
  if (owner === 'n1') await shell('picket migrate vm:web n2');
  expect(await picket('disk grow web 32M')).toMatchObject(CHANGED);
  expect(await shell('virsh domblkinfo web vda', 'n2')).toMatch(/Capacity: +33554432/);
  await shell(
    `mkdir /root/backup; touch /root/backup/.system-disk; picket guest backup web --to /root/backup`,
  );
  expect(await picket('guest restore /root/backup/web')).toMatchObject({
    ok: true,
    disk: `${NAS}/picket/web-r2.raw`,
  });
  await ticks();
});

always('the disk that the rollback has left does not grow', async () => {
  expect(await picket('disk grow web +16M')).toMatchObject(refusal('the guest web uses web-r'));
});

always('an installer leaves the boot order once the disk is bootable', async () => {
  const image = `${hosts.lab.shared}/tick.raw`;
  const options = '--memory 64M --vcpus 1 --disk 16M --pxe --set shutdown_timeout=1s';
  const { node, disk, error } = await picket(`guest create new ${options}`);
  expect(error).toBeUndefined();
  const query = { execute: 'qom-get', arguments: { path: 'net0', property: 'bootindex' } };
  const bootIndex = async () =>
    JSON.parse(await shell(`virsh qemu-monitor-command new '${JSON.stringify(query)}'`, node)).return;
  const stored = () => shell('picket guest show new');
  expect([await bootIndex(), await stored()]).toEqual([2, expect.stringContaining("<boot dev='cdrom'/>")]);

  // The edit causes an immediate check.
  await shell(
    `dd if=${image} of=${disk} conv=notrunc,fsync status=none; virsh desc new --config installed`,
    node,
  );
  await expect.poll(stored, { timeout: 90_000 }).not.toContain("<boot dev='cdrom'/>");
  expect(await bootIndex()).toBe(-1);
});

always('a recovery stops at a surviving disk, and starts the guest on it as offered', async () => {
  const disk = `${NAS}/picket/new.raw`;
  const uuid = () => shell('picket guest show new | grep "<uuid>"');
  const before = await uuid();
  await shell(`mkdir ${NAS}/backup; picket guest backup new --to ${NAS}/backup
    picket disable new --force; picket guest remove new --yes
    echo newer | dd of=${disk} bs=1M seek=8 conv=notrunc status=none`);
  const recover = `guest restore --all ${NAS}/backup --cluster ${(await hosts.status('n1')).clusterId}`;
  const { error } = await picket(recover);
  expect(error).toContain('new (in use at the backup, last written');
  const { ok, message } = await picket(`${recover} ${/add: (--use-disk .*)/.exec(error)?.[1]}`);
  expect(ok, message).toBe(true);
  expect(await shell('picket guest show new')).toContain(disk);
  expect([await uuid(), await shell(`grep -ac newer ${disk}`)]).toEqual([before, '1']);
  await shell('picket guest remove new --delete-disk new --yes');
});

const IMAGE = `${NAS}/picket/web-r2.raw`;
const failing = (command: string, node = 'n1') => shell(`! picket ${command} 2>&1`, node);
const READ = `od -An -tx1 -j 4194304 -N 1 $(virsh domblklist web | awk '$1 == "vda" { print $2 }')`;
const statusText = () => shell('picket status || :');

always(
  'a guest does not move onto an old copy of the pool, but moves to another name of its export',
  async () => {
    const { shared } = hosts.lab;
    // The standby's checks and trial starts use the mount briefly.
    const remount = (source: string) =>
      shell(`until umount ${NAS}; do sleep 0.1; done; ${mountLines(hosts, '', source)}`, 'n2');
    await shell(`picket relocate web n1 || :; cp -a ${shared}/nas ${shared}/old; mkdir ${shared}/alias`);
    await remount('old');
    const cause = `${shared}/old/picket instead of ${shared}/nas/picket`;
    for (const command of ['move web n2 --dry-run', 'move web n2', 'relocate web n2', 'doctor web'])
      expect(await failing(command), command).toContain(cause);
    await expect.poll(statusText).toContain('cannot start on n2');
    await shell(`mount --bind ${shared}/nas ${shared}/alias`, 'n2');
    await remount('alias');
    expect(await shell('picket doctor web; picket move web n2; picket move web n1')).not.toContain(
      'instead of',
    );
    const options = '--memory 64M --vcpus 1 --disk 16M --pxe --set shutdown_timeout=1s';
    expect(await picket(`guest create aliased ${options}`)).toMatchObject(CHANGED);
    await shell('picket disable aliased --force');
  },
);

always('a disk that is attached to the running guest is in its definition until it is detached', async () => {
  const definition = () => shell('picket guest show web', 'n2');
  // A disk that only this host has would prevent the start on n2.
  await shell('truncate -s 1M /run/usb.raw; virsh attach-disk web /run/usb.raw vdc');
  await shell(`truncate -s 1M ${NAS}/extra.raw; virsh attach-disk web ${NAS}/extra.raw vdb`);
  await expect.poll(definition).toContain('extra.raw');
  expect(await definition()).not.toContain('usb.raw');
  await shell('picket relocate web n2');
  expect(await shell('virsh domblklist web', 'n2')).toContain('extra.raw');
  await shell('virsh detach-disk web vdb --config', 'n2');
  await shell('picket relocate web n1');
  expect(await shell('virsh domblklist web')).not.toContain('extra.raw');
});

ifThorough(always)("the standby reports the guest's former name, and a secret without a value", async () => {
  await shell('virsh domrename web former', 'n2');
  const twin = await failing('doctor web');
  expect(twin).toContain('former has the same UUID');
  await shell(/virsh undefine [\w\s-]+? former/.exec(twin)?.[0].replace(/\s+/g, ' ') ?? 'false', 'n2');
  const uuid = '0a81f5b2-8403-7b23-c8d6-21ccc2f80d6f';
  const define = `echo '<secret private="yes"><uuid>${uuid}</uuid></secret>' | virsh secret-define /dev/stdin`;
  const disk = `<disk type='file'><source file='${NAS}/extra.raw'/><target dev='vdb'/><encryption format='luks'><secret type='passphrase' uuid='${uuid}'/></encryption></disk>`;
  await shell(define, 'n2');
  await shell(
    `${define}; virsh secret-set-value ${uuid} a2V5; echo "${disk}" | virsh attach-device web /dev/stdin --config`,
  );
  expect(await failing('doctor web')).toContain(`${uuid} has no value`);
  await shell(`virsh secret-set-value ${uuid} a2V5`, 'n2');
  await shell('picket doctor web');
  // No node has the disk now, so a restart would leave the guest down.
  await shell(`rm ${NAS}/extra.raw`);
  expect(await failing('restart web')).toContain('no node could start it again');
  await shell('virsh detach-disk web vdb --config');
});

always('no command closes the only copy of a deleted image, and the advice saves its data', async () => {
  const write = 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write -P 0x33 4M 64k"';
  await shell(`virsh qemu-monitor-command web --hmp '${write}'; rm ${IMAGE}`);
  for (const command of [
    ...['restart web', 'stop web', 'disable web', 'relocate web n2', 'move web n2', 'move web --dry-run'],
    ...['standby n1', 'standby n1 --dry-run', 'reboot n1', 'reboot n1 --dry-run', 'reboot --all --yes'],
    ...['shutdown --yes', 'shutdown --dry-run', 'doctor web'],
  ])
    expect(await failing(command, 'n2'), command).toContain('picket guest backup web');
  await shell('picket shutdown --dry-run --force; picket shutdown --dry-run --poweroff --within 3min');
  await expect.poll(statusText).toContain('do not stop the guest');
  expect(await shell('picket disk list')).toMatch(/web-r2 .* missing/);
  await shell('picket guest backup web --to /root/backup; picket disable web --force');
  const { node } = await picket('guest restore /root/backup/web');
  expect((await shell(READ, node)).trim()).toBe('33');
  await ticks();
});

ifThorough(always)('setup commands succeed without a change, and report a differing option', async () => {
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
  expect(await picket('disk grow web-r3 64M', 'n2')).toMatchObject(refusal('is not mounted on n2'));
  expect(await shell('picket doctor || :', 'n2')).toContain(`the pool ${NAS} is not mounted`);
  expect(await shell(`ls -A ${NAS}`, 'n2')).toBe('');
  await shell(mountLines(hosts), 'n2');
  for (const node of hosts.lab.nodes) await shell('rm /var/lib/libvirt/images/picket/.pool-*', node);
  expect(await picket(`disk init ${NAS}`)).toMatchObject(refusal('another cluster'));
});
