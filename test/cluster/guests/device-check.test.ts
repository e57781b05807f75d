/** Which differences between two hosts prevent a start. The output of stat, sysfs and udev's database are fakes. */
import { expect, test } from 'vitest';
import { readTree } from '#src/base/xml/tree.ts';
import { acceptDevices } from '#src/cluster/guests/accept-devices.ts';
import { deletedImages } from '#src/cluster/guests/deleted-images.ts';
import { createDeviceCheck } from '#src/cluster/guests/device-check.ts';
import { createStandbyInputs } from '#src/cluster/guests/standby-inputs.ts';
import { guestKey, obsoleteRecords } from '#src/cluster/ledger/guest-records.ts';
import { createClock } from '#src/host/clock.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { createDiskIdentities } from '#src/preflight/disks/identity.ts';
import { inspectResources } from '#src/preflight/guests/host-resources.ts';
import type { Provided } from '#src/preflight/provided.ts';

/** Files by path, relative to /sys/dev/block. The guest's path is device 8:0 unless `stat` and `system` are set. */
type Host = Readonly<Record<string, string>>;

const NOTHING: Provided = { volumes: [], directories: [] };
const domain = (device: string): string => `<domain id='1'><devices>${device}</devices></domain>`;
const disk = (path: string, more = ''): string =>
  domain(`<disk type='block'><source dev='${path}'/><target dev='vda'/>${more}</disk>`);
const hostdev = (type: string, source: string): string =>
  domain(`<hostdev type='${type}'><source>${source}</source></hostdev>`);
const DISK = disk('/dev/vg0/data');
const IMAGE = disk('/srv/data.img');
const SHARE = domain("<filesystem><source dir='/srv'/></filesystem>");
const PCI = hostdev('pci', "<address bus='0x03' slot='0x00'/>");
const USB = hostdev('usb', "<address bus='2' device='3'/>");
const SCSI = hostdev('scsi', "<adapter name='scsi_host1'/><address bus='0' target='0' unit='2'/>");
const SLOT = '/sys/bus/pci/devices/0000:03:00.0';

const lun = (wwid: string, at = '8:0'): Host => ({ [`${at}/device/wwid`]: wwid });
const [A, B, C] = [lun('naa.60a'), lun('naa.60b'), lun('naa.60c')];
const lv = (group: string, volume = '1', at = '8:0'): Host => ({
  [`${at}/dm/uuid`]: `LVM-${group.repeat(32)}${volume.repeat(32)}`,
  [`${at}/dm/name`]: 'vg0-data',
});
const drbd = (group: string): Host => ({ '8:0/slaves/dm-1/dev': '9:1', ...lv(group, '1', '9:1') });
const multipath = (wwid: string): Host => ({
  '8:0/dm/uuid': 'mpath-3',
  '8:0/slaves/sdb/dev': '9:1',
  ...lun(wwid, '9:1'),
});
const partition = (wwid: string): Host => ({
  '8:0/partition': '1',
  '8:0/../dev': '9:1',
  ...lun(wwid, '9:1'),
});
const file = (system: string, inode: string, below: Host = {}): Host => ({
  stat: `regular file|${inode}|0:0`,
  system,
  ...below,
});
const onRoot = (id: string, inode = 7): Host => file(`ext2/ext3|${id}`, `1:${inode}`);
const onVar = (id: string): Host => file(`ext2/ext3|${id}`, '2:7');
const NFS = file('nfs|0', '40:99');
/** An image on a network mount, last written at that time. */
const exported = (source: string, inode: number, time = 100, options = 'rw', type = 'nfs4'): Host => ({
  ...file(type === 'nfs4' ? 'nfs|0' : 'fuseblk|0', `40:${inode}`),
  time: String(time),
  '/proc/self/mountinfo': `1 0 0:40 / /srv rw - ${type} ${source} ${options}`,
});
const sized = (sectors: number, host: Host = {}): Host => ({ ...host, '8:0/size': `${sectors}\n` });
const NEW = exported('new:/vm', 7);
const GFS2 = file('gfs/gfs2|1', '2048:99', A);
const onVolume = (group: string): Host => file('xfs|1', '2048:7', lv(group));
const array = (uuid: string, metadata = '1.2'): Host => ({
  '8:0/md/uuid': uuid,
  '8:0/md/metadata_version': metadata,
});
const card = (model: string): Host => ({
  [`${SLOT}/vendor`]: '0x8086\n',
  [`${SLOT}/device`]: `0x${model}\n`,
});
const stick = (model: string): Host => ({
  '/sys/dev/char/189:130/idVendor': '0529',
  '/sys/dev/char/189:130/idProduct': model,
});
const tape = (wwid: string): Host => ({ '/sys/bus/scsi/devices/1:0:0:2/wwid': wwid });

