/** `disk attach`, `disk create --attach` and `guest cdrom` on the model. crashes.simulation.test.ts interrupts them. */
import { describe, expect, test } from 'vitest';
import { serialOf } from '#src/admin/storage/guest-drives.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import { drivesOf } from '#src/admin/storage/managed-guest.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { addDisk } from '#src/config/edit/add-disk.ts';
import { guestsOf } from '#src/config/guests.ts';
import { diskAttach, diskGrow, diskRemove, guestCdrom, guestCreate, guestRemove } from './commands.ts';
import { configOf, reconcile } from './model/daemon.ts';
import { promote } from './model/drbd.ts';
import { volumeAt } from './model/lvm.ts';
import { run } from './model/run.ts';
import { liveXmlOf, putFile, type World } from './model/state.ts';
import { contentsOf, cutLink, DESIGNS, disable, populatedWorld, stateOf, succeed } from './worlds.ts';

const RESCUE = '/root/rescue.iso';

function sources(xml: string | undefined, device: string): readonly string[] {
  return drivesOf(xml).flatMap((drive) => (drive.device === device && drive.source) || []);
}
const stored = ({ hosts }: World, device: string, guest = 'web') =>
  sources(hosts[1].definitions.get(guest), device);
const live = ({ hosts }: World, device: string, guest = 'web') => sources(liveXmlOf(hosts[0], guest), device);
const serviceOf = (world: World): string => guestsOf(configOf(world.clusterXml)).get('web')?.service ?? '';

function editDefinition({ hosts }: World, guest: string, edit: (xml: string) => string): void {
  for (const { definitions } of hosts) definitions.set(guest, edit(definitions.get(guest) ?? ''));
}

function putImage(world: World, label: string): void {
  putFile(world.hosts[0].files, RESCUE, `${label.padEnd(510)}\x55\xaa`);
}

async function expectRefusal(world: World, command: Planner, message: string | RegExp): Promise<void> {
  const before = stateOf(world);
  const outcome = await run(world, command);
  expect(outcome).toMatchObject({ ok: false, message: expect.stringMatching(message), output: [] });
  expect(stateOf(world)).toEqual(before);
}

describe.each(DESIGNS)('with the %s design', (design) => {
  test('a failover during any step would keep every disk of the running guest', async () => {
    const world = await populatedWorld(design);
    const before = live(world, 'disk');
    function observe(): void {
      expect(stored(world, 'disk')).toEqual(expect.arrayContaining([...live(world, 'disk')]));
      if (design !== 'gfs2' && stored(world, 'disk').length > before.length)
        expect(world.clusterXml).toMatch(/<(drbd|clvm) name="data"/);
    }
    const outcome = await run(world, diskAttach('data', 'web', '1G'), { observe });
    expect(outcome).toMatchObject({ ok: true, needsRestart: false });
    expect(live(world, 'disk')).toHaveLength(before.length + 1);
    expect(stored(world, 'disk')).toEqual(live(world, 'disk'));
    expect(outcome.changes.join('\n')).not.toContain('picket disable');
    expect(await run(world, diskAttach('data', 'web', '1G'))).toMatchObject({
      message: expect.stringContaining('already attached'),
      changes: [],
    });
  });

  test('the other commands know an attached disk', async () => {
    const world = await populatedWorld(design);
    const { message } = await succeed(world, diskAttach('spare', 'web'));
    const target = message.split(' ').at(-1);
    expect((await succeed(world, diskGrow('spare', '3G'))).changes.at(-1)).toContain(
      `blockresize --domain web --path ${target}`,
    );
    await expectRefusal(world, diskRemove('spare'), 'used by the guest web');
    await expectRefusal(world, diskAttach('spare', 'db'), 'used by the guest web');
    expect((await succeed(world, guestRemove('web', 'spare'))).message).toContain('remains on web');
    expect(contentsOf(world, 'spare')).toEqual([]);
  });

  test('a stopped guest stays stopped, and has the disk at its next start', async () => {
    const world = await populatedWorld(design);
    const { length } = stored(world, 'disk');
    disable(world, serviceOf(world));
    await succeed(world, diskAttach('data', 'web', '1G'));
    expect(world.hosts[0].running.has('web')).toBe(false);
    reconcile(Object.assign(world, { disabled: [] }));
    expect(live(world, 'disk')).toHaveLength(length + 1);
  });

  test('creating a disk never attaches the data of an existing one', async () => {
    const world = await populatedWorld(design);
    await expectRefusal(world, diskAttach('spare', 'web', '2G'), /exists.*picket disk attach spare web/);
    await expectRefusal(world, diskAttach('web', 'web', '9G'), 'already exists');
    await expectRefusal(world, diskAttach('data', 'mail', '1G'), 'there is no guest mail');
  });
});

