/** The place and the size of the scratch space, and the removal of its volumes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Context } from '#src/admin/backup/source/context.ts';
import { runFile } from '#src/admin/backup/source/protocol.ts';
import { guard } from '#src/admin/backup/source/release.ts';
import { exportRunning } from '#src/admin/backup/source/running.ts';
import { openScratch } from '#src/admin/backup/source/scratch.ts';
import { removeUnusedScratch } from '#src/admin/backup/source/scratch-volume.ts';
import { agent, disk, Host, ok, REQUEST, SCRATCH_FILE } from './host.ts';

const GIB = 2 ** 30;
const POOLED = { ...REQUEST, preferPool: true };
const NAME = `picket-scratch+0000aaaa+${process.pid}`;
const DRBD = 'drbd0 disk\nvg0-db lvm\nsdb disk';

type Row = Readonly<Record<string, string>>;
const group = (name: string, gib: number, more: Row = {}): Row => ({
  vg_name: name,
  vg_free: String(gib * GIB),
  vg_tags: '',
  vg_shared: '0',
  ...more,
});
const volume = (more: Row): Row => ({
  vg_name: 'vg0',
  lv_name: 'picket-scratch+0000aaaa+20',
  lv_tags: 'picket_scratch',
  lv_host: 'n1',
  ...more,
});

/** A host with LVM, whose guest has two disks of `gib` in total. A failing program recovers after 2 s. */
function pool({
  gib = 20,
  stack = DRBD,
  groups = [group('vg0', 1_000)],
  volumes = [] as Row[],
  failing = '',
  hanging = '',
} = {}) {
  const host = new Host({
    devices: disk('vda') + disk('vdb') + agent(),
    files: {
      '/sbin/lvm': '',
      '/proc/sys/kernel/hostname': 'n1\n',
      '/proc/sys/kernel/random/boot_id': '0000aaaa-1111\n',
      '/proc/10/fd/17': '',
      [runFile('web', 'lock')]: '',
      '/proc/11/fd/0': '',
      '/run/libvirt/qemu/db.pid': '9',
    },
    links: { '/proc/10/fd/17': runFile('web', 'lock') },
    replies: { domblkinfo: ok(`Capacity: ${(gib * GIB) / 2}\n`) },
  });
  /** The programs that ran while a migration would have waited. */
  const blocking: string[] = [];
  let expire = (): void => {};
  const context: Context = {
    ...host.context,
    clock: {
      ...host.context.clock,
      after(delay, callback) {
        // Pauses pass immediately, but a timeout requires a hanging program.
        if (delay < 10_000) return host.context.clock.after(delay, callback);
        expire = callback;
        return () => {};
      },
    },
    unlock: async () => void host.commands.push('unlock'),
    async runProgram(argv, { onLine, signal } = {}) {
      const [program = '', ...args] = String(argv.at(-1))
        .replaceAll(/^lvm | \|\|.*/g, '')
        .split(' ');
      const value = (option: string): string => args[args.indexOf(option) + 1] ?? '';
      const last = args.at(-1) ?? '';
      host.commands.push(program);
      if ((host.record?.phase ?? 'over') !== 'over') blocking.push(program);
      if (program === hanging) expire();
      signal?.throwIfAborted();
      if (program === failing && host.now < 2_000) return { code: 1, reason: 'I/O error' };
      if (program === 'lsblk') onLine?.(stack);
      if (/^(vg|lv)s$/.test(program)) onLine?.(JSON.stringify({ report: [{ vg: groups, lv: volumes }] }));
      if (program === 'lvcreate')
        volumes.push(
          volume({
            vg_name: last,
            lv_name: value('--name'),
            lv_tags: value('--addtag'),
            size: value('--size'),
          }),
        );
      if (program === 'lvremove')
        volumes.splice(
          volumes.findIndex((one) => last === `${one['vg_name']}/${one['lv_name']}`),
          1,
        );
      if (program === 'mount')
        for (const root of ['', '/proc/9/root']) host.files.set(`${root}${last}/lost+found`, '');
      return { code: 0, reason: '' };
    },
  };
  return { host, context, volumes, blocking };
}

test('LVM runs after the guard has started, and never while a thaw or a migration would wait', async () => {
  const { host, context, volumes, blocking } = pool();
  expect((await exportRunning(context, POOLED)).export.warnings).toEqual([]);
  expect(host.record?.scratchFiles).toEqual(Array(2).fill(expect.stringContaining(`/run/${NAME}/`)));
  await guard('db', async () => context);
  expect(host.commands.join()).toMatch(/^backup-helper.*lvcreate.*domjobabort.*unlock,lvs.*lvremove$/);
  expect([volumes, blocking]).toEqual([[], []]);
});