/** The guest runs on n1. */
async function pair(xml: string, first: Host, second: Host, provided = NOTHING) {
  const hosts = { n1: first, n2: second };
  const records = new Map<string, { value: unknown }>();
  const ledger = () => records as never;
  const clock = createClock();
  function checkOn(nodeName: keyof typeof hosts) {
    const key = (path: string): string => path.replace('/sys/dev/block/', '');
    const files = {
      stat: async () => (hosts[nodeName]['fails'] ? Promise.reject(new Error('EIO')) : undefined),
      read: async (path: string) => Buffer.from(hosts[nodeName][key(path)] ?? ''),
      list: async (path: string) =>
        Object.keys(hosts[nodeName])
          .filter((name) => name.startsWith(`${key(path)}/`))
          .map((name) => name.slice(key(path).length + 1).split('/')[0] ?? ''),
    };
    async function run({ args }: { readonly args: readonly string[] }) {
      if (args.includes('vgs'))
        return { kind: 'exited', code: 0, stdout: hosts[nodeName]['vgs'] ?? '' } as never;
      if (args[1]?.includes('%Y'))
        return { kind: 'exited', code: 0, stdout: hosts[nodeName]['time'] ?? '' } as never;
      const { stat = 'block special file|5:1|8:0', system = 'tmpfs|0', kind = 'exited' } = hosts[nodeName];
      const path = args.at(-1);
      const own = 'file|directory|1:2|0:0|/\nfile|directory|2:2|0:0|/var';
      const stdout = `${path}\n${stat && `file|${stat}|${path}`}\n${own}\nsystem|${system}|${path}\n`;
      return { kind, code: 0, stdout } as never;
    }
    const deps = { nodeName, clock, files, ledger, commands: { run }, provided: () => provided };
    const identities = createDiskIdentities({
      ...deps,
      volumePath: async (pool) => (pool === 'hung' ? new Promise(() => {}) : undefined),
    });
    const deleted = (live = xml) => deletedImages({ ...deps, identities }, 'g', live);
    return { ...createDeviceCheck({ ...deps, identities }), deleted };
  }
  const checks = { n1: checkOn('n1'), n2: checkOn('n2') };
  async function runOn(by: keyof typeof hosts, hasBooted = true, live = xml): Promise<void> {
    const devices = await checks[by].observe('g', xml, live, hasBooted);
    records.set(guestKey('g', 'usage'), {
      value: {
        by,
        since: 0,
        disks: diskImages(live).map((one) => ({ ...one, former: [] })),
        consoles: [],
        devices,
      },
    });
  }
  async function stopOn(by: keyof typeof hosts): Promise<void> {
    const key = guestKey('g', 'usage');
    const devices = await checks[by].observeStopped('g');
    records.set(key, { value: { ...(records.get(key)?.value as object), devices } });
  }
  const resources = [{ type: 'vm', name: 'g', attributes: {}, children: [] }];
  const services = { entry() {}, retry() {}, evaluate() {} };
  const deps = {
    ledger,
    config: () => ({ nodes: [{ id: 2, name: 'n2' }], services: [{ id: 'vm:g', depend: [], resources }] }),
    coordinator: () => ({ services, decisionsBlocked() {}, annotate: (result: unknown) => result }),
    rpc: () => ({ ask: async () => ({ replacements: await checks.n2.replacements('g', xml) }) }),
    store: async (key: string, value: unknown) => Boolean(records.set(key, { value })),
    emit() {},
  };
  const accept = (more = {}) =>
    acceptDevices(deps as never, {
      name: 'g',
      node: 'n2',
      who: 'root',
      dryRun: false,
      interchangeable: false,
      ...more,
    });
  const starts = async (node: keyof typeof hosts) => (await checks[node].refusal('g', xml)) === undefined;
  await runOn('n1');
  return { ...checks, hosts, records, runOn, stopOn, accept, starts };
}

