/** Which of the guests' disks a node reads, and which it must never open. */
import { expect, test } from 'vitest';
import type { DiskUser } from '#src/preflight/disks/conflicts.ts';
import { groupByStorage, readableDisks } from '#src/preflight/disks/storage-targets.ts';

const MOUNTS = Buffer.from(`1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 0:50 / /srv/nas rw - nfs4 nas:/guests rw
3 1 147:1 / /images rw - gfs2 /dev/drbd1 rw
4 1 8:32 / /mnt/own rw - ext4 /dev/sdc rw`);
const KEYS: Readonly<Record<string, readonly string[]>> = {
  '/dev/sdb': ['device 8:16'],
  '/dev/sr0': ['device 11:0'],
  '/dev/drbd0': ['device 147:0'],
  '/dev/vg/g': ['device 253:0'],
};
const LINKS: Readonly<Record<string, string>> = {
  '/var/lib/libvirt/images/g': '/srv/nas/g',
  '/srv/disk': '/dev/drbd0',
  'volume:pool/g': '/srv/nas/g',
};
const identities = {
  pathOf: (source: string) => (source.includes('unresolved') ? undefined : (LINKS[source] ?? source)),
  of: (source: string) => ({
    keys: KEYS[LINKS[source] ?? source] ?? [],
    underlying: source === '/dev/vg/g' ? ['device 147:0'] : [],
  }),
};
const resource = (type: string, attributes = {}) => ({ type, name: 'g', attributes, children: [] });
const DRBD = resource('drbd');
const MOUNT = resource('fs', { device: '/dev/sdc', mountpoint: '/mnt/own' });
const GFS2 = resource('gfs2', { device: '/dev/drbd1', mountpoint: '/images' });

interface Situation {
  readonly resources?: readonly object[];
  readonly settled?: readonly string[];
  readonly stage?: DiskUser['stage'];
}

/** Returns `STORAGE PATH` for each disk that is read. */
async function reads(
  source: string,
  { resources = [], settled = [], stage = 'configured' }: Situation,
): Promise<string[]> {
  const instance = { instanceOf: 'service:shared', depend: [], resources: [DRBD, GFS2] };
  const services = [
    {
      id: 'own',
      depend: source.startsWith('/images') ? ['service:shared'] : [],
      resources: [...resources, resource('vm')],
    },
    { ...instance, id: 'shared@1', only: 1 },
    { ...instance, id: 'shared@2', only: 2 },
  ];
  const disks = readableDisks({
    config: { services } as never,
    self: 1,
    users: [{ id: 'vm:g', service: 'own', stage, disks: [{ source, access: 'exclusive' }] }],
    identities,
    isSettled: (id) => settled.includes(id),
  });
  const found = await groupByStorage(disks, identities, { read: async () => MOUNTS });
  return found.flatMap(({ name, disks: all }) => all.map(({ path }) => `${name} ${path}`));
}

const OWNER: Situation = { settled: ['own'], stage: 'running' };

test.each<[string, string, Situation, string]>([
  ['a file on NFS', '/srv/nas/g', {}, '/srv/nas /srv/nas/g'],
  ['a link to NFS', '/var/lib/libvirt/images/g', {}, '/srv/nas /var/lib/libvirt/images/g'],
  ["a pool's volume", 'volume:pool/g', {}, '/srv/nas /srv/nas/g'],
  ['a mount that has hung since the start', '/srv/nas/unresolved', {}, '/srv/nas /srv/nas/unresolved'],
  ['a link that has hung since the start', '/var/x/unresolved', {}, '/var/x /var/x/unresolved'],
  ['a LUN', '/dev/sdb', {}, '/dev/sdb /dev/sdb'],
  ['NFS next to a DRBD disk', '/srv/nas/g', { resources: [DRBD] }, '/srv/nas /srv/nas/g'],
  ['DRBD on the owner', '/dev/drbd0', { ...OWNER, resources: [DRBD] }, '/dev/drbd0 /dev/drbd0'],
  ['a mount on the owner', '/mnt/own/g', { ...OWNER, resources: [MOUNT] }, '/mnt/own /mnt/own/g'],
  ['GFS2 through its device', '/images/g', { settled: ['shared@1'] }, '/images /dev/drbd1'],
])('%s is read', async (_what, source, situation, expected) => {
  expect(await reads(source, situation)).toEqual([expected]);
});

test.each<[string, string, Situation]>([
  ['a DRBD Secondary', '/dev/drbd0', { resources: [DRBD] }],
  ['a DRBD device that no service manages', '/dev/drbd0', {}],
  ['a link to a DRBD device', '/srv/disk', {}],
  ['a volume on DRBD', '/dev/vg/g', {}],
  ['DRBD below a frozen or stopping guest', '/dev/drbd0', { resources: [DRBD], stage: 'running' }],
  ['a volume that the service activates', '/dev/sdb', { resources: [resource('lvm')] }],
  ['a mount on the standby', '/mnt/own/g', { resources: [MOUNT] }],
  ['whatever a script may provide', '/srv/nas/g', { resources: [resource('script')] }],
  ['GFS2 that is started only on the peer', '/images/g', { settled: ['shared@2'] }],
  ['a device that has not been identified', '/dev/unresolved', {}],
  ['an optical drive', '/dev/sr0', {}],
  ['a network disk', 'rbd:pool/g', {}],
])('%s is not opened', async (_what, source, situation) => {
  expect(await reads(source, situation)).toEqual([]);
});