test.each([
  ['DRBD', DRBD, 'vg0'],
  ['a shared volume on DRBD', `shared-db lvm\n${DRBD}`, 'vg0'],
  ['DRBD on a partition', 'drbd0 disk\nsdb1 part', 'owned'],
  ['a SAN', 'san-db lvm\nsdc disk', 'owned'],
])('the scratch volume for a disk on %s is local', async (_, stack, expected) => {
  const tagged = { vg_tags: 'picket' };
  const groups = [
    group('vg0', 100),
    group('owned', 200, tagged),
    group('san', 900),
    group('shared', 900, { ...tagged, vg_shared: '1' }),
  ];
  const { context, volumes } = pool({ stack, groups });
  await openScratch(context, POOLED);
  expect(volumes).toMatchObject([{ vg_name: expected }]);
});

test('any name of a group is recognized', async () => {
  const names = fc.stringMatching(/^[a1_][a1_.+-]{0,6}$/);
  await fc.assert(
    fc.property(names, names, async (vg, lv) => {
      const mapped = [vg, lv].map((name) => name.replaceAll('-', '--')).join('-');
      const { context, volumes } = pool({ stack: `drbd7 disk\n${mapped} lvm`, groups: [group(vg, 100)] });
      await openScratch(context, POOLED);
      expect(volumes).toMatchObject([{ vg_name: vg }]);
    }),
  );
});

test.each([
  [20, 1_000, 21.0625, 16],
  [20, 32, 8, 4_096],
  [4_096, 2_048, 512, 4_096],
  [4_096, 400, 100, 4_096],
])(
  '%i GiB of disks with %i GiB free get %d GiB, of which %i MiB must stay free',
  async (gib, free, size, reserve) => {
    const { host, context, volumes } = pool({ gib, groups: [group('vg0', free)] });
    const source = await exportRunning(context, POOLED);
    expect(volumes).toMatchObject([{ size: `${size * GIB}b` }]);
    host.space.bavail = reserve;
    await source.poll();
    host.space.bavail--;
    await expect(source.poll()).rejects.toThrow('almost full');
  },
);

test.each<[Parameters<typeof pool>[0], string]>([
  [{ groups: [group('vg0', 31)] }, 'has 31 GiB free, but 32 GiB is required'],
  [{ groups: [group('vg0', 100)], gib: 4_096 }, 'has 100 GiB free'],
  [{ failing: 'vgs' }, 'vgs failed: I/O error'],
  [{ failing: 'lvcreate' }, 'lvcreate failed'],
  [{ failing: 'mkfs.ext4' }, 'mkfs.ext4 failed'],
  [{ failing: 'mount' }, 'mount failed'],
  [{ hanging: 'lvs' }, 'lvs timed out'],
  [{ hanging: 'lvcreate' }, 'lvcreate timed out'],
])('with %j, the directory is used with a warning', async (setup, warning) => {
  const { host, context, volumes } = pool(setup);
  expect((await exportRunning(context, POOLED)).export.warnings).toEqual([expect.stringContaining(warning)]);
  expect(host.record?.scratchFiles).toContain(SCRATCH_FILE);
  await guard('db', async () => context);
  expect(volumes).toEqual([]);
});

test('a mount that does not reach QEMU is not used', async () => {
  const { host, context } = pool();
  host.files.set('/run/libvirt/qemu/db.pid', '8');
  expect((await openScratch(context, POOLED)).directory).toBe('/scratch');
});

test.each([
  ['a chosen directory', REQUEST, 'vg0'],
  ['a dry run', { ...POOLED, dryRun: true }, 'vg0'],
  ['a node without a pool', POOLED, 'system'],
])('%s gets neither a volume nor a warning', async (_, request, name) => {
  const { context, volumes } = pool({ groups: [group(name, 1_000)] });
  expect([(await exportRunning(context, request)).export.warnings, volumes]).toEqual([[], []]);
});

test.each<[string, Row, boolean]>([
  ['whose helper has exited', {}, true],
  ['whose process has no lock', { lv_name: 'picket-scratch+0000aaaa+11' }, true],
  ['of an earlier boot', { lv_name: 'picket-scratch+0000bbbb+10' }, true],
  ['of a running helper', { lv_name: 'picket-scratch+0000aaaa+10' }, false],
  ['of another host', { lv_host: 'n2' }, false],
  ['without the tag', { lv_tags: '' }, false],
  ['that was renamed', { lv_name: 'picket-scratch+0000aaaa+20.keep' }, false],
])('the next backup and a volume %s', async (_, fields, isRemoved) => {
  const old = volume(fields);
  const { context, volumes } = pool({ volumes: [old] });
  await openScratch(context, POOLED);
  expect(volumes.includes(old)).toBe(!isRemoved);
});

test('a volume that is still open is reported by the next backup, and removed by the guard later', async () => {
  const { context, volumes } = pool({ volumes: [volume({})], failing: 'lvremove' });
  expect((await openScratch(context, POOLED)).warnings).toEqual([
    expect.stringContaining('vg0/picket-scratch+'),
  ]);
  await removeUnusedScratch(context);
  expect(volumes).toEqual([]);
});