test.for([
  ['a local volume of the same name', DISK, lv('a'), lv('b')],
  ['another LUN', DISK, A, B],
  ['another LUN behind multipath', DISK, multipath('naa.60a'), multipath('naa.60b')],
  ['a partition of another LUN', DISK, partition('naa.60a'), partition('naa.60b')],
  ['a LUN that was not rescanned after it grew', DISK, sized(4, A), sized(2, A)],
  ['a larger disk without an identifier', DISK, sized(2), sized(4)],
  ['another md array', DISK, array('a'), array('b')],
  ['another shareable LUN', disk('/dev/sdc', '<shareable/>'), A, B],
  [
    'an image on another local volume',
    IMAGE,
    file('xfs|1', '2048:7', lv('a')),
    file('xfs|1', '2048:7', lv('b')),
  ],
  ["an image on the host's root file system", IMAGE, onRoot('a'), onRoot('b')],
  ['an image on a separate /var', IMAGE, onVar('a'), onVar('b')],
  ['an image below a missing mount', IMAGE, NFS, onRoot('b')],
  ['an image on another export', IMAGE, NEW, exported('old:/vm', 8)],
  [
    'an image on the former server of that name',
    IMAGE,
    exported('nas:/vm', 7, 100, 'addr=10.0.0.1'),
    exported('nas:/vm', 8, 100, 'addr=10.0.0.2'),
  ],
  ['an older clone of the file system', IMAGE, NEW, exported('old:/vm', 7, 99)],
  [
    'an image on another Gluster volume',
    IMAGE,
    exported('a:/new', 7, 100, 'rw', 'fuse.glusterfs'),
    exported('a:/old', 8, 100, 'rw', 'fuse.glusterfs'),
  ],
  ['a share below a missing mount', SHARE, NFS, onRoot('b')],
  ['an image on a local volume instead of GFS2', IMAGE, GFS2, onVolume('b')],
  ['a share below a missing mount of GFS2', SHARE, GFS2, onVar('b')],
  ['another model of card', PCI, card('1521'), card('2822')],
  ['another USB device', USB, stick('0001'), stick('0002')],
  ['another SCSI device', SCSI, tape('naa.50a'), tape('naa.50b')],
] as const)('%s is refused until an operator accepts it', async ([, xml, first, second]) => {
  const { n2, accept, starts } = await pair(xml, first, second);
  expect(await n2.findings('g', xml)).toMatchObject([{ severity: 'error' }]);
  expect(await n2.refusal('g', xml)).toMatch(/had on n1: .* instead of .*picket guest accept-devices g n2$/);
  expect(await accept()).toMatchObject({ code: 'SUCCESS' });
  expect(await starts('n2')).toBe(true);
  expect((await n2.findings('g', xml)).filter(({ stops }) => stops === 'start')).toEqual([]);
});

test('an accepted disk is not exchanged under a running guest', async () => {
  const { n2, accept } = await pair(DISK, A, B);
  await accept({ interchangeable: true });
  expect(await n2.refusal('g', DISK, true)).toContain('a live migration does not copy it');
});

test.for([
  ['a DRBD replica', DISK, drbd('a'), drbd('b')],
  ['XFS on a DRBD replica', IMAGE, file('xfs|1', '2048:7', drbd('a')), file('xfs|2', '2048:7', drbd('b'))],
  ['a volume that was created again in the shared group', DISK, lv('a', '1'), lv('a', '2')],
  ['one LUN with and without multipath', DISK, multipath('naa.60a'), A],
  ['the random UUID of an array without metadata', DISK, array('a', 'none'), array('b', 'none')],
  ['a LUN that has grown only there', DISK, sized(2, A), sized(4, A)],
  ['another type of WWN', DISK, A, lun('eui.60b')],
  ['a longer WWN', DISK, A, lun('naa.60a1')],
  ["a vendor's text", DISK, lun('t10.ATA  x'), lun('t10.ATA x ')],
  ['a disk without an identifier', DISK, A, {}],
  ['storage that hangs', DISK, A, { ...B, kind: 'timed-out' }],
  ['a read-only copy', disk('/dev/sdc', '<readonly/>'), A, B],
  ['a copy of a CD', IMAGE.replace('<disk', "<disk device='cdrom'"), onRoot('a'), onRoot('b')],
  ['a restored image on NFS', IMAGE, NFS, file('nfs|0', '41:100')],
  ['one export under two names', IMAGE, NEW, exported('alias:/vm', 7, 105)],
  ['an image that was restored on its export', IMAGE, NEW, exported('new:/vm', 8, 50)],
  [
    "an SMB client's own inode numbers",
    IMAGE,
    exported('//a/vm', 7, 100, 'rw', 'cifs'),
    exported('//b/vm', 8, 100, 'rw', 'cifs'),
  ],
  ['an image that was moved to NFS', IMAGE, onRoot('a'), NFS],
  ['an image that was moved from NFS to DRBD', IMAGE, NFS, file('xfs|1', '2048:7', drbd('a'))],
  ['the image on its NFS server', IMAGE, NFS, onRoot('b', 99)],
  ['a second card of the model', PCI, card('1521'), card('1521')],
] as const)('%s prevents nothing', async ([, xml, first, second]) => {
  const { n2, starts } = await pair(xml, first, second);
  expect([await starts('n2'), await n2.findings('g', xml)]).toEqual([true, []]);
});

