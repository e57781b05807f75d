/** Identifying the disk behind a path. The sample output is from drbd-utils 9.22 and util-linux 2.38. */
import { expect, test } from 'vitest';
import type { CommandOutcome, FileStat } from '#src/base/ports.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { compareHosts } from '#src/preflight/guests/comparison.ts';
import { bypassedDrbd, disksHere } from '#src/preflight/guests/disk-check.ts';
import { verdictOn } from '#src/preflight/guests/verdict.ts';
import { leaseNotes } from '#src/views/doctor/guests.ts';

const exited = (code: number, stdout: string): CommandOutcome => ({
  kind: 'exited',
  code,
  stdout,
  stderr: '',
});

/** `devices` is the lsblk output for each block device, and `mounts` is the findmnt output for each file. */
function host(
  devices: Readonly<Record<string, string>>,
  mounts: Readonly<Record<string, string>> = {},
  texts: Readonly<Record<string, string>> = {},
) {
  const minors: Readonly<Record<string, string>> = { r0: '0\n', r1: '5\n6\n' };
  return {
    commands: {
      async run({ file, args }: { readonly file: string; readonly args: readonly string[] }) {
        const last = args.at(-1) ?? '';
        if (file === 'lsblk') return exited(0, `${devices[last] ?? ''}\n`);
        if (file === 'findmnt') return exited(0, `${mounts[last] ?? ''}\n`);
        if (file === 'stat') return exited(0, `${texts[last] ?? ''}\n`);
        if (last === 'sh-resources') return exited(0, 'r0\nr1\n');
        const minor = minors[last];
        return minor === undefined ? exited(1, '') : exited(0, minor);
      },
    },
    files: {
      read: async (path: string) => (texts[path] === undefined ? undefined : Buffer.from(texts[path])),
      async stat(path: string): Promise<FileStat | undefined> {
        const kind = path in devices ? 'other' : path in mounts ? 'file' : undefined;
        return kind === undefined ? undefined : { size: 7, mode: 0o660, uid: 0, kind };
      },
    },
  };
}

function guest(...disks: readonly string[]): DomainDefinition {
  const domain = parseDomain(`<domain><name>web</name><devices>${disks.join('')}</devices></domain>`);
  if (domain === undefined) throw new Error('that is no domain');
  return domain;
}

const block = (path: string): string =>
  `<disk type='block' device='disk'><source dev='${path}'/><target dev='vda'/></disk>`;
const file = (path: string): string =>
  `<disk type='file' device='disk'><source file='${path}'/><target dev='vda'/></disk>`;
const noVolumes = async () => ({ kind: 'refused', stderr: '', message: 'no pools here' }) as const;

test.each([
  ['147:6 1024', 'DRBD r1 volume 1', 1024],
  ['147:0 1024', 'DRBD r0 volume 0', 1024],
  ['147:9 1024', '', 1024],
  ['8:16 2048 0x5000c500a1b2c3d4', 'WWN 0x5000c500a1b2c3d4', 2048],
  ['254:3 2048 ', 'device mapper LVM-vgvgvglvlvlv', 2048],
  ['7:0 4096 ', '', 4096],
])('a block device that lsblk calls %j', async (line, identity, size) => {
  const ports = host({ '/dev/x': line }, {}, { '/sys/dev/block/254:3/dm/uuid': 'LVM-vgvgvglvlvlv\n' });
  const { disks, findings } = await disksHere(ports, noVolumes, guest(block('/dev/x')), []);
  expect(findings).toEqual([]);
  expect(disks).toEqual([{ target: 'vda', source: '/dev/x', identity, size }]);
});

test('a file is the same elsewhere only on a shared file system', async () => {
  const ports = host({}, { '/s/a.raw': 'nfs4 nas:/vm /s', '/l/a.raw': 'ext4 /dev/sda1 /l' });
  const shared = await disksHere(ports, noVolumes, guest(file('/s/a.raw')), []);
  expect(shared).toMatchObject({ disks: [{ identity: 'nfs4 nas:/vm /s/a.raw', size: 7 }], findings: [] });
  const local = await disksHere(ports, noVolumes, guest(file('/l/a.raw')), []);
  expect(local.findings.map(({ text }) => text)).toEqual([
    'disk vda: /l/a.raw is on a local file system (ext4 at /l)',
  ]);
});

test.each([
  ['the same file', '12 100.5', []],
  ['a copy', '13 100.5', ['error']],
  ['an older clone', '12 99.5', ['error']],
  ['a file that cannot be examined', '', ['error']],
])('under another name of the server, a host has %s', async (_, stat, severities) => {
  async function checked(server: string, text: string) {
    const ports = host({}, { '/s/a.raw': `nfs4 ${server}:/vm /s` }, { '/s/a.raw': text });
    return {
      ...(await disksHere(ports, noVolumes, guest(file('/s/a.raw')), [])),
      name: 'web',
      cpu: '',
      peers: [],
    };
  }
  const found = compareHosts(await checked('alias', stat), await checked('nas', stat && '12 100.5'), 'n1');
  expect(found.map(({ severity }) => severity)).toEqual(severities);
});

