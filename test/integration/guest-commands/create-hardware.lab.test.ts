/** The definitions and CD images of `picket guest create`, with the real virt-install, libvirt and daemons. */
import { createReadStream } from 'node:fs';
import { appendFile, cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type GuestRequest, planGuestMedia } from '#src/admin/storage/guest-create.ts';
import { completeDefinition, generateDefinition } from '#src/admin/storage/guest-definition.ts';
import { createNode, type Node } from '#src/admin/storage/node.ts';
import { runAll } from '#src/admin/storage/plan.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { CHUNK_BYTES } from '#src/base/remote-port.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { guestDisk, readConsole } from '#test/lab/guest/guest.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { obtainNetboot } from './netboot.ts';

const WAIT_MS = 180_000;
const MEDIA = '/var/lib/libvirt/images/picket';
const MIRROR = 'http://127.0.0.1:8080/';
const FIRMWARES = ['bios', 'uefi'] as const;

let hosts: GuestHosts;
let nodes: readonly [Node, Node];
let counter: Buffer;

function labNode(name: string): Node {
  const inside = (path: string) => hosts.lab.inside(name, path);
  return createNode({ name } as NodeConfig, {
    run: (argv) =>
      hosts.lab.exec(name, ['env', '-i', `PATH=${USUAL_PATH}`, 'LC_ALL=C', 'HOME=/root', ...argv], {
        timeout: WAIT_MS,
      }),
    read: async (path, start) =>
      buffer(createReadStream(await inside(path), { start, end: start + CHUNK_BYTES - 1 })),
    async write(path, data, mode) {
      await mkdir(await inside(dirname(path)), { recursive: true });
      await writeFile(await inside(path), data, { mode });
    },
    append: async (path, data) => appendFile(await inside(path), data),
  });
}

const shell = (script: string, node = nodes[0]) => node.run(['sh', '-ec', script]);
const virsh = (...args: readonly string[]) => nodes[0].run(['virsh', ...args]);
const consoleOf = (name: string) => readFile(`${hosts.lab.shared}/${name}.console`, 'latin1');
const boots = async (name: string) =>
  readConsole(await consoleOf(name)).filter(({ word }) => word === 'UP').length;