test.for([
  ['GFS2', GFS2],
  ['OCFS2 on DRBD', file('ocfs2|1', '2048:99', drbd('a'))],
  ['XFS on DRBD', file('xfs|1', '2048:7', drbd('a'))],
  ['XFS', onVolume('a')],
] as const)('an old image below a missing mount of %s is refused on both hosts', async ([, mounted]) => {
  const { hosts, accept, starts } = await pair(IMAGE, mounted, onRoot('b'));
  hosts.n1 = onVar('a');
  expect([await starts('n1'), await starts('n2')]).toEqual([false, false]);
  await accept();
  expect(await starts('n2')).toBe(true);
});

test.for([
  ['a volume behind a script', DISK, lv, 'anything', 'error'],
  ['a volume behind an lvm dependency', DISK, lv, { volumes: [], directories: ['/dev'] }, 'error'],
  ['an image on the root file system behind a script', IMAGE, onRoot, 'anything', 'error'],
  ['an image that a script may cover with a mount', IMAGE, onVolume, 'anything', 'warning'],
] as const)('%s is reported and accepted before a failover', async ([, xml, host, provided, severity]) => {
  const { n2, accept, starts } = await pair(xml, host('a'), host('b'), provided);
  expect(await n2.findings('g', xml)).toMatchObject([{ severity }]);
  await accept();
  expect(await starts('n2')).toBe(true);
});

test.for([
  ['anything', onRoot('b')],
  [{ volumes: [], directories: ['/srv'] }, onVolume('b')],
] as const)(
  "an old image below the service's mount is neither reported nor accepted: %j",
  async ([provided, old]) => {
    const { n2, accept } = await pair(IMAGE, onVolume('a'), old, provided);
    expect([await n2.findings('g', IMAGE), (await accept()).differences]).toEqual([[], []]);
  },
);

test.for([onRoot('a'), onVolume('a'), file('zfs|1', '50:7')])(
  "each host's own shared directory causes only a warning: $system",
  async (first) => {
    const { n2, starts } = await pair(SHARE, first, onRoot('b'));
    expect([await starts('n2'), await n2.findings('g', SHARE)]).toMatchObject([
      true,
      [{ severity: 'warning' }],
    ]);
  },
);

test.for([
  ['/dev/mapper/data', true],
  ['/dev/mapper/mpatha', false],
  ['/dev/sdc', false],
] as const)('on the same host, another disk at %s is deliberate: %s', async ([path, expected]) => {
  const { hosts, starts } = await pair(disk(path), A, A);
  hosts.n1 = B;
  expect(await starts('n1')).toBe(expected);
});

test('a new path, or a run under an earlier release, leaves nothing to compare', async () => {
  const { n2, records, starts } = await pair(DISK, A, B);
  expect(await n2.refusal('g', disk('/dev/vg0/restored'))).toBeUndefined();
  records.set(guestKey('g', 'usage'), { value: { by: 'n1', since: 0, disks: [], consoles: [] } });
  expect(await starts('n2')).toBe(true);
});

test('the record follows the disk that QEMU has open', async () => {
  const { hosts, runOn, starts } = await pair(DISK, A, B);
  hosts.n1 = B;
  await runOn('n1', false);
  expect(await starts('n2')).toBe(false);
  await runOn('n1');
  expect(await starts('n2')).toBe(true);
});

