/** An unsafe or impossible storage command reports the reason before it changes anything. */
import { describe, expect, test } from 'vitest';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import {
  CDROMS,
  diskCreate,
  diskGrow,
  diskInit,
  diskRemove,
  drbdResolve,
  guestCreate,
  guestRemove,
  IMAGE,
  nodeRebuild,
} from './commands.ts';
import { reboot } from './model/daemon.ts';
import { promote } from './model/drbd.ts';
import { volumeAt } from './model/lvm.ts';
import { replicaOf } from './model/replication.ts';
import { run } from './model/run.ts';
import { GIB, type Host, putFile, type World } from './model/state.ts';
import {
  addVolume,
  bareWorld,
  cutLink,
  DESIGNS,
  disable,
  populatedWorld,
  replaceDisk,
  splitBrain,
  stateOf,
} from './worlds.ts';

type Setup = (world: World) => unknown;
type Row = readonly [situation: string, command: Planner, message: string | RegExp, ...setups: Setup[]];

function refuses(create: () => World | Promise<World>, rows: readonly Row[]): void {
  test.for(rows)('refuses %s', async ([, command, expected, ...setups]) => {
    const world = await create();
    for (const setup of setups) setup(world);
    const before = stateOf(world);
    const { ok, message, output } = await run(world, command);
    expect(message).toMatch(expected);
    expect({ ok, output }).toEqual({ ok: false, output: [] });
    expect(stateOf(world)).toEqual(before);
  });
}

const onPeer =
  (change: (host: Host, world: World) => unknown): Setup =>
  (world) =>
    change(world.hosts[1], world);
const file = (path: string, content = 'data'): Setup => onPeer(({ files }) => putFile(files, path, content));
const device = (more: object): Setup =>
  onPeer(({ devices }) => devices.set('/dev/sdb', { size: GIB, content: '', ...more }));
const snapshot = (origin: string): Setup => onPeer((host) => addVolume(host, 'vg0/snap', { origin }));
const untagged = (name: string): Setup =>
  onPeer((host, world) => volumeAt(world, host, `vg0/${name}`).tags.splice(0));
const inconsistent = (name: string): Setup =>
  onPeer((host, world) => Object.assign(replicaOf(world, host, name).metadata, { disk: 'Inconsistent' }));
const attached = (path: string): Setup =>
  onPeer(({ definitions }) =>
    definitions.set('manual', `<domain><devices><disk><source dev="${path}"/></disk></devices></domain>`),
  );
const hypervisor = (more: Partial<Host['hypervisor']>): Setup =>
  onPeer((host) => Object.assign(host.hypervisor, more));
const image =
  (content: string | object): Setup =>
  ({ hosts }) =>
    putFile(hosts[0].files, IMAGE, typeof content === 'string' ? content : JSON.stringify(content));
const fullGroup = onPeer((host) => addVolume(host, 'vg0/large', { size: 92.5 * GIB }));
const splitSpare: Setup = (world) => splitBrain(world, 'spare');
const primarySpare = onPeer((host, world) => promote(world, host, 'spare'));
const largeSectors = onPeer(({ devices }) =>
  Object.assign(devices.get('/dev/sdb') ?? {}, { sectorSize: 4096 }),
);
const SECTORS = /sector sizes differ: 512 bytes for \S+ on node1 and 4096 bytes for \S+ on node2/;
const NO_SPACE = /vg0 on node2 has .* free, but .* is required/;

describe('a bare cluster', () => {
  refuses(bareWorld, [
    [
      'a device with a file system',
      diskInit('drbd'),
      '/dev/sdb on node2 is not empty (ext4)',
      device({ content: 'ext4' }),
    ],
    ['a partitioned device', diskInit('drbd'), 'partitioned or in use', device({ children: [{}] })],
    ['different sector sizes', diskInit('drbd'), SECTORS, largeSectors],
    ['a mounted device', diskInit('drbd'), 'partitioned or in use', device({ mountpoint: '/srv' })],
    ['a device of another group', diskInit('drbd', '/dev/sda'), 'is not empty (LVM2_member)'],
    ['a missing device', diskInit('drbd', '/dev/sdc'), 'is not a block device'],
    ['a device for only one node', diskInit('drbd', 'node1=/dev/sdb'), 'at least two nodes'],
    ['a mount point with files', diskInit('gfs2'), '/images is not empty on node2', file('/images/old')],
  ]);
});

