/** What a rollback keeps and reports, and how it differs from a repeated recovery. */
import { describe, expect, test } from 'vitest';
import { drivesOf, withDevice } from '#src/admin/storage/managed-guest.ts';
import { guestsOf } from '#src/config/guests.ts';
import { diskAttach, diskRemove, guestRemove } from './commands.ts';
import { type Contents, diskElement, firmwareFilesOf, guestRestore, withFirmware } from './copies.ts';
import { configOf } from './model/daemon.ts';
import { run } from './model/run.ts';
import { putFile, type World } from './model/state.ts';
import { DESIGNS, populatedWorld, succeed } from './worlds.ts';

const definitionOf = ({ hosts }: World): string => hosts[0].definitions.get('web') ?? '';
const sourceOf = (world: World, target: string): string | undefined =>
  drivesOf(definitionOf(world)).find((drive) => drive.target === target)?.source;
const drbdOf = ({ clusterXml }: World) => guestsOf(configOf(clusterXml)).get('web')?.drbd.toSorted();

function edit(world: World, change: (definition: string) => string): void {
  const text = change(definitionOf(world));
  for (const { definitions } of world.hosts) definitions.set('web', text);
}

/** The guest has the definition of the backup. */
async function recovered(design: (typeof DESIGNS)[number] = 'drbd', contents: Contents = {}): Promise<World> {
  const world = await populatedWorld(design);
  await succeed(world, guestRemove('web', 'web'));
  await succeed(world, guestRestore({}, contents));
  return world;
}

async function interrupt(world: World, contents: Contents): Promise<void> {
  const { changes } = await succeed(structuredClone(world), guestRestore({}, contents));
  const crashAfter = changes.findIndex((change) => change.includes('virsh define'));
  await run(world, guestRestore({}, contents), { crashAfter });
}

describe('a disk that is not in the backup', () => {
  test.each(DESIGNS)('stays in the guest and in its service (%s)', async (design) => {
    const world = await recovered(design);
    await succeed(world, diskAttach('spare', 'web'));
    const source = sourceOf(world, 'vdb');
    const { message, warnings } = await succeed(world, guestRestore());
    expect(sourceOf(world, 'vdb')).toBe(source);
    expect(world.clusterXml.includes('name="spare"')).toBe(design !== 'gfs2');
    expect(warnings?.join()).toContain('Disk spare is not in the backup, and stays attached as vdb');
    expect(message).toContain('kept: web.');
    expect((await run(world, diskRemove('spare'))).ok).toBe(false);
    await succeed(world, diskRemove('web'));
  });

  test('stays if it has taken the target and the device number of a disk in the backup', async () => {
    const world = await recovered();
    await succeed(world, diskAttach('spare', 'web'));
    const { message } = await succeed(world, guestRestore({}, { targets: ['vda', 'vdb'] }));
    expect(sourceOf(world, 'vdc')).toBe('/dev/drbd2');
    expect(message).toMatch(/as vdc instead of vdb.*kept: web\./s);
  });

  test('returns to the service if an interrupted rollback to another backup has removed it', async () => {
    const contents = { targets: ['vda', 'vdb'] };
    const world = await recovered('drbd', contents);
    const source = sourceOf(world, 'vdb');
    await interrupt(world, contents);
    await succeed(world, guestRestore({}, { day: 30 }));
    expect([sourceOf(world, 'vdb'), drbdOf(world)]).toEqual([source, ['web-disk2', 'web-r3']]);
  });

  test('stays if it is added during the copy', async () => {
    const world = await recovered();
    const observe = (): void => {
      if (!sourceOf(world, 'vdb')) edit(world, (xml) => withDevice(xml, diskElement('vdb', '/dev/sdc')));
    };
    expect((await run(world, guestRestore(), { observe })).message).toContain('changed during the copy');
    expect(world.hosts[0].running.has('web')).toBe(true);
    expect((await succeed(world, guestRestore())).changes.join()).not.toContain('convert');
    expect(sourceOf(world, 'vdb')).toBe('/dev/sdc');
  });

  test('keeps its controller, and its address unless the backup uses that', async () => {
    const world = await recovered();
    const slot = (number: number): string => `<address type='pci' bus='0x00' slot='0x0${number}'/>`;
    const added = [
      diskElement('vdb', '/dev/sdc', 'raw', `<boot order='1'/>${slot(5)}`),
      diskElement('vdc', '/dev/sdd', 'raw', `<shareable/>${slot(6)}`),
      diskElement('sda', '/dev/sde').replace('virtio', 'scsi'),
      "<controller type='scsi' index='0' model='virtio-scsi'/>",
    ];
    edit(world, (xml) => withDevice(xml, added.join('')));
    await succeed(world, guestRestore({}, { devices: `<sound>${slot(5)}</sound>` }));
    expect(
      definitionOf(world)
        .match(/0x0[56]|<boot|virtio-scsi|\/dev\/sd./g)
        ?.join(' '),
    ).toBe('0x05 virtio-scsi /dev/sdc /dev/sdd 0x06 /dev/sde');
  });
});