test('the record follows the size of a disk that grows under the running guest', async () => {
  const { n2, hosts, runOn, accept } = await pair(DISK, sized(2, A), sized(2, A));
  hosts.n1 = sized(4, A);
  await runOn('n1', false);
  expect(await n2.obstacle('g', DISK)).toMatchObject({
    prevents: 'start',
    cause: expect.stringContaining('1024 bytes instead of 2048'),
    fix: expect.stringContaining('rescan'),
  });
  await accept();
  hosts.n2 = sized(3, A);
  expect(await n2.refusal('g', DISK)).toContain('1536 bytes');
  hosts.n2 = sized(4, A);
  expect(await n2.obstacle('g', DISK)).toBeUndefined();
});

test('disks that are interchangeable stay so when one of them grows', async () => {
  const { hosts, runOn, accept, starts } = await pair(DISK, sized(4, A), sized(2, B));
  await accept({ interchangeable: true });
  hosts.n1 = sized(8, A);
  await runOn('n1', false);
  expect(await starts('n2')).toBe(true);
});

test('a pool that was copied after the stop can be used on every host, and its former export cannot', async () => {
  const old = exported('old:/vm', 8);
  const { hosts, stopOn, starts } = await pair(IMAGE, old, old);
  await stopOn('n1');
  Object.assign(hosts, { n1: NEW, n2: NEW });
  expect(await starts('n1')).toBe(true);
  await stopOn('n1');
  expect(await starts('n2')).toBe(true);
  hosts.n2 = old;
  expect(await starts('n2')).toBe(false);
});

test.for([false, true])(
  'a host that boots with the former export is refused; stopped cleanly: %s',
  async (isClean) => {
    const { n1, hosts, stopOn, starts } = await pair(IMAGE, NEW, NEW);
    hosts.n1 = exported('new:/vm', 7, 200);
    if (isClean) await stopOn('n1');
    hosts.n1 = exported('old:/vm', 8);
    await stopOn('n1');
    expect([await starts('n1'), await starts('n2')]).toEqual([false, true]);
    expect(await n1.otherData('g', IMAGE)).toContain('old:/vm instead of new:/vm');
  },
);

test('a clone from before the start is refused once the guest has written', async () => {
  const { hosts, runOn, starts } = await pair(IMAGE, NEW, exported('old:/vm', 7));
  hosts.n1 = exported('new:/vm', 7, 101);
  await runOn('n1', false);
  expect(await starts('n2')).toBe(false);
});

test('a record without an export refuses nothing, and gets one while the guest runs', async () => {
  const { n1, records, runOn, starts } = await pair(domain(''), NEW, exported('old:/vm', 8));
  const devices = [{ source: '/srv/data.img', fingerprint: { ids: {}, inode: '7' }, openedBy: '1' }];
  records.set(guestKey('g', 'usage'), { value: { by: 'n1', since: 0, disks: [], consoles: [], devices } });
  expect([await starts('n2'), await n1.deleted(IMAGE)]).toEqual([true, []]);
  await runOn('n1', false, IMAGE);
  expect(JSON.stringify(records.get(guestKey('g', 'usage')))).toContain('"export":"new:/vm"');
});

test.for([
  ['is intact', NEW, NEW, false],
  ['was deleted', NEW, { ...NEW, stat: '' }, true],
  ['was deleted from GFS2', GFS2, { stat: '' }, true],
  ['was replaced', NEW, exported('new:/vm', 8), true],
  ['is no longer mounted', NEW, { stat: '' }, false],
  ['is covered by another export', NEW, exported('old:/vm', 8), false],
  ['is on storage that fails', NEW, { ...NEW, stat: '', fails: 'yes' }, false],
  ['is on storage that hangs', NEW, { ...NEW, kind: 'timed-out' }, false],
] as const)('whether QEMU has the only copy of an image that %s', async ([, first, later, expected]) => {
  const { n1, n2, hosts, runOn } = await pair(IMAGE, first, later);
  hosts.n1 = later;
  await runOn('n1', false);
  expect([await n1.deleted(), await n2.deleted()]).toEqual([expected ? ['/srv/data.img'] : [], []]);
});

test('a disk that only the running guest has prevents only a migration', async () => {
  const { n2, runOn, starts } = await pair(domain(''), A, B);
  await runOn('n1', false, DISK);
  expect(await starts('n2')).toBe(true);
  expect(await n2.refusal('g', domain(''), true)).toContain('disk /dev/vg0/data');
});

