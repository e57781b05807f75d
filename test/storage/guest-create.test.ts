/** The drives and the cloud-init data of a new guest. test/integration/guest-commands runs the real virt-install. */
import { describe, expect, test } from 'vitest';
import { freeTarget } from '#src/admin/storage/guest-drives.ts';
import { parsePublicKeys } from '#src/admin/storage/guest-seed.ts';
import { plainText } from '#src/base/text-file.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { CDROMS, diskCreate, guestCreate, guestRemove, IMAGE } from './commands.ts';
import { OVMF } from './model/libvirt.ts';
import { run } from './model/run.ts';
import { GIB, putFile, type World } from './model/state.ts';
import { contentsOf, DESIGNS, populatedWorld, succeed } from './worlds.ts';

const MEDIA = '/var/lib/libvirt/images/picket/new';
const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g';

function drivesOf({ hosts }: World): readonly string[] {
  return (parseDomain(hosts[0].definitions.get('new') ?? '')?.disks ?? []).map(
    ({ target, device, source, readonly }) =>
      `${target} ${readonly ? 'read-only ' : ''}${device} ${source.replace(`${MEDIA}/`, '')}`.trim(),
  );
}

test.each(DESIGNS)(
  'each --disk is replicated and in use, and only the first has the image (%s)',
  async (design) => {
    const world = await populatedWorld(design);
    await succeed(world, guestCreate('new', { moreDisks: [GIB, GIB] }));
    const names = ['new', 'new-disk2', 'new-disk3'];
    expect(world.hosts[0].definitions.get('new')?.match(/(?<=<serial>)[^<]+/g)).toEqual(names);
    expect(names.map((name) => [...new Set(contentsOf(world, name))])).toEqual([
      [`copy of ${IMAGE}`],
      ['zeros'],
      ['zeros'],
    ]);
    expect(new Set(drivesOf(world).map((drive) => drive.split(' ').at(-1))).size).toBe(4);
    if (design !== 'gfs2')
      for (const name of names) expect(world.clusterXml).toContain(`<${design} name="${name}"`);
    await succeed(world, guestRemove('new', ...names));
    expect(names.flatMap((name) => contentsOf(world, name))).toEqual([]);
  },
);

test('--use-disk is repeatable', async () => {
  const world = await populatedWorld();
  await succeed(world, diskCreate('other'));
  await succeed(world, guestCreate('new', { disk: 'other', moreDisks: ['spare'] }));
  expect(drivesOf(world)).toEqual(['vda disk /dev/drbd3', 'sdb read-only cdrom', 'vdb disk /dev/drbd2']);
});

test.each([
  ['virtio', 'vda', 'vdb', 'vdc read-only disk'],
  ['sata', 'sda', 'sdd', 'sde read-only cdrom'],
] as const)(
  'the drives of a %s guest have distinct names, and are removed with it',
  async (bus, first, second, seed) => {
    const world = await populatedWorld();
    await succeed(
      world,
      guestCreate('new', { ...CDROMS, moreCdroms: [CDROMS.cdrom], moreDisks: [GIB], bus }),
    );
    expect(drivesOf(world)).toEqual([
      `${first} disk /dev/drbd3`,
      'sdb read-only cdrom install.iso',
      'sdc read-only cdrom cdrom-2.iso',
      `${second} disk /dev/drbd4`,
      `${seed} cloud-init.iso`,
    ]);
    const { files } = world.hosts[1];
    const media = () => [...files.keys()].filter((path) => path.startsWith(MEDIA));
    expect(media()).toHaveLength(3);
    putFile(files, `${MEDIA}/mine.iso`, 'data');
    await succeed(world, guestRemove('new'));
    expect(media()).toEqual([`${MEDIA}/mine.iso`, `${MEDIA}/definition.xml`]);
  },
);

test('the names continue after z', () => {
  const used = [...'abcdefghijklmnopqrstuvwxyz'].map((letter) => `vd${letter}`);
  expect(freeTarget(used, 'virtio').dev).toBe('vdaa');
});

test('SSH keys are added to the metadata, and the user data stays unchanged', async () => {
  const world = await populatedWorld();
  putFile(world.hosts[0].files, '/root/key.pub', `${KEY} a: "b" #c\n`);
  await succeed(world, guestCreate('new', { userData: CDROMS.userData, sshKey: ['/root/key.pub'] }));
  expect(world.hosts[1].files.get(`${MEDIA}/cloud-init.iso`)?.content).toBe(
    `#cloud-config\ninstance-id: "new"\nlocal-hostname: "new"\npublic-keys: ["${KEY} a: \\"b\\" #c"]\n`,
  );
});

test('UEFI requires its firmware on every node', async () => {
  const world = await populatedWorld();
  const create = guestCreate('new', { firmware: 'uefi' });
  putFile(world.hosts[0].files, OVMF, '');
  expect((await run(world, create)).message).toContain('not installed on node2. Install ovmf');
  putFile(world.hosts[1].files, OVMF, '');
  await succeed(world, create);
  expect(world.hosts[0].definitions.get('new')).toContain('<os firmware="efi">');
});

test('a command without the newer options recognizes the guest of an earlier release', async () => {
  const world = await populatedWorld();
  await succeed(world, guestCreate('new', { moreDisks: [], moreCdroms: [] }));
  expect(world.hosts[0].definitions.get('new')).toContain('request="4de03a94d3c4dbbc"');
  expect((await run(world, guestCreate('new', { moreDisks: [GIB] }))).message).toContain('already exists');
});

describe('a file of public keys', () => {
  test.each([
    ['comments and empty lines', Buffer.from(`# mine\n\n  ${KEY}\n`), [KEY]],
    ['a byte order mark and CRLF', Buffer.from(`\ufeff${KEY} a\r\n${KEY}\tb\r\n`), [`${KEY} a`, `${KEY} b`]],
    ['UTF-16', Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le'), [KEY]],
    ['options', Buffer.from(`no-pty,command="a b" ${KEY}`), [`no-pty,command="a b" ${KEY}`]],
  ])('may have %s', (_what, data, keys) => {
    expect(parsePublicKeys('f', plainText(data))).toEqual(keys);
  });

  test.each([
    ['-----BEGIN OPENSSH PRIVATE KEY-----\nsecret', 'f contains a private key'],
    ['PuTTY-User-Key-File-3: ssh-ed25519\nsecret', 'f contains a private key'],
    ['---- BEGIN SSH2 PUBLIC KEY ----', 'ssh-keygen -i -f f'],
    [`${KEY}\n${KEY.slice(0, -4)}`, 'f:2: this line is not a complete SSH public key'],
    [KEY.slice(0, 32), 'f:1: '],
    [KEY.replace('ed25519', 'rsa'), 'f:1: '],
    ['secret', 'f:1: '],
    ['\n', 'f contains no SSH public key'],
  ])('is refused if it contains %j', (text, message) => {
    const parse = () => parsePublicKeys('f', text);
    expect(parse).toThrow(message);
    expect(parse).not.toThrow('secret');
  });
});