describe.each(DESIGNS)('the %s design', (design) => {
  refuses(
    () => populatedWorld(design),
    [
      ['a disk that does not fit', diskCreate('new', '1T'), /free, but .* is required/],
      ['growth that does not fit', diskGrow('web', '1T'), /free, but .* is required/],
      ['shrinking', diskGrow('web', '1G'), 'cannot shrink'],
      ['a disk name in use', diskCreate('spare'), 'disk spare already exists'],
      ['a guest name in use', guestCreate('web'), 'guest web already exists'],
      ['an image for an existing disk', guestCreate('spare'), 'specify --use-disk spare'],
      ['a second guest on a disk', guestCreate('new', { disk: 'db' }), 'used by the guest db'],
      ['removing a disk in use', diskRemove('web'), 'used by the guest web'],
      ["deleting another guest's disk", guestRemove('web', 'db'), 'db is not a disk of web'],
      ['deleting a disk of an unknown guest', guestRemove('typo', 'spare'), 'there is no guest typo'],
    ],
  );
});

describe('shared storage', () => {
  const foreignFile: Setup = ({ sharedFiles }) => putFile(sharedFiles, '/images/picket/old.raw', 'data');
  refuses(
    () => populatedWorld('gfs2'),
    [
      ['its removal', diskRemove('storage'), 'holds the shared storage'],
      [
        "a copy of a running guest's disk",
        guestCreate('new', { image: '/images/picket/web.raw' }),
        'web is running on node1',
      ],
      ['its growth', diskGrow('storage', '+1G'), 'holds the shared storage'],
      ['another design', diskInit('clvm'), 'was not created for the clvm design'],
      ['overwriting a foreign file', diskCreate('old'), 'already exists', foreignFile],
      ['removing a foreign file', diskRemove('old'), 'Picket did not create', foreignFile],
      [
        'a new disk while it is stopped',
        diskCreate('new'),
        'provides no pool',
        ({ owners }) => owners.clear(),
      ],
    ],
  );
});

describe('disk create', () => {
  refuses(populatedWorld, [
    ['a full group on one node', diskCreate('new'), NO_SPACE, fullGroup],
    [
      'a foreign volume on one node',
      diskCreate('new'),
      'vg0/new already exists on node2',
      onPeer((host) => addVolume(host, 'vg0/new')),
    ],
    [
      'a foreign resource file',
      diskCreate('new'),
      'new.res already exists on node2',
      file(
        '/etc/drbd.d/new.res',
        'resource r9 { device minor 9; disk /dev/sdc; on other { address 192.0.2.9:7000; } }',
      ),
    ],
    ['different sector sizes', diskCreate('new'), SECTORS, largeSectors],
    ['groups with different sector sizes', diskInit('drbd'), SECTORS, largeSectors],
    ['an invalid DRBD configuration', diskCreate('new'), 'on node2 has errors', file('/etc/drbd.d/bad.res')],
  ]);
});

describe('disk grow', () => {
  refuses(populatedWorld, [
    ['a full group on one node', diskGrow('web', '+1G'), NO_SPACE, fullGroup],
    ['a disk that is not Primary', diskGrow('spare', '+1G'), 'drbdadm primary spare'],
    ['disconnected copies', diskGrow('web', '+1G'), 'web is disconnected', cutLink],
    [
      'a stopped guest on DRBD 8.4',
      diskGrow('web', '+1G'),
      'picket enable service:web',
      (world) => disable(world, 'service:web'),
    ],
    ['an inconsistent copy', diskGrow('web', '+1G'), 'Inconsistent on node2', inconsistent('web')],
    ['a volume with a snapshot', diskGrow('web', '+1G'), 'lvremove vg0/snap', snapshot('web')],
    [
      'a foreign volume with the temporary name',
      diskGrow('web', '+1G'),
      'vg0/web.growing already exists on node2',
      ({ hosts }) => addVolume(hosts[1], 'vg0/web.growing'),
    ],
    [
      'a resource with a fixed size',
      diskGrow('web', '+1G'),
      'Remove the option size from /etc/drbd.d/web.res',
      ({ hosts: [, { files }] }) =>
        putFile(files, '/etc/drbd.d/web.res', `${files.get('/etc/drbd.d/web.res')?.content} size 2G;`),
    ],
  ]);
});

