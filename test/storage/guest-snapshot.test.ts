/** `picket guest snapshot` and `picket guest revert`. crashes.simulation.test.ts repeats them after each interruption. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { dataDisks } from '#src/admin/backup/restore/present-disks.ts';
import { restoreCommand } from '#src/admin/backup/restore/repetition.ts';
import { planSnapshotDelete } from '#src/admin/backup/snapshot/delete.ts';
import { parseRecord } from '#src/admin/storage/snapshot-record.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import {
  diskAttach,
  diskCreate,
  diskGrow,
  diskRemove,
  drbdSetLink,
  guestRemove,
  nodeRebuild,
  pendingRebuild,
} from './commands.ts';
import { guestRestore } from './copies.ts';
import { run } from './model/run.ts';
import { GIB, type Host, putFile, type World } from './model/state.ts';
import {
  COPY,
  editGuest,
  expectOneSet,
  guestRevert,
  guestSnapshot,
  snapshotDelete,
  withSnapshot,
} from './snapshots.ts';
import {
  contentsOf,
  DESIGNS,
  exposedIn,
  peerAway,
  peerReturns,
  populatedWorld,
  replaceServer,
  stateOf,
  succeed,
} from './worlds.ts';

const prepared = async (design: (typeof DESIGNS)[number] = 'drbd'): Promise<World> =>
  withSnapshot(await populatedWorld(design));
const sourcesOf = ({ hosts }: World) =>
  dataDisks(hosts[0].definitions.get('web') ?? '').map(({ source }) => source);
const recordOn = ({ files }: Host) =>
  [...files].findLast(([path]) => /snapshot-\d+\.json/.test(path)) ?? expect.fail('no record');

test.each(DESIGNS)(
  'a revert and its undo copy nothing, and their repetition changes nothing (%s)',
  async (design) => {
    const world = await prepared(design);
    for (const undo of [false, true, false]) {
      expect((await succeed(world, guestRevert(undo))).changes.join()).not.toMatch(/qemu-img|blkdiscard/);
      expect(expectOneSet(world)).toBe(!undo);
      expect(world.hosts[0].running.has('web')).toBe(true);
      expect((await succeed(world, guestRevert(undo))).changes).toEqual([]);
      const inactive = undo ? 'web-s1' : 'web';
      for (const command of [
        guestSnapshot(),
        diskRemove(inactive),
        diskAttach(inactive, 'db'),
        guestRemove('web'),
      ])
        expect(await run(world, command)).toMatchObject({
          ok: false,
          changes: [],
          message: expect.stringContaining('snapshot web --delete'),
        });
    }
    const { warnings, destroys } = await succeed(world, snapshotDelete());
    expect([warnings?.join(), destroys]).toEqual([expect.stringContaining('web has the only copy'), 'web']);
    await succeed(world, guestSnapshot());
    expect(['web', 'web-s1', 'web-s2'].map((name) => contentsOf(world, name)[0])).toEqual([
      undefined,
      COPY,
      COPY,
    ]);
  },
);

test('a repeated revert reports no success if the guest has since moved to other disks', async () => {
  const world = await prepared();
  await succeed(world, guestRevert());
  editGuest(world, sourcesOf(world)[0] ?? '', '/dev/drbd99');
  expect(await run(world, guestRevert())).toMatchObject({
    ok: false,
    message: expect.stringContaining('no longer uses'),
  });
});

test.each(DESIGNS)('a failed copy is never used, and its deletion leaves nothing (%s)', async (design) => {
  const world = await populatedWorld(design);
  const before = stateOf(world);
  expect((await run(world, guestSnapshot({ failure: 'the guest has migrated' }))).message).toContain(
    'has migrated',
  );
  expect((await run(world, guestRevert())).message).toContain('is incomplete');
  await succeed(world, snapshotDelete());
  expect(stateOf(world)).toEqual(before);
});

test.each(DESIGNS)(
  'the command writes no whole disk, and other commands work during the copy (%s)',
  async (design) => {
    const world = await populatedWorld(design);
    const postponed: Planner[] = [];
    const { changes } = await succeed(world, guestSnapshot({ postponed }));
    expect(changes.join('\n')).not.toMatch(/qemu-img|blkdiscard.*--offset 0 |fallocate --keep-size/);
    for (const [command, message] of [
      [guestRevert(), 'still being copied'],
      [guestSnapshot(), 'is being copied'],
      [diskRemove('web-s1'), 'belongs to the snapshot'],
      [diskCreate('web-s1'), 'belongs to the snapshot'],
      [diskAttach('web-s1', 'db'), 'web-s1'],
      [guestRestore(), 'still being copied'],
    ] as const)
      expect(await run(world, command, { isCopying: true })).toMatchObject({
        ok: false,
        changes: [],
        message: expect.stringContaining(message),
      });
    for (const command of [diskCreate('new'), diskRemove('spare'), ...postponed, guestRevert()])
      await succeed(world, command);
    expect(exposedIn(world, 'web-s1')).toEqual([]);
    expect(new Set(contentsOf(world, 'web-s1'))).toEqual(new Set([COPY]));
  },
);

test('a copy that starts after its snapshot was replaced writes nothing', async () => {
  const world = await populatedWorld();
  const postponed: Planner[] = [];
  for (const command of [guestSnapshot({ postponed }), snapshotDelete(), guestSnapshot({ postponed })])
    await succeed(world, command);
  const outcomes = [];
  for (const copy of postponed) outcomes.push(await run(world, copy));
  expect(outcomes).toMatchObject([{ ok: false, changes: [] }, { ok: true }]);
});

test('a copy can be given up while the peer is down, and deleted after its return', async () => {
  const world = await populatedWorld('drbd');
  const postponed: Planner[] = [];
  await succeed(world, guestSnapshot({ postponed }));
  peerAway(world);
  expect(await run(world, snapshotDelete())).toMatchObject({
    ok: false,
    message: expect.stringContaining('The copy has stopped'),
  });
  peerReturns(world);
  expect((await run(world, postponed[0] ?? expect.fail())).message).toContain('was deleted');
  await succeed(world, snapshotDelete());
  expect(contentsOf(world, 'web-s1')).toEqual([]);
});

test('a copy on the node that is down is not reported as stopped', async () => {
  const world = await populatedWorld('drbd');
  await succeed(world, guestSnapshot({ postponed: [] }));
  for (const host of world.hosts) {
    const [path, file] = recordOn(host);
    putFile(host.files, path, file.content.replace('"copiedBy":"node1"', '"copiedBy":"node2"'));
  }
  peerAway(world);
  expect(await run(world, snapshotDelete())).toMatchObject({
    changes: [],
    message: expect.stringContaining('Nothing was deleted'),
  });
});

test('a complete snapshot is not deleted while the peer is down', async () => {
  const world = await prepared();
  peerAway(world);
  expect(await run(world, snapshotDelete())).toMatchObject({ ok: false, changes: [] });
});

test('a copy that cannot be kept replicated says so, and the command completes it', async () => {
  const world = await populatedWorld('drbd');
  const postponed: Planner[] = [];
  await succeed(world, guestSnapshot({ postponed }));
  const { clusterXml } = world;
  world.clusterXml = clusterXml.replace(
    '</rm>',
    '<service name="snapshot-of-web" autostart="0"><script name="x" file="/x"/></service></rm>',
  );
  expect((await run(world, postponed[0] ?? expect.fail())).message).toContain('will not be replicated');
  world.clusterXml = clusterXml;
  await run(world, guestSnapshot());
  expect(world.clusterXml).toMatch(/snapshot-of-web.*\n.*web-s1/);
});

test('the advice excludes a reboot only for a guest that it would power off', async () => {
  const world = await populatedWorld('drbd');
  editGuest(world, '</name>', '</name><on_reboot>destroy</on_reboot>');
  const { message } = await succeed(world, guestSnapshot({ guests: 'all' }));
  expect(message.match(/Do not reboot \w+/g)).toEqual(['Do not reboot web']);
});

test('a change of the replication link skips a copy, and says so', async () => {
  const world = await populatedWorld('drbd');
  await succeed(world, guestSnapshot({ postponed: [] }));
  const { ok, message, changes } = await run(world, drbdSetLink('lan'), { isCopying: true });
  expect([ok, message]).toEqual([false, expect.stringContaining('web-s1 cannot be moved')]);
  expect(changes.join()).not.toContain('web-s1');
});

test('a disk that was never overwritten is not kept', async () => {
  const world = await populatedWorld();
  for (const command of [guestSnapshot({ postponed: [] }), snapshotDelete(true)])
    await succeed(world, command);
  expect(contentsOf(world, 'web-s1')).toEqual([]);
});

test('several snapshots are refused unless the pool also has room for their scratch volumes', async () => {
  const world = await populatedWorld();
  for (const { groups } of world.hosts) {
    const group = groups.get('vg0') ?? expect.fail('no pool');
    Object.assign(group, { size: group.volumes.values().reduce((sum, { size }) => sum + size, 7 * GIB) });
  }
  expect(await run(world, guestSnapshot({ guests: 'all' }))).toMatchObject({
    changes: [],
    message: expect.stringContaining('including their scratch space'),
  });
});

test.each(DESIGNS)('one command takes or deletes the snapshots of all guests (%s)', async (design) => {
  const world = await populatedWorld(design);
  await succeed(world, guestSnapshot({ guests: 'all' }));
  expect(['web-s1', 'db-s1'].map((name) => contentsOf(world, name)[0])).toEqual([COPY, COPY]);
  expect((await succeed(world, (cluster) => planSnapshotDelete(cluster, undefined))).destroys).toBe('delete');
  expect(['web-s1', 'db-s1'].flatMap((name) => contentsOf(world, name))).toEqual([]);
});

test('the failure of one guest removes its disks, and does not affect the others', async () => {
  const world = await populatedWorld();
  expect(await run(world, guestSnapshot({ guests: ['db', 'typo', 'web'], refused: 'db' }))).toMatchObject({
    ok: false,
    guests: [
      { guest: 'db', error: 'the guest is migrating' },
      { guest: 'typo', ok: false },
      { guest: 'web', ok: true },
    ],
  });
  expect(['web-s1', 'db-s1'].map((name) => contentsOf(world, name)[0])).toEqual([COPY, undefined]);
});

test('an interrupted copy of two disks cannot be reverted to, and is taken again', async () => {
  const initial = await populatedWorld('clvm');
  await succeed(initial, diskAttach('spare', 'web'));
  const { changes } = await succeed(structuredClone(initial), guestSnapshot());
  const [, , ready = ''] = new Set(changes.join().match(/snapshot-\d+\.json/g));
  expect(ready).not.toBe('');
  for (let crashAfter = 1; !changes[crashAfter - 1]?.includes(ready); crashAfter++) {
    const world = structuredClone(initial);
    await run(world, guestSnapshot(), { crashAfter });
    expect((await run(world, guestRevert())).message).toContain('is incomplete');
    await succeed(world, guestSnapshot());
    expect(contentsOf(world, 'web-s1-disk2')).toEqual([COPY.replace('vda', 'vdc')]);
  }
});

test.each([false, true])(
  'an interrupted switch can be ended in the other direction (undo: %s)',
  async (undo) => {
    const initial = await prepared();
    await succeed(initial, guestRevert(!undo));
    const { changes } = await succeed(structuredClone(initial), guestRevert(undo));
    for (let crashAfter = 1; crashAfter < changes.length; crashAfter++) {
      const world = structuredClone(initial);
      await run(world, guestRevert(undo), { crashAfter });
      for (const { args } of heldGuests(world.clusterXml)) {
        expect(restoreCommand(args)).toBe(`picket guest revert web${undo ? ' --undo' : ''}`);
        for (const other of [snapshotDelete(), guestRestore()])
          expect((await run(world, other)).message).toContain('was interrupted');
      }
      for (const next of [!undo, undo]) {
        await succeed(world, guestRevert(next));
        expect([expectOneSet(world), world.hosts[0].running.has('web')]).toEqual([!next, true]);
      }
    }
  },
);

test('a newer disk stays attached in both directions, and is never deleted with a set', async () => {
  const world = await prepared();
  await succeed(world, diskAttach('spare', 'web'));
  await succeed(world, diskGrow('web', '3G'));
  const { warnings } = await succeed(world, guestRevert());
  expect(warnings?.join()).toMatch(/from web \(3 GiB\) to web-s1 \(2 GiB\).*spare is not in the snapshot/);
  expect(sourcesOf(world)).toEqual(['/dev/drbd3', '/dev/drbd2']);
  await succeed(world, guestRevert(true));
  expect(sourcesOf(world)).toEqual(['/dev/drbd1', '/dev/drbd2']);
  expect((await succeed(world, guestRevert())).message).toContain(
    'including the writes after its earlier revert',
  );
  await succeed(world, snapshotDelete());
  expect(contentsOf(world, 'spare')).toEqual(['data of spare', 'data of spare']);
});

test('an original that Picket did not create keeps its format and its resource, and is not deleted', async () => {
  const world = await populatedWorld();
  for (const { groups } of world.hosts) groups.get('vg0')?.volumes.get('web')?.tags.splice(0);
  editGuest(world, /type=.raw./, 'type="vmdk"');
  for (const command of [guestSnapshot(), guestRevert(), guestRevert(true)]) await succeed(world, command);
  expect(world.hosts[0].definitions.get('web')).toContain('vmdk');
  await succeed(world, guestRevert());
  expect((await succeed(world, snapshotDelete())).message).toContain('remain: vg0/web');
});

test('--keep-disks makes the inactive disks available', async () => {
  const world = await prepared();
  for (const command of [guestRevert(), snapshotDelete(true), diskAttach('web', 'db')])
    await succeed(world, command);
  expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
});

test('a survivor reverts only to a current copy, and a returning or reinstalled peer gets the record', async () => {
  const world = await prepared();
  peerAway(world);
  expect(await run({ ...world, stale: ['node1'] }, guestRevert())).toMatchObject({ ok: false, changes: [] });
  await succeed(world, guestRevert());
  expect(expectOneSet(world)).toBe(true);
  peerReturns(world);
  await succeed(world, pendingRebuild());
  expect(recordOn(world.hosts[1])).toEqual(recordOn(world.hosts[0]));
  replaceServer(world);
  await succeed(world, nodeRebuild());
  world.hosts[0].files.delete(recordOn(world.hosts[0])[0]);
  await succeed(world, guestRevert(true));
  expect(expectOneSet(world)).toBe(false);
});

test('an outdated record neither switches nor deletes the disks in use', async () => {
  const world = await prepared();
  const [path, { content }] = recordOn(world.hosts[0]);
  await succeed(world, guestRevert());
  putFile(world.hosts[0].files, path.replace(/-\d+\./, '-999.'), content);
  for (const command of [guestRevert(), guestRevert(true), snapshotDelete()])
    expect(await run(world, command)).toMatchObject({ ok: false, changes: [] });
});

test('a damaged record is replaced by an intact copy, or is reported with its location', async () => {
  const world = await prepared();
  const [path, { content }] = recordOn(world.hosts[1]);
  const damaged = fc.oneof(
    fc.json(),
    fc.nat(content.length - 1).map((end) => content.slice(0, end)),
  );
  await fc.assert(fc.property(damaged, (text) => parseRecord(text) === undefined));
  putFile(world.hosts[1].files, path, '{');
  expect((await run(world, diskRemove('web-s1'))).message).toContain('belongs to the snapshot');
  await succeed(structuredClone(world), guestRevert());
  putFile(world.hosts[0].files, path, '{');
  expect((await run(world, guestRevert())).message).toContain(`${path} on node2 is damaged`);
});

test('a switch outranks the revisions that its node has missed', async () => {
  const world = await prepared();
  const [path, { content }] = recordOn(world.hosts[0]);
  for (const undo of [false, true]) await succeed(world, guestRevert(undo));
  const [missed, file] = recordOn(world.hosts[0]);
  for (const { files } of world.hosts) {
    files.delete(missed);
    putFile(files, path, content);
  }
  await succeed(world, guestRevert());
  putFile(world.hosts[1].files, missed, file.content);
  await succeed(world, guestRevert(true));
  expect(expectOneSet(world)).toBe(false);
});

test('a console whose password is no longer known listens only locally', async () => {
  const world = await populatedWorld();
  const exposed = '<graphics type="vnc" listen="0.0.0.0"/>';
  editGuest(world, '</devices>', `${exposed}</devices>`);
  await succeed(world, guestSnapshot());
  editGuest(world, exposed, '');
  expect((await succeed(world, guestRevert())).warnings?.join()).toContain('instead of 0.0.0.0');
  expect(world.hosts[0].definitions.get('web')).not.toContain('0.0.0.0');
});

test('a disk that has taken over the target of a detached one is not deleted with a set', async () => {
  const world = await populatedWorld('clvm');
  for (const command of [diskCreate('old'), diskAttach('old', 'web'), guestSnapshot()])
    await succeed(world, command);
  editGuest(world, '/old', '/spare');
  editGuest(world, /<serial>old<\/serial>/, '');
  for (const command of [guestRevert(), snapshotDelete()]) await succeed(world, command);
  expect(sourcesOf(world).join()).toContain('/spare');
  expect(contentsOf(world, 'spare')).toEqual(['data of spare']);
});