test('a slow response keeps the finding, but refuses no start', async () => {
  const { n2, hosts, starts } = await pair(DISK, A, B);
  await n2.findings('g', DISK);
  hosts.n2 = { kind: 'timed-out' };
  expect(await n2.findings('g', DISK)).toHaveLength(1);
  expect(await starts('n2')).toBe(true);
});

test.for([false, true])(
  'a return to the replaced disk needs interchangeable: %s',
  async (interchangeable) => {
    const { accept, runOn, starts } = await pair(DISK, A, B);
    await accept({ interchangeable });
    await runOn('n2');
    expect(await starts('n1')).toBe(interchangeable);
  },
);

test('only the disk that the operator has seen is accepted', async () => {
  const { hosts, accept, starts } = await pair(DISK, A, B);
  const { differences } = await accept({ dryRun: true });
  expect(await starts('n2')).toBe(false);
  await accept({ expect: differences });
  hosts.n2 = C;
  expect(await accept({ expect: differences })).toMatchObject({ code: 'AGAIN' });
  expect(await starts('n2')).toBe(false);
});

const ACTIVATED: Provided = { volumes: ['/dev/vg0/', '/dev/mapper/vg0-'], directories: ['/srv'] };
/** A host on which the guest's volume is inactive. vgs prints a UUID in seven parts. */
const inactive = (...groups: readonly string[]): Host => ({
  stat: '',
  vgs: groups.map((id) => `  vg0 ${[6, 4, 4, 4, 4, 4, 6].map((n) => id.repeat(n)).join('-')}\n`).join(''),
});

test.for([
  ['a volume', DISK, lv],
  ['an image on a volume', IMAGE, onVolume],
] as const)(
  '%s in a local group that the service activates is accepted before a failover',
  async ([, xml, host]) => {
    const { n2, hosts, accept, starts } = await pair(xml, host('a'), inactive('b'), ACTIVATED);
    expect(await n2.findings('g', xml)).toMatchObject([{ severity: 'error' }]);
    await accept();
    hosts.n2 = host('b');
    expect(await starts('n2')).toBe(true);
  },
);

test.for([[['a']], [[]], [['b', 'a']]])('the inactive groups %j cause no finding', async ([groups = []]) => {
  const { n2 } = await pair(DISK, lv('a'), inactive(...groups), ACTIVATED);
  expect(await n2.findings('g', DISK)).toEqual([]);
});

test('a disk that the service activates is compared at the start, and can then be accepted', async () => {
  const { n2, hosts, accept, starts } = await pair(DISK, A, { stat: '' }, 'anything');
  expect(await n2.findings('g', DISK)).toEqual([]);
  hosts.n2 = B;
  expect(await starts('n2')).toBe(false);
  hosts.n2 = { stat: '' };
  await accept();
  hosts.n2 = B;
  expect(await starts('n2')).toBe(true);
});

test.for([
  [[SLOT], ['PCI device 0000:03:00.0 has no IOMMU group']],
  [[SLOT, `${SLOT}/iommu_group`], []],
] as const)('a PCI device requires an IOMMU group: %j', async ([paths, expected]) => {
  const files = { stat: async (path: string) => paths.find((one) => one === path) };
  const { findings } = await inspectResources({ files } as never, readTree(PCI), NOTHING);
  expect(findings.map(({ text }) => text)).toEqual(expected);
});

test.for([
  ['another LUN', DISK, A, B, true],
  ['an inactive volume of another group', DISK, lv('a'), inactive('b'), true],
  ['an image on another volume', IMAGE, onVolume('a'), onVolume('b'), true],
  ['the same LUN', DISK, A, A, false],
  ['an inactive volume of the same group', DISK, lv('a'), inactive('a'), false],
  ['a disk without an identifier', DISK, A, {}, false],
  ['another shareable LUN', disk('/dev/sdc', '<shareable/>'), A, B, false],
  ['another card', PCI, card('1521'), card('2822'), false],
] as const)('whether %s prevents a backup', async ([, xml, first, second, expected]) => {
  for (const provided of [NOTHING, ACTIVATED, 'anything'] as const) {
    const { n1, n2 } = await pair(xml, first, second, provided);
    expect(await n1.otherData('g', xml)).toBeUndefined();
    expect((await n2.otherData('g', xml)) !== undefined).toBe(expected);
  }
});

