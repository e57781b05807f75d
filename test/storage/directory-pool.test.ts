/** A pair with DRBD and a shared directory, which is not always mounted. */

import { expect, test } from 'vitest';
import { planGuestImport } from '#src/admin/storage/copies/guest-import.ts';
import { markerOf } from '#src/admin/storage/designs/directory.ts';
import { planDirectoryInit } from '#src/admin/storage/directory-init.ts';
import type { Node } from '#src/admin/storage/node.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { POOL_RECORD } from '#src/libvirt/host-paths.ts';
import { diskAttach, diskCreate, diskGrow, guestCreate, guestRemove } from './commands.ts';
import { run } from './model/run.ts';
import { putFile, type World } from './model/state.ts';
import { populatedWorld, succeed } from './worlds.ts';

const ROOT = '/nfs';

/** Returns a world with the guest nas, and with the disk data of the DRBD guest web, both in the directory. */
async function withPool(): Promise<World> {
  const world = await populatedWorld('drbd');
  for (const { files } of world.hosts) putFile(files, `${POOL_RECORD}ab`, `${ROOT}\n`);
  putFile(world.sharedFiles, markerOf(ROOT), 'ab\n');
  await succeed(world, guestCreate('nas', { pool: ROOT }));
  await succeed(world, diskAttach('data', 'web', '1G', ROOT));
  return world;
}

test.each<[string, Planner]>([
  ['disk create', diskCreate('data', '1G')],
  ['disk create --attach', diskAttach('data', 'web', '1G')],
  ['disk grow', diskGrow('data', '2G')],
  ['guest import', (cluster) => planGuestImport(cluster, 'nas', { ifNeeded: true })],
])('%s does not mistake an unmounted pool for a missing disk', async (_, command) => {
  const world = await withPool();
  world.sharedFiles.clear();
  expect(await run(world, command)).toMatchObject({
    ok: false,
    message: expect.stringContaining(`${ROOT} is not mounted`),
    changes: [],
  });
});

test('guest remove says that data may remain in a directory that is not mounted', async () => {
  const world = await withPool();
  world.sharedFiles.clear();
  expect((await succeed(world, guestRemove('nas'))).message).toContain(
    `Any disks that it has in ${ROOT} remain`,
  );
});

test('another pool can be selected while the directory is not mounted', async () => {
  const world = await withPool();
  world.sharedFiles.clear();
  await succeed(world, guestCreate('new', { pool: 'vg0' }));
  expect(world.hosts[0].resources.has('new')).toBe(true);
});

test('a repeated attachment with another pool is refused', async () => {
  const world = await withPool();
  expect((await succeed(world, diskAttach('data', 'web', '1G', ROOT))).changes).toEqual([]);
  expect((await run(world, diskAttach('data', 'web', '1G', 'vg0'))).message).toContain(`exists in ${ROOT}`);
});

test.each([
  ['nfs4', 'virt_use_nfs --> off\n', ['node2: setsebool -P virt_use_nfs on']],
  ['nfs', 'virt_use_nfs --> off\n', ['node2: setsebool -P virt_use_nfs on']],
  ['nfs4', 'virt_use_nfs --> on\n', []],
  ['nfs4', '', []],
  ['ceph', 'virt_use_nfs --> off\n', []],
])('disk init on %s, where getsebool prints %j on node2, runs %j', async (type, output, expected) => {
  const commands: string[] = [];
  const withSelinux = (node: Node): Node => ({
    ...node,
    async attempt(argv) {
      if (argv[0] === 'getsebool')
        return { code: 0, stdout: node.name === 'node2' ? output : 'virt_use_nfs --> on\n', stderr: '' };
      return argv[0] === 'stat' ? { code: 0, stdout: '', stderr: '' } : node.attempt(argv);
    },
    async run(argv) {
      if (argv[0] === 'findmnt') return `${type}\n`;
      if (argv[0] !== 'setsebool') return node.run(argv);
      commands.push(`${node.name}: ${argv.join(' ')}`);
      return '';
    },
  });
  await succeed(await populatedWorld('drbd'), async (cluster) => {
    const plan = await planDirectoryInit({ ...cluster, nodes: cluster.nodes.map(withSelinux) }, ROOT, {
      sshKeys: false,
    });
    // The model cannot test locks and permissions.
    return { ...plan, steps: plan.steps.filter(({ changesNothing }) => !changesNothing) };
  });
  expect(commands).toEqual(expected);
});
