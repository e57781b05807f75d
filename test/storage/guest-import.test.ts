/** `picket guest import` in the model. crashes.test.ts interrupts it, and import-disks.test.ts uses real images. */
import { expect, test } from 'vitest';
import { withoutDisks } from '#src/apps/storage/copies/definition.ts';
import { readTree, renderTree } from '#src/config/xml/tree.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { guestRemove, IMAGE } from './commands.ts';
import { diskElement, domainXml, firmwareOn, guestImport, withOriginal } from './copies.ts';
import { run } from './model/run.ts';
import { putFile, type World } from './model/state.ts';
import { addVolume, contentsOf, DESIGNS, populatedWorld, stateOf, succeed } from './worlds.ts';

const SAVED = '/var/lib/libvirt/images/picket/old/before-import/definition.xml';
const FILE = diskElement('vda', IMAGE, 'qcow2');

async function withOld(): Promise<World> {
  const world = await populatedWorld();
  withOriginal(world);
  return world;
}

function apartFromDisks(xml = ''): string | undefined {
  const domain = readTree(xml);
  return domain && renderTree(withoutDisks(domain, ['vda', 'vdb']));
}

test.each(DESIGNS)('only the disks change, and the result says how to go back (%s)', async (design) => {
  const world = await populatedWorld(design);
  withOriginal(world);
  const [local, peer] = world.hosts;
  const original = local.definitions.get('old');
  const { message } = await succeed(world, guestImport());
  expect(apartFromDisks(local.definitions.get('old'))).toBe(apartFromDisks(original));
  expect(local.definitions.get('old')?.match(/type='raw' cache='none'/g)).toHaveLength(2);
  expect([contentsOf(world, 'old')[0], contentsOf(world, 'old-disk2')[0]]).toEqual([
    `copy of ${IMAGE}`,
    'copy of /dev/vg0/backup',
  ]);
  expect(firmwareOn(peer, 'old')).toEqual(['original', 'original']);
  expect(message).toContain(`picket guest remove old; virsh define ${SAVED}`);
  await succeed(world, guestRemove('old'));
  expect(local.files.get(SAVED)).toMatchObject({ content: original, mode: 0o600 });
  expect([local.files.has(IMAGE), contentsOf(world, 'backup')[0]]).toEqual([true, 'data of backup']);
});

test('a volume with the name of the guest is kept, and a name that LVM rejects gets a valid disk name', async () => {
  const world = await populatedWorld();
  addVolume(world.hosts[0], 'vg0/old');
  withOriginal(world, diskElement('vda', '/dev/vg0/old'));
  withOriginal(world, FILE, '2019+sql');
  for (const name of ['old', '2019+sql']) await succeed(world, guestImport(name));
  expect(['old', 'old-r2', 'vm-2019-sql'].map((name) => contentsOf(world, name)[0])).toEqual([
    'data of old',
    'copy of /dev/vg0/old',
    `copy of ${IMAGE}`,
  ]);
});

test('a file from virt-v2v, which has no UUID and no firmware state, is imported from UTF-16 too', async () => {
  const world = await populatedWorld();
  const xml = domainXml('old', FILE)
    .replace(/<uuid>.*<\/uuid>/, '')
    .replace(/<nvram>.*<\/nvram>/, "<nvram template='/usr/share/OVMF/VARS.fd'/>");
  putFile(
    world.hosts[0].files,
    '/var/tmp/old.xml',
    Buffer.from(`\uFEFF${xml}`, 'utf16le').toString('latin1'),
  );
  const { warnings } = await succeed(world, guestImport('/var/tmp/old.xml'));
  expect(warnings?.join()).toMatch(/No UEFI variables.*No TPM state/);
  expect(parseDomain(world.hosts[0].definitions.get('old') ?? '')?.uuid).toMatch(/^[\da-f-]{36}$/);
});

test('the guest is undefined during the copy, and defined again if the copy fails', async () => {
  const world = await withOld();
  const [local] = world.hosts;
  const original = local.definitions.get('old');
  const observe = (): void => {
    const volume = local.groups.get('vg0')?.volumes.get('old');
    if (volume !== undefined) expect(local.definitions.has('old')).toBe(false);
  };
  const { changes } = await run(structuredClone(world), guestImport());
  const failAt = changes.findIndex((change) => change.includes('convert'));
  expect((await run(world, guestImport(), { failAt, observe })).message).toContain('rolled back');
  expect([local.definitions.get('old'), contentsOf(world, 'old')]).toEqual([original, []]);
});

test.each<[string, (world: World) => void]>([
  ['was defined again', (world) => withOriginal(world)],
  [
    'was written during the copy',
    ({ hosts: [{ files }] }) => putFile(files, IMAGE, '{"virtual-size":1073741824}'),
  ],
])('the copies are not used if the guest %s, and are made again', async (message, interfere) => {
  const world = await withOld();
  const observe = (): void => {
    if (contentsOf(world, 'old-disk2').length > 0) interfere(world);
  };
  expect((await run(world, guestImport(), { observe })).message).toContain(message);
  expect(world.clusterXml).not.toContain('"old"');
  const { changes } = await succeed(world, guestImport());
  expect(changes.filter((change) => change.includes('convert'))).toHaveLength(2);
});

test.each<[string, string, ((world: World) => unknown)?]>([
  ['old is running on node1', 'old', ({ hosts }) => hosts[0].running.set('old', 1)],
  ['is suspended to disk', 'old', ({ hosts }) => Object.assign(hosts[0], { suspended: ['old'] })],
  ['snapshot-delete --metadata old', 'old', ({ hosts }) => Object.assign(hosts[0], { snapshots: ['old'] })],
  ['vg0/backup is open', 'old', ({ hosts }) => hosts[0].open.push('/dev/vg0/backup')],
  [
    'is defined on node2. Run this command there',
    'far',
    ({ hosts }) => hosts[1].definitions.set('far', domainXml('far', '')),
  ],
  ['another guest on node2', 'old', ({ hosts }) => hosts[1].definitions.set('old', domainXml('far', ''))],
  [
    '<encryption> is not supported',
    'old',
    (world) => withOriginal(world, diskElement('vda', IMAGE, 'qcow2', '<encryption/>')),
  ],
  [
    'picket guest add old',
    'old',
    (world) => withOriginal(world, diskElement('vda', IMAGE, 'raw', '<shareable/>')),
  ],
  ['Specify an absolute path', 'old', (world) => withOriginal(world, diskElement('vda', 'old.raw'))],
  ['rename the guest with virsh domrename', 'Windows 2019'],
  ['web is already in cluster.xml', 'web'],
  ['guest missing is not defined', 'missing'],
  ['/root/old.xml does not exist', '/root/old.xml'],
  ['is not a libvirt definition', '/root/user-data'],
  [
    "virt-v2v -i vmx '/root/My Guest.vmx' -o local -os /var/tmp\n  picket guest import",
    '/root/My Guest.vmx',
    ({ hosts }) => putFile(hosts[0].files, '/root/My Guest.vmx', 'virtualHW.version = "19"\n'),
  ],
])('refused: %s', async (message, source, prepare) => {
  const world = await withOld();
  prepare?.(world);
  const before = stateOf(world);
  expect((await run(world, guestImport(source))).message).toContain(message);
  expect(stateOf(world)).toEqual(before);
});