test.each([
  ['nfs nas:/vm /s rw,vers=3,local_lock=none', [expect.stringContaining('is on NFSv3')], 0],
  ['nfs nas:/vm /s rw,vers=3,nolock,local_lock=all', [], 0],
  ['nfs4 nas:/vm /s rw,vers=4.2,local_lock=none', [], 1],
])('doctor reports how NFS locks delay a failover: %s', async (mount, warnings, notes) => {
  const found = await disksHere(host({}, { '/s/a.raw': mount }), noVolumes, guest(file('/s/a.raw')), []);
  const web = { name: 'web', uuid: 'u', autostart: false, transient: false, definition: '', runningCpu: '' };
  const report = verdictOn(
    'web',
    'vm:web',
    [{ node: 'n1', problem: '', guests: [{ ...web, state: 'running' }] }],
    [{ node: 'n1', problem: '', guests: [{ ...found, name: 'web', cpu: '', peers: [] }] }],
  );
  expect(report.nodes).toMatchObject([{ starts: true, findings: warnings.map((text) => ({ text })) }]);
  expect(leaseNotes({ nodes: [], guests: [report] })).toHaveLength(notes);
});

test.each([
  ['r1', ["none of the guest's disks is on DRBD resource r1 (/dev/drbd5, /dev/drbd6)"]],
  ['r9', ['DRBD resource r9 is not defined on this host']],
  ['r0', []],
])('the configured resource %s', async (resource, output) => {
  const ports = host({ '/dev/drbd0': '147:0 1024' });
  const { findings } = await disksHere(ports, noVolumes, guest(block('/dev/drbd0')), [resource]);
  expect(findings.map(({ text }) => text)).toEqual(output);
});

test('a missing disk is reported, unless the guest can start without it', async () => {
  const optional = "<disk type='file' device='cdrom'><source file='/x.iso' startupPolicy='optional'/></disk>";
  const volume = "<disk type='volume'><source pool='p' volume='v'/><target dev='vdb'/></disk>";
  const { findings } = await disksHere(host({}), noVolumes, guest(block('/dev/x'), optional, volume), []);
  expect(findings.map(({ text }) => text)).toEqual([
    'disk vda: /dev/x does not exist',
    'disk vdb: no pools here',
  ]);
});

test("a logical volume that the guest's service activates is not reported as missing", async () => {
  const vm = { type: 'vm', name: 'web0', attributes: {}, children: [] };
  const volume = {
    type: 'clvm',
    name: 'web0',
    attributes: { vg_name: 'fast-disks', lv_name: 'web0' },
    children: [],
  };
  const services = [{ id: 'service:web0', resources: [volume, vm] }] as unknown as ClusterConfig['services'];
  const volumes = guestsOf({ services }).get('web0')?.volumes ?? [];
  const missing = async (path: string): Promise<number> =>
    (await disksHere(host({}), noVolumes, guest(block(path)), [], volumes)).findings.length;
  expect(await missing('/dev/fast-disks/web0')).toBe(0);
  expect(await missing('/dev/mapper/fast--disks-web0')).toBe(0);
  expect(await missing('/dev/fast-disks/other')).toBe(1);
  expect(await missing('/dev/fast-disks/web0-data')).toBe(1);
});

test.each([
  ['8:16 1024 0x5', block('/dev/x'), ['disk vda: /dev/x is read-only']],
  ['8:16 1024 0x5', block('/dev/x').replace('</disk>', '<readonly/></disk>'), []],
  ['147:0 1024', block('/dev/x'), []],
  ['7:0 1024', block('/dev/x'), []],
])('the read-only block device %s as %s', async (line, disk, expected) => {
  const ports = host({ '/dev/x': line }, {}, { [`/sys/dev/block/${line.split(' ')[0]}/ro`]: '1\n' });
  const { findings } = await disksHere(ports, noVolumes, guest(disk), []);
  expect(findings.map(({ text }) => text)).toEqual(expected);
});

test('the remedy for a missing image that Picket copies to each node is a rebuild of this node', async () => {
  const domain = guest(file('/var/lib/libvirt/images/picket/web/cloud-init.iso'));
  const { findings } = await disksHere(host({}), noVolumes, domain, [], [], 'node2');
  expect(findings.map(({ fix }) => fix)).toEqual(['copy it from a peer with: picket node rebuild node2']);
});

test.each([
  ['a volume on DRBD', '253:1\n147:0\n8:16\n', 0],
  ['the backing device of DRBD', '8:16\n', 1],
  ['an unknown device', '', 0],
])('the devices below the disk of a managed guest are checked: %s', async (_, below, errors) => {
  const outputs: Record<string, string> = { '-snro': below, 'sh-dev': '/dev/drbd0\n', '-dnro': '147:0\n' };
  const commands = {
    run: async ({ args }: { args: [string] }) => ({ kind: 'exited', code: 0, stdout: outputs[args[0]] }),
  };
  const used = [{ target: 'vda', source: '/dev/a', identity: '', size: 1 }];
  expect(await bypassedDrbd({ commands } as never, used, ['r0'])).toHaveLength(errors);
});