test('a disk that has moved to another bus is replaced, and not attached twice', async () => {
  const world = await recovered();
  edit(world, (xml) => xml.replace("dev='vda' bus='virtio'", "dev='sda' bus='sata'"));
  await succeed(world, guestRestore());
  expect([sourceOf(world, 'sda'), drbdOf(world)]).toEqual([undefined, ['web-r2']]);
});

test('no replaced disk is offered for deletion, because even one of the same name may be a new disk', async () => {
  const contents = { targets: ['vda', 'vdb'] };
  const world = await recovered('drbd', contents);
  edit(world, (xml) => xml.replace(sourceOf(world, 'vdb') ?? '', '/dev/sdc'));
  const { message } = await succeed(world, guestRestore({}, contents));
  expect(message).toContain('/dev/sdc may have no backup');
  expect(message).toContain('all data of a disk that was deleted and created again');
  expect(message).not.toContain('disk remove');
});

test('a disk that a restore has created is not reported to lack a backup', async () => {
  const contents = { edit: (xml: string) => xml.replace('drbd1', 'sdc') };
  const { message } = await succeed(await recovered('drbd', contents), guestRestore({}, contents));
  expect(message).toContain('kept: web.');
  expect(message).not.toContain('may have no backup');
});

test('without serial numbers, a newer disk that has taken the target of a moved disk stays', async () => {
  const world = await recovered();
  edit(world, (xml) => withDevice(xml, diskElement('vdb', '/dev/sdd') + diskElement('vdc', '/dev/sdc')));
  await succeed(
    world,
    guestRestore({}, { targets: ['vda', 'vdb'], edit: (xml) => xml.replace('drbd2', 'sdc') }),
  );
  expect(definitionOf(world).match(/\/dev\/sd./g)).toEqual(['/dev/sdd']);
});

test("restored disks that have each other's former device numbers are all replaced", async () => {
  const contents = { targets: ['vda', 'vdb', 'vdc'] };
  const world = await recovered('drbd', contents);
  expect(sourceOf(world, 'vdb')).toBe('/dev/drbd3');
  await succeed(world, guestRestore({}, contents));
  expect(drbdOf(world)).toEqual(['web-r2', 'web-r2-disk2', 'web-r2-disk3']);
});

test('the plan shows each change, without passwords, and the snapshots are saved', async () => {
  const world = await recovered();
  const devices = "<graphics type='vnc' passwd='hunter2'/>";
  edit(world, (xml) => withDevice(xml, devices).replace('>1024<', '>2048<').replace('br0', 'br1'));
  world.hosts[0].snapshots = ['web'];
  world.hosts[1].checkpoints = ['web'];
  const { warnings = [] } = await succeed(world, guestRestore({}, { devices: "<sound model='ich9'/>" }));
  expect(warnings.slice(2)).toEqual([
    'Disk vda changes from web (1 GiB) to web-r2 (1 GiB).',
    'Definition: <memory>2048</memory> becomes <memory>1024</memory>',
    "Definition (devices/interface 52:54:00:11:22:33): <source bridge='br1'/> becomes <source bridge='br0'/>",
    "Definition (devices): <graphics type='vnc'/> is removed",
    "Definition (devices): <sound model='ich9'/> is added",
    expect.stringContaining('The snapshots of web are removed from libvirt: first.'),
    expect.stringContaining('The checkpoints of web are removed from libvirt: nightly.'),
  ]);
  for (const { files } of world.hosts)
    expect(files.get('/var/lib/libvirt/images/picket/web/before-web-r2/snapshot-first.xml')).toBeDefined();
});

