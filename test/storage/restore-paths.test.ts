/** `picket guest restore --disk`. */
import { expect, test } from 'vitest';
import type { RestoreRequest } from '#src/admin/backup/restore/guest-restore.ts';
import { success } from '#src/admin/storage/plan.ts';
import { missingMedia } from '#src/admin/storage/rebuild-settings.ts';
import { diskElement, domainXml, guestRestore } from './copies.ts';
import { run } from './model/run.ts';
import { diskPathOf, GIB, putFile, type World } from './model/state.ts';
import { bareWorld, populatedWorld, succeed } from './worlds.ts';

const restoreTo = (path: string, request: RestoreRequest = {}) =>
  guestRestore({ disk: [{ target: 'vda', path }], ...request });

function withStorage(world: World): World {
  putFile(world.sharedFiles, '/nfs/other.raw', 'data');
  for (const [name, content, size] of [
    ['empty', 'zeros', GIB],
    ['full', 'data', GIB],
    ['taken', 'data', GIB],
    ['small', 'zeros', 512],
  ] as const)
    world.sharedFiles.set(`/dev/san/${name}`, { content, size, mode: 0o600 });
  world.hosts[1].definitions.set('other', domainXml('other', diskElement('vda', '/dev/san/taken')));
  return world;
}

test('without a pool, the error names the option for each disk', async () => {
  const world = bareWorld();
  for (const { groups } of world.hosts) groups.clear();
  for (const request of [{}, { disk: [{ target: 'vda', path: '/nfs/a' }] }]) {
    const { message } = await run(world, guestRestore(request, { targets: ['vda', 'vdb'] }));
    expect(message).toContain('--disk vda=PATH --disk vdb=PATH');
  }
});

test.each([
  ['/nfs/other.raw', true, 'already exists'],
  ['/missing/web.raw', true, 'is not a directory'],
  ['/etc/web.raw', true, '/etc is not the same directory'],
  ['/dev/san/full', false, 'specify --overwrite'],
  ['/dev/san/small', true, 'Specify a larger device'],
  ['/dev/san/missing', true, 'is not a block device'],
  ['/dev/san/taken', true, 'used by the guest other'],
  ['/dev/drbd1', true, 'used by the guest web'],
  ['/dev/vg0/spare', true, 'used by the disk spare'],
  ['/dev/sdb', true, 'used by the volume group vg0'],
])('%s is not written', async (path, overwrite, refusal) => {
  const world = withStorage(await populatedWorld());
  const before = structuredClone(world);
  expect((await run(world, restoreTo(path, { overwrite }))).message).toContain(refusal);
  expect(world).toEqual(before);
});

test.each([
  ['recovery', '/dev/san/empty', {}],
  ['clone', '/dev/san/full', { as: 'copy', overwrite: true }],
  ['rollback', '/nfs/web.raw', {}],
])(
  'a %s to %s can be repeated after any interruption, and never overwrites a guest that has run',
  async (kind, path, request: RestoreRequest) => {
    const initial = withStorage(bareWorld());
    if (kind !== 'recovery') await succeed(initial, restoreTo('/nfs/first.raw'));
    const [command, name] = [restoreTo(path, request), request.as ?? 'web'];
    const { changes } = await succeed(structuredClone(initial), command);
    for (let crashAfter = 1; crashAfter <= changes.length; crashAfter++) {
      const world = structuredClone(initial);
      const [host] = world.hosts;
      await run(world, command, { crashAfter });
      const hasRun = host.running.has(name) && diskPathOf(host.definitions.get(name)) === path;
      if (hasRun) Object.assign(world.sharedFiles.get(path) ?? {}, { content: 'later writes' });
      const repeated = await run(world, command);
      const { ok, message } = repeated.message.includes('specify --overwrite')
        ? await run(world, restoreTo(path, { ...request, overwrite: true }))
        : repeated;
      expect(ok || hasRun || message.includes('run: picket enable'), message).toBe(true);
      expect(diskPathOf(host.definitions.get(name))).toBe(path);
      expect(world.sharedFiles.get(path)?.content).toBe(hasRun ? 'later writes' : 'copy of vda.qcow2');
    }
  },
);

test('the disk of a guest whose rollback was interrupted is still in use', async () => {
  const world = withStorage(bareWorld());
  await succeed(world, restoreTo('/dev/san/empty'));
  const { changes } = await succeed(structuredClone(world), restoreTo('/nfs/web.raw'));
  const crashAfter = changes.findIndex((change) => change.includes('virsh define'));
  await run(world, restoreTo('/nfs/web.raw'), { crashAfter });
  expect(world.hosts[0].definitions.has('web')).toBe(false);
  const { message } = await run(world, restoreTo('/dev/san/empty', { as: 'copy', overwrite: true }));
  expect(message).toContain('used by the guest web');
});

