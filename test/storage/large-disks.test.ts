/** The work of the storage commands that grows with the size of a disk. */
import { expect, test } from 'vitest';
import { createNode } from '#src/admin/storage/node.ts';
import { zeroVolume } from '#src/admin/storage/zeroing.ts';
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type { Clock } from '#src/base/ports.ts';
import type { RemoteHost } from '#src/base/remote-port.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { DrbdDefinition } from '#src/drbd/definitions.ts';
import { resyncLimit, resyncOptions } from '#src/drbd/resync-rate.ts';
import { resyncNotes } from '#src/views/doctor/resync-rate.ts';
import { diskCreate, diskGrow, diskRemove } from './commands.ts';
import { demote, promote } from './model/drbd.ts';
import { volumeAt } from './model/lvm.ts';
import { connectedReplicas, resize } from './model/replication.ts';
import { run } from './model/run.ts';
import { GIB, putFile, type World } from './model/state.ts';
import { contentsOf, cutLink, exposedIn, populatedWorld, succeed } from './worlds.ts';

const zeroings = (changes: readonly string[]): readonly number[] =>
  changes.flatMap((line) => /blkdiscard .*--length (\d+)/.exec(line)?.slice(1) ?? []).map(Number);

test.each<[string, (world: World) => void, string]>([
  ['a linear volume', () => {}, '+5G'],
  ['a volume whose previous and new metadata overlap', () => {}, '+1M'],
  ['a RAID volume', (world) => Object.assign(world, { segmentType: 'raid1' }), '+1G'],
  ['a thin volume', (world) => Object.assign(world, { segmentType: 'thin' }), '+1G'],
  ['a volume of DRBD 9', (world) => Object.assign(world, { drbdVersion: 9 }), '+1G'],
  [
    'a volume that an operator has extended',
    (world) => {
      const volume = volumeAt(world, world.hosts[1], 'vg0/web');
      volume.stale = [{ start: volume.size, end: 9 * GIB, kind: 'deleted data' }];
      volume.size = 9 * GIB;
    },
    '+1G',
  ],
])('growing %s exposes no old data', async (_name, prepare, size) => {
  const world = await populatedWorld();
  prepare(world);
  await succeed(world, diskGrow('web', size));
  expect(exposedIn(world, 'web')).toEqual([]);
  expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
});

test('a thin volume does not grow unless its pool zeroes new blocks', async () => {
  const world: World = { ...(await populatedWorld()), segmentType: 'thin', skipsZeroing: true };
  expect(await run(world, diskGrow('web', '+1G'))).toMatchObject({
    ok: false,
    changes: [],
    message: expect.stringContaining('lvchange --zero y vg0/pool'),
  });
});

test('a guest that has migrated during the zeroing is resized on its new node', async () => {
  const world = await populatedWorld();
  const [source, target] = world.hosts;
  function observe(): void {
    if (!source.running.delete('web')) return;
    demote(world, source, 'web');
    promote(world, target, 'web');
    target.running.set('web', 2 * GIB);
  }
  expect(await run(world, diskGrow('web', '3G'), { observe })).toMatchObject({ ok: true });
  expect(target.running.get('web')).toBeGreaterThanOrEqual(3 * GIB);
});

test('DRBD 9 resyncs only one block', async () => {
  const world: World = { ...(await populatedWorld()), drbdVersion: 9 };
  const size = connectedReplicas(world, 'web')[0]?.metadata.size ?? 0;
  const { changes } = await succeed(world, diskGrow('web', '9G'));
  expect(changes.filter((line) => / resize (?!.*--assume-clean)/.test(line))).toEqual([
    expect.stringContaining(`--size=${(size + 4096) / 512}s`),
  ]);
  expect(world.hosts[0].running.get('web')).toBeGreaterThanOrEqual(9 * GIB);
});

test('a shared volume is extended on the node to which it has moved during the zeroing', async () => {
  const world = await populatedWorld('clvm');
  const volume = volumeAt(world, world.hosts[0], 'shared/web');
  const observe = (): void => void Object.assign(volume, { activeOn: ['node2'] });
  const { changes } = await run(world, diskGrow('web', '3G'), { observe });
  expect(changes).toContainEqual(expect.stringContaining('node2: lvm lvextend'));
  expect(volume).toMatchObject({ size: 3 * GIB, stale: [] });
});

test('nothing is zeroed once DRBD has grown automatically', async () => {
  const world = await populatedWorld();
  function observe(): void {
    if (!world.hosts[0].files.has('/run/picket-drbd-superblock')) return;
    const both = connectedReplicas(world, 'web');
    for (const { resource } of both) resource.limit = undefined;
    resize(both);
  }
  expect((await run(world, diskGrow('web', '3G'), { observe })).message).toContain(
    'size of DRBD web changed',
  );
  expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
});

