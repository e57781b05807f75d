/**
 * `picket disk attach` and `picket guest cdrom` with real daemons and libvirt. The hosts have no SSH server, so the test
 * connects the plans to their storage helpers. They have no LVM either, so test/vm covers the creation of disks.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { good } from '#src/admin/setup/cluster-files.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import { drivesOf } from '#src/admin/storage/managed-guest.ts';
import { createNode, fail } from '#src/admin/storage/node.ts';
import { execute } from '#src/admin/storage/plan.ts';
import { createControlClient } from '#src/api/client.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { openRemoteHost } from '#src/host/remote/client.ts';
import { type BareHosts, createBareHosts } from '#test/lab/bare-hosts.ts';
import { drbdMissing, installDrbd, type LabDrbd } from '#test/lab/drbd.ts';
import { addDisk, type Guest } from '#test/lab/libvirt.ts';
import { lastOutput, picketd, ROOT, SOCKET, supervised } from '#test/lab/picket.ts';
import { diskAttach, guestCdrom } from '#test/storage/commands.ts';
import { crash, editXml, expectWritesIntact, picketOk } from '../support/guest-states.ts';

const missing = await drbdMissing();
const labTest = test.skipIf(missing);
/** In the order of their minor numbers. */
const RESOURCES = ['web0', 'early', 'data'];
const SERVICE = 'service:web0';

let hosts: BareHosts;
let drbd: LabDrbd;
let web: Guest;

/** Gives a host its own /dev, in which the lab's loop devices have the names of DRBD devices. */
const DEVICES = `mkdir /run/dev; mount -t tmpfs -o mode=755 tmpfs /run/dev; cp -ax /dev/. /run/dev; rm -f /run/dev/kvm
for name in pts shm; do mount --rbind /dev/$name /run/dev/$name; done
${RESOURCES.map((name, minor) => `ln -s $(readlink /run/luns/${name}) /run/dev/drbd${minor}`).join('\n')}
mount --rbind /run/dev /dev; mkdir -p /var/lib/libvirt/images`;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createBareHosts(
    `<rm><service name="web0" autostart="0"><drbd name="web0" resource="web0"/><vm name="web0" migrate_transport="tcp"/></service></rm>`,
  );
  const { lab, libvirt } = hosts;
  web = await libvirt.addGuest('web0', { memory: 16 });
  // virt-install also leaves spare ports.
  const ports = "<controller type='pci' model='pcie-root-port'/>".repeat(3);
  await editXml(web, (xml) =>
    xml
      .replace("machine='pc'", "machine='q35'")
      .replace('</devices>', `<controller type='pci' model='pcie-root'/>${ports}</devices>`),
  );
  for (const name of RESOURCES.slice(1)) await addDisk(lab, name, Buffer.alloc(1 << 20));
  drbd = await installDrbd(lab);
  for (const name of RESOURCES) await drbd.addResource(name);
  for (const node of lab.nodes)
    await lab.install(node, `${DEVICES}\n${drbd.boot(node)}\n${supervised(picketd(lab, node))}`);
  await hosts.boot();
  await web.define('n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastOutput(hosts.lab));
});
afterAll(async () => {
  await drbd?.close();
  await hosts?.lab.destroy();
});

/** Executes a storage command as if it were entered on that node, and resolves with its result. */
async function command(on: string, planner: Planner): Promise<object> {
  const { lab } = hosts;
  const client = createControlClient(await lab.inside(on, SOCKET));
  const config = good((await client.config.show()).text);
  const helpers = await Promise.all(
    config.nodes.map(async ({ name }) => {
      const pid = /\d+/.exec(await lab.inside(name, '/'))?.[0] ?? '';
      const args = ['-t', pid, '--mount', '--uts', '--net', '--pid', `${ROOT}/bin/picket`, 'storage-helper'];
      return openRemoteHost({ file: 'nsenter', args, env: { PATH: process.env['PATH'] ?? '' } });
    }),
  );
  const nodes = config.nodes.map((node, index) => {
    const helper = helpers[index] ?? fail('there is no helper');
    const read: typeof helper.read = async (path, offset) =>
      path === '/proc/drbd' ? Buffer.from('version: 8.4.11') : helper.read(path, offset);
    return createNode(node, { ...helper, read });
  });
  const local = nodes.find(({ name }) => name === on) ?? fail(`there is no node ${on}`);
  const cluster = { config, nodes, local, client, clock: createClock(), random: createRandom(), who: 'test' };
  try {
    const plan = await planner(cluster);
    await execute(plan, () => {});
    return plan.result();
  } finally {
    for (const helper of helpers) helper.close();
  }
}