describe('disk remove', () => {
  const remove = diskRemove('spare');
  refuses(populatedWorld, [
    ['a plain volume', diskRemove('vg0/backup'), 'there is no disk'],
    ['a foreign volume on one node', remove, 'Picket did not create', untagged('spare')],
    ['a Primary', remove, 'in use on node2', primarySpare],
    [
      'an open backing volume',
      remove,
      'in use on node2',
      reboot,
      onPeer(({ open }) => open.push('/dev/vg0/spare')),
    ],
    [
      'the disk of an unmanaged guest',
      remove,
      'used by the guest manual',
      attached('/dev/drbd/by-res/spare/0'),
    ],
    [
      'a file system under another path',
      remove,
      'used by service:files',
      (world) => {
        const service =
          '<service name="files"><fs name="files" device="/dev/vg0/./spare" mountpoint="/srv"/></service>';
        world.clusterXml = world.clusterXml.replace('</rm>', `${service}</rm>`);
      },
    ],
    ['disconnected copies', remove, 'not in sync', cutLink],
    ['the only copy', remove, 'not in sync', replaceDisk],
    ['different copies that are down', remove, 'not in sync', splitSpare, reboot],
    ['a volume with a snapshot', remove, 'has a snapshot', snapshot('spare')],
  ]);
});

describe('guest remove', () => {
  const remove = guestRemove('web', 'web');
  refuses(populatedWorld, [
    ['a foreign volume', remove, 'Picket did not create', untagged('web')],
    ['a degraded disk', remove, 'not in sync', inconsistent('web')],
    ['a disk that has a second user', remove, 'used by the guest manual', attached('/dev/drbd1')],
  ]);
});

describe('guest create', () => {
  const create = guestCreate('new');
  const REFERS = 'refers to another file, /srv/other';
  refuses(populatedWorld, [
    ['a missing image', guestCreate('new', { image: '/root/typo' }), 'does not exist on node1'],
    ['different sector sizes', create, SECTORS, largeSectors],
    ['text as a CD', guestCreate('new', { cdrom: '/root/user-data' }), 'is a text file'],
    [
      'text as a second CD',
      guestCreate('new', { ...CDROMS, moreCdroms: [CDROMS.userData] }),
      'is a text file',
    ],
    ['text as an SSH key', guestCreate('new', { sshKey: [IMAGE] }), 'not a complete SSH public key'],
    [
      'disks that fit only separately',
      guestCreate('new', { moreDisks: [60 * GIB, 60 * GIB] }),
      'the disks require 122 GiB',
    ],
    [
      'the same disk twice',
      guestCreate('new', { disk: 'spare', moreDisks: ['vg0/spare'] }),
      'specified twice',
    ],
    ['an ISO as a location', guestCreate('new', { location: CDROMS.cdrom }), 'use --cdrom'],
    [
      'a password in a location',
      guestCreate('new', { location: 'http://a:b@mirror/' }),
      'cannot contain credentials',
    ],
    [
      'a quote that GRUB would alter',
      guestCreate('new', { location: 'http://mirror/', extraArgs: "a='b'" }),
      'single quotes',
    ],
    ['--pxe for virt-install', guestCreate('new', { extra: ['--pxe'] }), 'option "pxe" cannot be used'],
    ['an empty image', create, 'is empty', image('')],
    ['a compressed image', create, 'is compressed', image('\xfd7zXZ\0')],
    ['an encrypted image', create, 'is encrypted', image({ encrypted: true })],
    [
      'an image that does not fit',
      create,
      'at least --disk 3072M',
      image({ format: 'qcow2', 'virtual-size': 3 * GIB }),
    ],
    ['a backing file', create, REFERS, image({ 'backing-filename': '/srv/other' })],
    [
      'an external data file',
      create,
      REFERS,
      image({ 'format-specific': { data: { 'data-file': '/srv/other' } } }),
    ],
    [
      'an external extent',
      create,
      REFERS,
      image({ 'format-specific': { data: { extents: [{ filename: '/srv/other' }] } } }),
    ],
    ['a guest that picketd rejects', guestCreate('new', { memory: 64 * GIB }), 'not enough memory'],
    ['the name of an unmanaged guest', guestCreate('manual'), 'already exists', attached('/dev/sdc')],
    [
      'an abbreviated --disk',
      guestCreate('new', { extra: ['--dis=size=1'] }),
      'option "disk" cannot be used',
    ],
    ['a node without KVM', create, 'KVM is not available on node2', hypervisor({ type: 'qemu' })],
    ['incompatible CPUs', create, 'Select a model with --cpu', hypervisor({ features: [] })],
  ]);
});