test('the saved TPM state of a kept disk survives when a later rollback reuses the name of its archive', async () => {
  const world = await recovered();
  withFirmware(world);
  await succeed(world, guestRestore());
  await succeed(world, guestRestore());
  await succeed(world, diskRemove('web-r2'));
  for (const { files } of world.hosts) putFile(files, firmwareFilesOf('web')[1], 'later', 0o600);
  await succeed(world, guestRestore());
  const saved = [...world.hosts[0].files].filter(([path]) => path.includes('before-web-r2/tpm2-00.permall'));
  expect(saved.map(([, { content }]) => content)).toEqual(['later', 'present']);
});

test('the plan names another cluster of the same name as the origin', async () => {
  const { warnings } = await succeed(await recovered(), guestRestore({}, { clusterId: 'abc' }));
  expect(warnings?.join()).toContain('from another cluster, test (ID abc)');
});

test('the plan names a newer backup of another cluster', async () => {
  const { warnings } = await succeed(await recovered(), guestRestore({}, { skipped: '/backup/newer' }));
  expect(warnings?.join()).toContain('specify /backup/newer');
});

test("another cluster's guest of the same name is no reason to remove this one", async () => {
  const world = await recovered();
  edit(world, (xml) => xml.replace(/<uuid>.{8}/, '<uuid>00000000'));
  const { message } = await run(world, guestRestore({}, { clusterId: 'abc' }));
  expect(message).toMatch(/another UUID.*another cluster/);
  expect(message).not.toContain('remove');
});

describe('after a recovery', () => {
  const LATEST = { isLatest: true };

  test.each([
    ['drbd', LATEST, LATEST],
    ['clvm', {}, {}],
    ['gfs2', {}, LATEST],
    ['drbd', { ...LATEST, day: 24 }, LATEST],
  ] as const)('a repetition with --yes changes nothing (%s, %j, %j)', async (design, first, second) => {
    const world = await recovered(design, first);
    for (const request of [{ yes: true }, { yes: true, attributes: { priority: '1' } }])
      expect(await run(world, guestRestore(request, second))).toMatchObject({
        ok: false,
        changes: [],
        message: expect.stringMatching(
          /already recovered.*restore \/backup\/2026-01-31T020000Z --rollback$/s,
        ),
      });
  });

  test.each([
    ['at the prompt', {}, LATEST],
    ['with --rollback', { yes: true, rollback: true }, LATEST],
    ['to a backup that is now named exactly', { yes: true }, {}],
  ])('a rollback %s works, and can be repeated', async (_, request, contents) => {
    const world = await recovered('drbd', LATEST);
    await succeed(world, guestRestore(request, contents));
    await succeed(world, guestRestore({ yes: true }, contents));
    expect(drbdOf(world)).toEqual(['web-r3']);
  });

  test('a repetition through another path changes nothing', async () => {
    const world = await recovered('drbd', { ...LATEST, day: 30 });
    const repeated = await run(world, guestRestore({ yes: true }, { ...LATEST, place: '/mnt/nas' }));
    expect(repeated).toMatchObject({ ok: false, changes: [] });
  });

  test('from an exact backup, a rollback to a newer latest one works', async () => {
    const world = await recovered('drbd', { day: 30 });
    await succeed(world, guestRestore({ yes: true }, LATEST));
    expect(drbdOf(world)).toEqual(['web-r2']);
  });

  test('a rollback to the latest backup works once that is over a week newer', async () => {
    const world = await recovered('drbd', { ...LATEST, day: 23 });
    await succeed(world, guestRestore({ yes: true }, LATEST));
    expect(drbdOf(world)).toEqual(['web-r2']);
  });

  test('the prompt of a repetition reports that it is a rollback', async () => {
    const { warnings } = await succeed(await recovered('drbd', LATEST), guestRestore({}, LATEST));
    expect(warnings?.join()).toContain('so this command is a rollback');
  });

  test('an interrupted rollback is finished with --yes', async () => {
    const world = await recovered();
    await interrupt(world, {});
    await succeed(world, guestRestore({ yes: true }));
  });
});