test.each(['/dev/san/empty', '/nfs/web.raw'])(
  'a stale reservation of %s does not replace --overwrite',
  async (path) => {
    const world = withStorage(bareWorld());
    const failed = await run(world, guestRestore({ disk: [{ target: 'vda', path }] }, { damaged: 'vda' }));
    Object.assign(world.sharedFiles.get(path) ?? {}, { content: 'newer data' });
    const { message } = await run(world, restoreTo(path));
    expect(world.sharedFiles.get(path)?.content).toBe('newer data');
    expect(message).toMatch(/interrupted.*specify --overwrite/);
    expect(failed.message).toContain('--overwrite');
    const { destroys, warnings } = await succeed(world, restoreTo(path, { overwrite: true }));
    expect([destroys, warnings?.[0]]).toEqual(['web', `All data on ${path} will be lost.`]);
  },
);

test('the command that a failed restore prints replaces only what that run has written', async () => {
  const world = withStorage(bareWorld());
  const failing =
    (disk: NonNullable<RestoreRequest['disk']>): ReturnType<typeof guestRestore> =>
    async (cluster) => {
      const plan = await guestRestore({ disk }, { targets: disk.map(({ target }) => target) })(cluster);
      const copied = plan.steps.findIndex(({ text }) => text.startsWith('Copy disk')) + 1;
      const failure = { text: 'Shut down', run: () => Promise.reject(new Error('timeout')) };
      return { ...plan, steps: [...plan.steps.slice(0, copied), failure] };
    };
  const vda = { target: 'vda', path: '/nfs/web.raw' };
  const mixed = await run(structuredClone(world), failing([vda, { target: 'vdb', path: '/dev/san/empty' }]));
  expect(mixed.message).toMatch(/would also erase \/dev\/san\/empty.\n.*vdb=\/dev\/san\/empty$/);
  expect((await run(world, failing([vda]))).message).toMatch(/--disk vda=\/nfs\/web.raw --overwrite$/);
  await succeed(world, restoreTo(vda.path, { overwrite: true }));
});

test('a restore of a damaged backup does not advise the same backup', async () => {
  const disk = [{ target: 'vda', path: '/nfs/web.raw' }];
  const { message } = await run(withStorage(bareWorld()), guestRestore({ disk }, { damaged: 'vda' }));
  expect(message).toMatch(/run: picket guest list-backups web.*$/);
  expect(message).not.toContain('picket guest restore');
});

test('a rebuild does not copy a stale reservation', async () => {
  const world = bareWorld();
  putFile(world.hosts[1].files, '/var/lib/libvirt/images/picket/.restoring-0', 'tag');
  const { changes } = await succeed(world, async ({ nodes, local }) => ({
    steps: await missingMedia(nodes, local),
    result: success(''),
  }));
  expect(changes).toEqual([]);
});

test.each([
  ['xen', undefined, /virsh define \S+\n {2}picket guest add web/],
  ['xen', '', /picket disable service:web\n.*guest edit web --file \S+\n.*picket enable/],
  ['kvm', ' xmlfile="/etc/web.xml"', /picket disable service:web\n.*cp .* \/etc\/web.xml/],
  ['kvm', ' path="/etc/guests"', /replace the file of web in \/etc\/guests/],
])(
  '--disks-only restores a %s guest (%s), without libvirt and cluster.xml',
  async (type, setting, commands) => {
    const world = withStorage(setting === undefined ? bareWorld() : await populatedWorld());
    world.clusterXml = world.clusterXml.replace('<vm name="web"', `$&${setting}`);
    const contents = { edit: (text: string) => text.replace("'kvm'", `'${type}'`) };
    const only = (path: string, overwrite = false) =>
      guestRestore({ disksOnly: true, disk: [{ target: 'vda', path }], overwrite }, contents);
    expect((await run(world, guestRestore({}, contents))).message).toContain('--disks-only --disk vda=PATH');
    const { message, changes } = await succeed(world, only('/nfs/web.raw'));
    expect(message).toMatch(commands);
    expect(changes.join()).not.toMatch(/: (virsh|picket) /);
    expect(world.sharedFiles.get('/nfs/web.raw')?.content).toBe('copy of vda.qcow2');
    for (const { files } of world.hosts)
      expect(diskPathOf(files.get(/\S+domain\.xml/.exec(message)?.[0] ?? '')?.content)).toBe('/nfs/web.raw');
    for (const refused of [only('/nfs/web.raw', true), only('/dev/san/taken', true), only('/dev/san/full')])
      expect(await run(world, refused)).toMatchObject({ ok: false, changes: [] });
    expect((await succeed(world, only('/dev/san/full', true))).destroys).toBe('web');
  },
);
