/** `picket doctor` compares the size of each shared volume across the nodes, as their kernels report it in sysfs. */
import { expect, test } from 'vitest';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import { inspectHost } from '#src/preflight/inspect-host.ts';
import { lineOf } from '#src/views/doctor/finding.ts';
import { nodeFindings } from '#src/views/doctor/nodes.ts';
import { healthy, NOW } from '#test/api/sample-status.ts';

type Sysfs = Readonly<Record<string, string>>;

/** `mapped` is the name and UUID of a device-mapper device. */
function device(number: string, name: string, mebibytes: number, mapped?: readonly string[]): Sysfs {
  const at = `/sys/dev/block/${number}`;
  const [major, minor] = number.split(':');
  return {
    [`${at}/uevent`]: `MAJOR=${major}\nMINOR=${minor}\nDEVNAME=${name}\nDEVTYPE=disk\n`,
    [`${at}/size`]: `${mebibytes * 2048}\n`,
    ...(mapped && { [`${at}/dm/name`]: `${mapped[0]}\n`, [`${at}/dm/uuid`]: `${mapped[1]}\n` }),
  };
}

const volume = (number: string, name: string, mebibytes: number): Sysfs =>
  device(number, `dm-${number.split(':')[1]}`, mebibytes, [name, `LVM-${'x'.repeat(64)}`]);
const lockspace = (name: string): Sysfs => ({ [`/sys/kernel/dlm/${name}/id`]: '1\n' });
const mounted = (number: string): Sysfs => ({
  ...lockspace('images'),
  '/sys/fs/gfs2/vm:images/id': `${number}\n`,
});
const onVolume = (mebibytes: number, number = '253:0'): Sysfs => ({
  ...lockspace('lvm_vg1'),
  ...volume(number, 'vg1-images', mebibytes),
  ...mounted(number),
});

function inspect(sysfs: Sysfs): Promise<HostFacts> {
  const files = {
    read: async (path: string) => {
      if (sysfs[path] === 'EIO') throw new Error(`cannot read ${path}`);
      return path in sysfs ? new TextEncoder().encode(sysfs[path]) : undefined;
    },
    stat: async () => undefined,
    list: async (directory: string) => {
      const inside = Object.keys(sysfs).filter((path) => path.startsWith(`${directory}/`));
      return [...new Set(inside.map((path) => path.slice(directory.length + 1).replace(/\/.*/, '')))];
    },
  };
  const commands = { run: async () => ({ kind: 'not-started', reason: 'no such program' }) as const };
  return inspectHost({ clock: { wall: () => NOW }, commands, files }, '/var/lib/picket');
}

/** `undefined` stands for a node whose version reports no sizes. */
async function findings(...hosts: readonly (Sysfs | undefined)[]): Promise<readonly string[]> {
  const nodes = hosts.map(async (sysfs, index) => {
    const host = sysfs === undefined ? { silent: [] } : await inspect(sysfs);
    const key = { path: '/etc/picket/authkey', problem: '', foreign: [] };
    const look = { came: NOW, left: NOW, started: NOW, status: healthy(), host, key, problems: [] };
    return { node: `n${index + 1}`, problem: '', look, clock: null };
  });
  return nodeFindings({ nodes: await Promise.all(nodes), guests: 0 }, NOW).map(
    ({ severity, text, steps }) => `${severity}: ${text} | on ${steps[0]?.on}: ${lineOf(steps)}`,
  );
}

test('a logical volume that was extended on one node must be refreshed on each of the others', async () => {
  expect(await findings(onVolume(128, '253:4'), onVolume(176), onVolume(128))).toEqual(
    ['n1', 'n3'].map(
      (node) =>
        `error: vg1/images is 48 MiB smaller on ${node} than on n2, so I/O to the added space fails on ${node} | on ${node}: lvchange --refresh vg1/images`,
    ),
  );
});

test('a shared volume without GFS2 is compared too, and its name may contain hyphens', async () => {
  const host = (mebibytes: number): Sysfs => ({
    ...lockspace('lvm_my-vg'),
    ...volume('253:1', 'my--vg-web--0', mebibytes),
  });
  expect(await findings(host(20_480), host(10_240))).toEqual([
    expect.stringMatching(/^error: my-vg\/web-0 is 10 GiB smaller .* lvchange --refresh my-vg\/web-0$/),
  ]);
});

test.each([
  ['a SCSI disk', 'sdc', undefined, "sh -c 'echo 1 >/sys/block/sdc/device/rescan'"],
  ['DRBD', 'drbd0', undefined, 'drbdadm resize minor-0'],
  [
    'a multipath device',
    'dm-2',
    ['mpatha', 'mpath-3600a'],
    "sh -c 'echo 1 | tee /sys/block/dm-2/slaves/*/device/rescan' && multipathd resize map mpatha",
  ],
  ['a partition', 'sdc1', undefined, 'lsblk --inverse /dev/sdc1'],
])('GFS2 on %s is matched by its lock table', async (_, name, mapped, command) => {
  const larger = { ...device('8:16', 'sdb', 200), ...mounted('8:16') };
  const smaller = { ...device('8:32', name, 100, mapped), ...mounted('8:32') };
  expect(await findings(larger, smaller)).toEqual([
    `error: the device of GFS2 vm:images is 100 MiB smaller on n2 than on n1, so I/O to the added space fails on n2 | on n2: ${command}`,
  ]);
});

test('a size that cannot be read is not treated as equal', async () => {
  expect(await findings(onVolume(176), { ...onVolume(128), '/sys/dev/block/253:0/size': 'EIO' })).toEqual([
    expect.stringContaining(
      'warning: cannot check the sizes of the shared volumes: cannot read /sys/dev/block/253:0/size',
    ),
  ]);
});

const local = (mebibytes: number): Sysfs => ({
  ...onVolume(128),
  ...volume('253:1', 'system-root', mebibytes),
  '/sys/fs/gfs2/dm-1/id': '253:1\n',
});

test.each<[string, Sysfs, Sysfs | undefined]>([
  ['equal sizes', onVolume(176), onVolume(176, '253:7')],
  ['an older peer', onVolume(176), undefined],
  ['a volume that is inactive on the peer', onVolume(176), lockspace('lvm_vg1')],
  ['local volumes and file systems of the same name', local(100), local(200)],
  ['an empty size', onVolume(176), { ...onVolume(128), '/sys/dev/block/253:0/size': '' }],
  ['a volume that is being activated', onVolume(176), onVolume(0)],
])('%s: nothing is reported', async (_, first, second) => expect(await findings(first, second)).toEqual([]));