async function picket(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await hosts.picket('n1', ...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const countOn = async (name: string, text: string) => (await consoleOf(name)).split(text).length - 1;

function shows(name: string, text: string, times = 1): Promise<unknown> {
  const check = async () => (await countOn(name, text)) >= times || undefined;
  const last = async () => JSON.stringify((await consoleOf(name)).slice(-3000));
  return until(`${text} on ${name}`, check, WAIT_MS, last, 250);
}

/** Defines a guest with one disk for each of `contents`, and resolves with libvirt's version of the definition. */
async function define(
  name: string,
  options: Partial<GuestRequest>,
  contents: readonly Buffer[] = [Buffer.alloc(MIB)],
): Promise<string> {
  const log = `${hosts.lab.shared}/${name}.console`;
  const extra = [
    `--serial=file,path=${log}`,
    '--xml=./devices/serial/source/@append=on',
    ...(options.extra ?? []),
  ];
  const request = { memory: 64 * MIB, disk: MIB, vcpus: '1', cpu: 'qemu64', ...options, extra };
  await writeFile(log, '');
  for (const [index, content] of contents.entries()) await addDisk(hosts.lab, name + index, content);
  const definition = await generateDefinition(nodes[0], nodes, name, request);
  const media = await planGuestMedia(nodes[0], nodes, name, request, definition);
  await runAll(media.steps);
  const disks = contents.map((_, index) => ({ path: `/run/luns/${name}${index}`, serial: `disk${index}` }));
  // The lab's block devices are not in /dev.
  const xml = completeDefinition(definition, 'test', { ...media, disks }).replaceAll(
    /type="file"([^\n]*<source )file(="\/run\/luns)/g,
    'type="block"$1dev$2',
  );
  onTestFinished(async () => void (await nodes[0].attempt(['virsh', 'destroy', name])));
  await nodes[0].write(`/run/${name}.xml`, xml);
  await virsh('define', '--validate', `/run/${name}.xml`);
  return virsh('dumpxml', name);
}

async function manage(name: string): Promise<void> {
  await virsh('start', name);
  await picket('guest', 'add', name, '--yes', '--set', 'migrate_transport=tcp', 'shutdown_timeout=1s');
  await hosts.started(name, 'n1');
}

beforeAll(async () => {
  const netboot = await obtainNetboot();
  hosts = await createGuestHosts({}, { deadtime: '15s' });
  nodes = [labNode('n1'), labNode('n2')];
  for (const node of nodes) {
    await hosts.libvirt.ready(node.name);
    await shell('mkdir -p /var/lib/libvirt/images; ip link add br0 up type bridge', node);
  }
  await cp(netboot, `${hosts.lab.shared}/mirror`, { recursive: true, verbatimSymlinks: true });
  await shell(`setsid python3 -m http.server -b 127.0.0.1 -d ${hosts.lab.shared}/mirror 8080 >/dev/null 2>&1 &
    ip address add 192.0.2.1/24 dev br0
    ${hosts.lab.shared}/mirror/in.tftpd -l -a 192.0.2.1 -u root -s ${hosts.lab.shared}/mirror
    cd /run; echo drivers >label; xorrisofs -quiet -o drivers.iso label
    ssh-keygen -q -t ed25519 -N '' -C 'a: "b" #c' -f key; xorrisofs -quiet -o cd.iso key.pub`);
  counter = guestDisk(await readFile(`${hosts.lab.directory}/tick.bin`), {});
});
afterAll(() => hosts?.destroy());

test('a guest with a seed, two disks and two CDs passes its trial, migrates, and is recovered after a panic', async () => {
  const media = { sshKey: ['/run/key.pub'], cdrom: '/run/cd.iso', moreCdroms: ['/run/cd.iso'] };
  const xml = await define('web', media, [counter, Buffer.alloc(MIB)]);
  expect.soft(xml).toMatch(/cloud-init\.iso.*\s*<target dev='vdc' bus='virtio'\/>\s*<readonly/);
  await manage('web');
  await shows('web', 'TICK');
  const { guests } = JSON.parse(await picket('guest', 'list', '--json'));
  const fit = { starts: true, migrates: true, findings: [] };
  // The lab's loop devices have no identity.
  const findings = ['vda', 'vdb'].map((disk) => ({
    text: expect.stringContaining(`verify that disk ${disk}`),
  }));
  expect.soft(guests).toMatchObject([{ findings: [], nodes: [fit, { ...fit, findings, trial: 'passed' }] }]);
  await picket('migrate', 'web');
  await hosts.started('web', 'n2');
  expect(await boots('web')).toBe(1);
  const seed = `osirrox -indev ${MEDIA}/web/cloud-init.iso -extract /meta-data /run/meta-data; cat /run/meta-data`;
  expect
    .soft(await shell(seed, nodes[1]))
    .toContain(JSON.stringify([(await shell('cat /run/key.pub')).trim()]));

  // Linux reports a panic by this write to the device's port.
  await nodes[1].run(['virsh', 'qemu-monitor-command', 'web', '--hmp', 'o /b 0x505 1']);
  await expect.poll(() => boots('web'), { timeout: WAIT_MS }).toBe(2);
  await hosts.started('web');
  await picket('disable', 'web', '--force');
});

test('Windows gets SATA and one socket, and a system with virtio drivers or no name gets virtio', async () => {
  const cdroms = { cdrom: '/run/cd.iso', moreCdroms: ['/run/cd.iso'], sshKey: ['/run/key.pub'] };
  const xml = await define('win', { osinfo: 'win11', vcpus: '8', cpu: 'host-model', ...cdroms });
  expect.soft(xml).toMatch(/firmware='efi'.*sockets='1'.* cores='8'.*<tpm/s);
  expect
    .soft(xml.match(/dev='\w+' bus='\w+'/g))
    .toEqual([...'abcd'].map((one) => `dev='sd${one}' bus='sata'`));
  expect(await define('win10', { osinfo: 'win10', bus: 'virtio', vcpus: '4,sockets=2' })).toMatch(
    /sockets='2'.* cores='2'.*dev='vda'/s,
  );
  expect(await define('generic', { osinfo: 'generic' })).toContain("dev='vda' bus='virtio'");
  expect(await virsh('pool-list', '--all', '--name')).not.toMatch(/\S/);
});

test.for(FIRMWARES)('--pxe starts the boot loader of the network with %s', async (firmware) => {
  const name = `pxe-${firmware}`;
  const dhcp = `interface br0
start 192.0.2.10
end 192.0.2.19
option subnet 255.255.255.0
siaddr 192.0.2.1
boot_file ${firmware}.pxe
lease_file /run/udhcpd.leases
`;
  await nodes[0].write('/run/udhcpd.conf', dhcp);
  const server = await shell('setsid busybox udhcpd -f -a 100 /run/udhcpd.conf >/dev/null 2>&1 & echo $!');
  onTestFinished(async () => void (await shell(`kill ${server}`)));
  await define(name, { pxe: true, firmware, memory: 256 * MIB });
  await virsh('start', name);
  await shows(name, 'NETWORK');
});

test.for(FIRMWARES)(
  'the installer of --location finds all drives, and its reboot starts the installed system with %s',
  async (firmware) => {
    const request = {
      location: `${MIRROR}minimal`,
      extraArgs: 'console=ttyS0 quiet url=http://a/b?c&d;$e name="f g"',
      cdrom: `${hosts.lab.shared}/mirror/system.iso`,
      moreCdroms: ['/run/drivers.iso'],
    };
    const disks = [Buffer.alloc(32 * MIB), Buffer.alloc(MIB, 'second'), Buffer.alloc(MIB, 'third')];
    await define(firmware, { ...request, firmware, memory: 384 * MIB }, disks);
    await virsh('start', firmware);
    await shows(firmware, 'INSTALLED');
    const output = await consoleOf(firmware);
    expect
      .soft(output)
      .toContain(`inst.repo=${MIRROR}minimal/ console=ttyS0 quiet url=http://a/b?c&d;$e "name=f g"`);
    expect.soft(output).toContain('DRIVES second third drivers');
    await shell(`virsh destroy ${firmware}; rm -r ${MEDIA}/${firmware}; virsh start ${firmware}`);
    await shows(firmware, 'INSTALLED', 2);
    expect(await countOn(firmware, 'PARAMETERS')).toBe(1);
  },
);

test.for([
  ['a directory without an installer', { location: `${MIRROR}debian/current` }, 'found no installer'],
  [
    'a server that is down',
    { location: 'http://127.0.0.1:8081/' },
    'cannot read http://127.0.0.1:8081/ from n1',
  ],
  ['Secure Boot', { location: MIRROR, extra: ['--boot=uefi'] }, 'Specify --firmware uefi'],
  [
    'a web page as the kernel',
    { location: `${MIRROR},kernel=debian/,initrd=debian/` },
    'is not a Linux kernel',
  ],
] as const)('--location refuses %s', async ([, options, message]) => {
  await expect(define('refused', options, [])).rejects.toThrow(message);
});

test('--location names a missing package before it downloads anything', async () => {
  const modules = '/usr/lib/grub/i386-pc';
  await shell(`mount -t tmpfs tmpfs ${modules}`);
  onTestFinished(async () => void (await shell(`umount ${modules}`)));
  await expect(define('refused', { location: 'http://127.0.0.1:8081/' }, [])).rejects.toThrow(
    'Install grub-pc-bin',
  );
});

const DEBIAN = { location: `${MIRROR}debian`, extraArgs: 'console=ttyS0', memory: 1024 * MIB };
const FIRST_QUESTION = 'Select a language';

test("Debian's installer starts with UEFI", async () => {
  await define('debian-uefi', { ...DEBIAN, firmware: 'uefi' });
  await virsh('start', 'debian-uefi');
  await shows('debian-uefi', FIRST_QUESTION);
});

test("Debian's installer migrates, and starts again after a failover", async () => {
  await define('debian', DEBIAN);
  await manage('debian');
  await shows('debian', FIRST_QUESTION);
  await picket('migrate', 'debian');
  await hosts.started('debian', 'n2');
  expect(await countOn('debian', 'Command line:')).toBe(1);
  await writeFile(`${hosts.lab.shared}/debian.console`, '');
  await hosts.lab.setBootDelay('n2', 'never');
  await hosts.lab.kill('n2');
  await hosts.started('debian', 'n1');
  await shows('debian', 'Command line:');
  await picket('disable', 'debian', '--force');
});