test('zeroed space is kept if the link fails, and can be used or removed afterward', async () => {
  const world = await populatedWorld();
  const { message } = await run(world, diskGrow('web', '9G'), { observe: () => cutLink(world) });
  expect(message).toContain('web is disconnected');
  world.isLinkUp = true;
  await succeed(world, diskCreate('new'));
  const abandoned = structuredClone(world);
  await succeed(abandoned, diskRemove('web.growing'));
  expect(contentsOf(abandoned, 'web.growing')).toEqual([]);
  const { changes } = await succeed(world, diskGrow('web', '9G'));
  expect(Math.max(...zeroings(changes))).toBeLessThan(GIB / 100);
  expect(exposedIn(world, 'web')).toEqual([]);
});

test('a blocked port is detected before the disk is zeroed', async () => {
  const world = await populatedWorld();
  world.blocked = '198.51.100.';
  const { message, changes } = await run(world, diskCreate('new', '50G'));
  expect(message).toContain('Allow TCP port');
  expect(Math.max(...zeroings(changes))).toBeLessThan(GIB / 100);
});

test('zeroing reports the time remaining', async () => {
  let now = 0;
  const host: Pick<RemoteHost, 'run'> = {
    async run(argv) {
      if (argv[0] === 'blkdiscard') now += (10_000 * Number(argv.at(-2))) / GIB;
      return { code: 0, stdout: '', stderr: '' };
    },
  };
  const node = createNode({ name: 'n1' } as NodeConfig, host as RemoteHost);
  const lines: string[] = [];
  await zeroVolume({ now: () => now } as Clock, node, 'vg0/web', {
    end: 4 * GIB,
    report: (line) => lines.push(line),
  });
  expect(lines).toHaveLength(3);
  expect(lines[0]).toBe('25 % of 4 GiB, 102.4 MiB/s, 30 s remaining');
});

test.each([
  [-1, '', /c-max-rate 119M;.*max-buffers 10240;/s],
  [10_000, '', /c-max-rate 1192M;.*max-buffers 92160;/s],
  [100_000, '', /c-max-rate 4096M;.*max-buffers 131072;/s],
  [
    1_000,
    'disk { c-max-rate 50M; } net { max-buffers 8000; }',
    /^(?!.*(c-max-rate|max-buffers|al-extents)).*c-min-rate/s,
  ],
  [100, '', /c-fill-target 100k;.*al-extents 1237;/],
  [1_000, '', /c-fill-target 1M;.*al-extents 3570;/],
  [10_000, '', /al-extents 6433;/],
  [1_000, 'disk { al-extents 1237; }', /^(?!.*al-extents).*c-min-rate/s],
  [1_000, 'net { ping-timeout 10; }', /timeout 45; ko-count 2;/],
  [1_000, 'net { timeout 100; }', /^(?!.*ko-count)/s],
  [1_000, 'disk { c-plan-ahead 0; }', /^(?!.*-rate).*max-buffers/s],
])(
  'the resync rate follows a link of %i Mbit/s and the settings "%s"',
  async (linkSpeed, common, expected) => {
    const world = { ...(await populatedWorld()), linkSpeed };
    putFile(world.hosts[0].files, '/etc/drbd.d/global_common.conf', `common { ${common} }`);
    await succeed(world, diskCreate('new'));
    expect(world.hosts[1].files.get('/etc/drbd.d/new.res')?.content).toMatch(expected);
  },
);

function notesFor(speeds: readonly number[], { disk, net }: ReturnType<typeof resyncOptions>) {
  const options = [...disk.map((one) => `disk/${one}`), ...net.map((one) => `net/${one}`)];
  const connections = [new Map(options.map((one) => one.slice(0, -1).split(' ') as [string, string]))];
  const limit = resyncLimit({ version: 8, connections } as unknown as DrbdDefinition);
  const defaultActivityLog = !connections[0]?.has('disk/al-extents');
  const nodes = speeds.map((linkSpeed, index) => ({
    node: `n${index + 1}`,
    look: { host: { backingDisks: [{ resource: 'web', defaultActivityLog, resync: { limit, linkSpeed } }] } },
  }));
  return resyncNotes({ nodes } as unknown as DoctorResult);
}

function withDefaultLog({ disk, net }: ReturnType<typeof resyncOptions>) {
  return { disk: disk.filter((option) => !option.startsWith('al-extents')), net };
}

test.each([1_000, 10_000, 100_000])('doctor suggests settings that fill a link of %i Mbit/s', (speed) => {
  const suggested = resyncOptions(speed);
  expect(notesFor([speed, 100_000], { disk: [], net: [] })).toMatchObject([
    {
      text: expect.stringContaining('resync of web to 40 MiB/s'),
      // This remedy is applied while the guests run, so it must not resize the activity log.
      remedies: [expect.stringContaining(`disk { ${withDefaultLog(suggested).disk.join(' ')} }`)],
    },
  ]);
  expect(notesFor([speed, 100_000], suggested)).toEqual([]);
});

test.each([
  [100, []],
  [1_000, [{ remedies: [expect.stringMatching(/picket standby .* add disk \{ al-extents 3570; \} to/)] }]],
])('doctor suggests a larger activity log only if a link of %i Mbit/s can resync it', (speed, notes) => {
  expect(notesFor([speed, 100_000], withDefaultLog(resyncOptions(speed)))).toMatchObject(notes);
});