describe('node rebuild', () => {
  refuses(populatedWorld, [
    ['an unknown node', nodeRebuild('node3'), 'there is no node node3'],
    ['to guess the device', nodeRebuild('node2', []), 'with --device PATH', replaceDisk],
    ['a device with data', nodeRebuild(), 'is not empty (xfs)', replaceDisk, device({ content: 'xfs' })],
    ['a device with another sector size', nodeRebuild(), SECTORS, replaceDisk, largeSectors],
    ['volumes with another sector size', nodeRebuild(), SECTORS, cutLink, largeSectors],
    [
      'a group with another sector size',
      nodeRebuild(),
      SECTORS,
      largeSectors,
      onPeer(({ groups, resources }) => {
        resources.clear();
        groups.get('vg0')?.volumes.clear();
      }),
      cutLink,
    ],
    ['a device that is too small', nodeRebuild(), NO_SPACE, replaceDisk, device({ size: 5 * GIB })],
    ['the node with the only copy', nodeRebuild('node1'), 'no other node has a usable copy', replaceDisk],
  ]);
});

describe('drbd resolve', () => {
  refuses(populatedWorld, [
    ['the side in use', drbdResolve('web', 'node1'), 'service:web is using the copy on node1', splitBrain],
    ['a Primary', drbdResolve('spare', 'node2'), 'is Primary on node2', splitSpare, primarySpare],
    [
      'the only usable copy',
      drbdResolve('spare', 'node1'),
      'only usable copy',
      splitSpare,
      inconsistent('spare'),
    ],
    ['an unknown node', drbdResolve('web', 'node3'), 'node3 has no copy', splitBrain],
    ['a mere link failure', drbdResolve('web', 'node2'), 'has no split brain', cutLink],
    ['a snapshot that does not fit', drbdResolve('web', 'node2'), NO_SPACE, splitBrain, fullGroup],
  ]);
});

test('disk init names a remedy if sshd does not listen on the cluster addresses', async () => {
  const world = bareWorld();
  file('/etc/ssh/sshd_config.d/port.conf', 'Port 2222')(world);
  const { message } = await run(world, diskInit('drbd'));
  expect(message).toMatch(
    /ssh-keyscan failed on node2.*port 22 of 192.0.2.2 and 198.51.100.2.*--no-ssh-keys/,
  );
});

test('a repeated disk init changes nothing while a cable is not connected', async () => {
  const world = bareWorld();
  world.unplugged = '198.51.100.2';
  expect(await run(world, diskInit('drbd'))).toMatchObject({ ok: true });
  expect(world.hosts[0].files.get('/root/.ssh/known_hosts')?.content).toContain(world.unplugged);
  expect(await run(world, diskInit('drbd'))).toMatchObject({ ok: true, output: [] });
});