describe('a disk that its service could not activate is refused', () => {
  test('on DRBD', async () => {
    const world = await populatedWorld();
    promote(world, world.hosts[1], 'spare');
    await expectRefusal(world, diskAttach('spare', 'web'), /in use on node2.*drbdadm secondary spare/);
    cutLink(world);
    await expectRefusal(world, diskAttach('spare', 'web'), 'Restore its replication first');
  });

  test('in a shared volume group', async () => {
    const world = await populatedWorld('clvm');
    volumeAt(world, world.hosts[1], 'shared/spare').activeOn = ['node2'];
    await expectRefusal(world, diskAttach('spare', 'web'), /in use on node2.*lvchange --activate n/);
  });

  test('for a standalone guest', async () => {
    await expectRefusal(
      await populatedWorld('gfs2'),
      diskAttach('data', 'web', '1G', 'vg0'),
      'standalone <vm>',
    );
  });
});

test('a guest with SATA disks gets the disk at its next start', async () => {
  const world = await populatedWorld();
  await succeed(world, guestCreate('old', { bus: 'sata' }));
  expect(await run(world, diskAttach('spare', 'old'))).toMatchObject({
    message: expect.stringMatching(/SATA does not support hot plugging.*picket restart service:old/),
    needsRestart: true,
  });
  expect([stored(world, 'disk', 'old').length, live(world, 'disk', 'old').length]).toEqual([2, 1]);
});

test('a disk that the guest uses under another path is not attached twice', async () => {
  const world = await populatedWorld();
  editDefinition(world, 'web', (xml) => xml.replace(/\/dev\/drbd\d+/, '/dev/drbd/by-res/web/0'));
  expect((await succeed(world, diskAttach('web', 'web'))).changes).toEqual([]);
});

test.each([
  [
    '<service name="a" depend=\'x\'>\n  <drbd name="a">\n    <vm name="web"/>\n  </drbd>\n</service>',
    '<service name="a" depend=\'x s\'>\n  <drbd name="a">\n    <new/>\n    <vm name="web"/>\n  </drbd>\n</service>',
  ],
  [
    '<resources><vm name="web"/></resources><service name="a"><vm ref="web"/></service><vm name="db"/>',
    '<resources><vm name="web"/></resources><service name="a" depend="s"><new/><vm ref="web"/></service><vm name="db"/>',
  ],
])('the new resource starts before the guest in %j', (before, after) => {
  const text = (version: number, rm: string) =>
    `<cluster config_version="${version}"><rm>\n${rm}</rm></cluster>`;
  expect(addDisk(text(1, before), 'web', { elements: ['<new/>'], depend: 's' })).toMatchObject({
    text: text(2, after),
  });
});