/** Writes an image that only this node has. */
async function image(node: string, label: string): Promise<string> {
  const path = `/run/${label} & more.iso`;
  const content = Buffer.from(`${label.padEnd(510)}\x55\xaa`.padEnd(4096, '\0'), 'latin1');
  await writeFile(await hosts.lab.inside(node, path), content);
  return path;
}

/** The source and the bus of each drive of the running guest. */
async function drives(node: string): Promise<Record<string, string>> {
  const all = drivesOf(await hosts.virsh(node, 'dumpxml', 'web0'));
  return Object.fromEntries(
    all.map(({ target, source, element }) => {
      const address = element.children.find(({ name }) => name === 'address');
      return [target, `${source}@${address?.attributes['bus']}`];
    }),
  );
}

async function copies(node: string): Promise<string> {
  return (await hosts.lab.exec(node, ['ls', mediaDirectory('web0')])).stdout;
}

labTest('a stopped guest gets a disk and a CD drive', async () => {
  await command('n2', diskAttach('early', 'web0'));
  await command('n2', guestCdrom('web0', await image('n2', 'first')));
  expect(await hosts.virsh('n1', 'list', '--name')).not.toContain('web0');
  await picketOk(hosts, 'n2', 'enable', SERVICE, 'n1');
  expect(await drives('n1')).toMatchObject({
    vdb: expect.stringContaining('/dev/drbd1@'),
    sda: expect.stringContaining('cdrom-first'),
  });
  for (const node of hosts.lab.nodes) {
    const { stdout } = await hosts.lab.exec(node, ['sh', '-c', `stat -c %a ${mediaDirectory('web0')}/*.iso`]);
    expect(stdout).toBe('600\n');
  }
});

labTest(
  'a running guest gets a disk and another CD, and keeps both in a migration and a failover',
  async () => {
    await web.ticks();
    expect(await command('n2', diskAttach('data', 'web0'))).toMatchObject({
      target: 'vdc',
      needsRestart: false,
    });
    await command('n2', guestCdrom('web0'));
    expect(await drives('n1')).toMatchObject({ sda: '@0' });
    expect([await copies('n1'), await copies('n2')]).toEqual(['', '']);
    await command('n2', guestCdrom('web0', await image('n2', 'second')));
    await command('n1', guestCdrom('web0', await image('n1', 'third')));
    const changed = await drives('n1');
    expect(changed).toMatchObject({
      vdc: expect.stringContaining('/dev/drbd2@'),
      sda: expect.stringContaining('cdrom-third'),
    });

    await picketOk(hosts, 'n1', 'migrate', SERVICE, 'n2');
    expect(await drives('n2')).toEqual(changed);
    await web.ticks();
    expect((await web.console()).filter(({ word }) => word === 'UP')).toHaveLength(1);
    // The guest has no driver for the new disk, so QEMU writes through the guest's device.
    const io = (node: string, request: string): Promise<string> =>
      hosts.virsh(
        node,
        'qemu-monitor-command',
        '--hmp',
        'web0',
        `qemu-io -d virtio-disk2/virtio-backend "${request}"`,
      );
    expect(await io('n2', 'write -P 0x5a 0 4096')).not.toMatch(/error|fail/i);
    await drbd.when('n1', 'data', 'Secondary', ({ role }) => role === 'Secondary');

    await crash(hosts, 'n2');
    await hosts.startedOn(SERVICE, 'n1');
    expect(await drives('n1')).toEqual(changed);
    expect((await readFile(`${hosts.lab.shared}/data.raw`)).subarray(0, 4).toString()).toBe('ZZZZ');
    await expectWritesIntact(web);
    expect(drbd.splits).toEqual([]);
  },
);