test('a backup reads an accepted or replaced disk only after the guest has used it', async () => {
  const { n1, n2, hosts, accept, runOn } = await pair(DISK, A, B);
  await accept();
  expect(await n2.otherData('g', DISK)).toContain('had on n1');
  await runOn('n2');
  expect(await n2.otherData('g', DISK)).toBeUndefined();
  expect(await n1.otherData('g', DISK)).toContain('had on n2');
  hosts.n2 = C;
  expect(await n2.otherData('g', DISK)).toContain('naa.60c instead of naa.60b');
});

test('a backup reads either of two interchangeable disks', async () => {
  const { n2, accept } = await pair(DISK, A, B);
  await accept({ interchangeable: true });
  expect(await n2.otherData('g', DISK)).toBeUndefined();
});

test('a move is predicted to fail until the disk is accepted, and a live migration even then', async () => {
  const { n2, accept } = await pair(DISK, A, B);
  expect(await n2.obstacle('g', DISK)).toMatchObject({ prevents: 'start' });
  await accept();
  expect(await n2.obstacle('g', DISK)).toMatchObject({
    prevents: 'migration',
    fix: expect.stringContaining('picket relocate g n2'),
  });
});

test('a disk that only the running guest has is no obstacle to a relocation', async () => {
  const { n2, runOn } = await pair(domain(''), A, B);
  await runOn('n1', false, DISK);
  expect(await n2.obstacle('g', domain(''))).toMatchObject({ prevents: 'migration' });
});

test('the advice names the node that has the data, and an acceptance warns about its writes', async () => {
  const { n2, accept } = await pair(DISK, A, B);
  expect(await n2.refusal('g', DISK)).toContain('connect n2 to the storage that the guest had on n1');
  expect((await accept({ dryRun: true })).message).toContain('lacks the writes that g made on n1');
  const cards = await pair(PCI, card('1521'), card('2822'));
  expect((await cards.accept({ dryRun: true })).message).not.toContain('writes');
});

/** Applies the coordinator's cleanup while the guest is in that state. */
function cleanUp(records: Map<string, { value: unknown }>, state: 'managed' | 'held' | 'removed'): void {
  for (const [key, value] of obsoleteRecords(records as never, () => state))
    if (value === null) records.delete(key);
    else records.set(key, { value });
}

test.for([
  ['a disk of the host', DISK, A, B, NOTHING, false],
  ['a volume that the restore may have created', DISK, lv('a'), lv('b'), ACTIVATED, true],
  ['an image that the restore may have created', IMAGE, GFS2, { ...GFS2, ...B }, NOTHING, true],
] as const)('whether %s may differ after a rollback', async ([, xml, first, second, provided, expected]) => {
  const { records, starts } = await pair(xml, first, second, provided);
  for (const state of ['held', 'held', 'managed'] as const) cleanUp(records, state);
  expect([await starts('n1'), await starts('n2')]).toEqual([true, expected]);
});

test('a rollback keeps accepted disks, and leaves no record of its own', async () => {
  const { records, accept, runOn, starts } = await pair(DISK, A, B);
  await accept();
  cleanUp(records, 'held');
  expect(await starts('n2')).toBe(true);
  await runOn('n2');
  cleanUp(records, 'managed');
  expect(records.has(guestKey('g', 'held'))).toBe(false);
  for (const state of ['held', 'removed'] as const) cleanUp(records, state);
  expect([...records.keys()]).toEqual([]);
});

test('a storage pool that hangs does not hide the replaced disk of another guest', async () => {
  const { n2, records } = await pair(DISK, A, B);
  const pooled = domain("<disk type='volume'><source pool='hung' volume='a'/><target dev='vda'/></disk>");
  const devices = [{ source: 'volume:hung/a', fingerprint: { ids: {}, inode: '7' } }];
  records.set(guestKey('other', 'usage'), {
    value: { by: 'n1', since: 0, disks: [], consoles: [], devices },
  });
  const definitions = [DISK, pooled];
  const inputs = createStandbyInputs({
    ledger: () => records as never,
    store: { read: async () => definitions.shift() },
    devices: n2,
  });
  const [first] = await inputs(['g', 'other']);
  expect(first?.devices).toMatchObject([{ severity: 'error' }]);
}, 15_000);