describe('guest cdrom', () => {
  const copies = ({ hosts }: World): readonly string[][] =>
    hosts.map(({ files }) =>
      [...files.keys()].filter(
        (path) => path.startsWith(`${mediaDirectory('web')}/`) && !path.endsWith('cloud-init.iso'),
      ),
    );
  const cds = (list: readonly string[]) => list.filter((path) => !path.endsWith('cloud-init.iso'));

  test('both nodes have each image for as long as a definition refers to it', async () => {
    const world = await populatedWorld();
    function observe(): void {
      for (const path of [...stored(world, 'cdrom'), ...live(world, 'cdrom')])
        for (const { files } of world.hosts) expect(files.has(path), path).toBe(true);
    }
    // The second image has the name and the size of the first.
    for (const label of ['first', 'second']) {
      putImage(world, label);
      expect(await run(world, guestCdrom('web', RESCUE), { observe })).toMatchObject({ ok: true });
      const [path = ''] = cds(live(world, 'cdrom'));
      expect(world.hosts[1].files.get(path)?.content).toContain(label);
      expect(stored(world, 'cdrom')).toEqual(live(world, 'cdrom'));
      expect(copies(world)).toEqual([[path], [path]]);
    }
    expect((await succeed(world, guestCdrom('web', RESCUE))).changes).toEqual([]);
    expect(await run(world, guestCdrom('web'), { observe })).toMatchObject({ ok: true });
    expect([cds(stored(world, 'cdrom')), cds(live(world, 'cdrom')), ...copies(world)]).toEqual([
      [],
      [],
      [],
      [],
    ]);
  });

  test('a locked drive keeps its image until the command is forced', async () => {
    const world = await populatedWorld();
    world.hosts[0].open.push(...drivesOf(world.hosts[0].definitions.get('web')).map(({ target }) => target));
    expect((await run(world, guestCdrom('web'))).message).toContain('specify --force');
    expect(copies(world).flat()).toHaveLength(2);
    await succeed(world, guestCdrom('web', undefined, { force: true }));
    expect([cds(live(world, 'cdrom')), ...copies(world)]).toEqual([[], [], []]);
  });

  test('a guest without a drive gets one at its next start', async () => {
    const world = await populatedWorld();
    putImage(world, 'rescue');
    editDefinition(world, 'db', (xml) => xml.replaceAll(/<disk [^>]*device="cdrom".*?<\/disk>/g, ''));
    await expectRefusal(world, guestCdrom('db'), 'db has no CD drive');
    expect(await run(world, guestCdrom('db', RESCUE))).toMatchObject({ ok: true, needsRestart: true });
    expect([stored(world, 'cdrom', 'db').length, live(world, 'cdrom', 'db').length]).toEqual([1, 0]);
    await succeed(world, guestRemove('db'));
    expect([...world.hosts[1].files.keys()].filter((path) => path.includes('rescue'))).toEqual([]);
  });

  test('an image that another guest uses is kept', async () => {
    const world = await populatedWorld();
    const [path] = stored(world, 'cdrom');
    const drive = `<disk type="file" device="cdrom"><source file="${path}"/><target dev="sdx"/></disk>`;
    editDefinition(world, 'db', (xml) => xml.replace('</devices>', `${drive}</devices>`));
    await succeed(world, guestCdrom('web'));
    expect(copies(world)).toEqual([[path], [path]]);
  });

  test('wrong input changes nothing', async () => {
    const world = await populatedWorld();
    await expectRefusal(world, guestCdrom('web', RESCUE), `${RESCUE} does not exist on node1`);
    putFile(world.hosts[0].files, RESCUE, '<html>Not found</html>');
    await expectRefusal(world, guestCdrom('web', RESCUE), RESCUE);
    await expectRefusal(
      world,
      guestCdrom('web', undefined, { drive: 'vda' }),
      'has no CD drive vda. Its drives are',
    );
    const drive = '<disk type="file" device="cdrom"><source file="/a.iso"/><target dev="sdx"/></disk>';
    editDefinition(world, 'web', (xml) => xml.replace('</devices>', `${drive}</devices>`));
    await expectRefusal(world, guestCdrom('web'), 'Select a drive with --drive');
  });
});

test.each([
  ['no other disk', '', true],
  ['a LUN', '<disk type="block" device="disk"><source dev="/dev/sdz"/><target dev="vdz"/></disk>', false],
  [
    'a network disk',
    '<disk type="network" device="disk"><source protocol="rbd" name="pool/data"/><target dev="vdz"/></disk>',
    false,
  ],
])('a guest with %s is powered off for its removal only if no data remains', async (_, disk, isForced) => {
  const world = await populatedWorld();
  editDefinition(world, 'web', (xml) => xml.replace('</devices>', `${disk}</devices>`));
  const { changes } = await succeed(world, guestRemove('web', 'web'));
  expect(changes.join('\n').includes('picket disable --force')).toBe(isForced);
});

test('disks whose long names begin alike get different serial numbers', () => {
  const serials = ['customer-database-01-data', 'customer-database-01-logs'].map(serialOf);
  expect(new Set(serials).size).toBe(2);
  expect(serials.map(({ length }) => length)).toEqual([20, 20]);
  expect(serialOf('data0')).toBe('data0');
});

test('a change waits for a migration that takes an hour', async () => {
  const world = await populatedWorld();
  putImage(world, 'rescue');
  let seconds = 0;
  function observe(): void {
    world.isMigrating = seconds++ < 3_600;
  }
  expect(await run(world, guestCdrom('web', RESCUE), { observe })).toMatchObject({ ok: true });
  expect(seconds).toBeGreaterThan(3_600);
  expect(live(world, 'cdrom')).toEqual(stored(world, 'cdrom'));
});
