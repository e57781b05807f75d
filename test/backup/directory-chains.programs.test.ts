/** Chains of incremental backups in a real directory. qemu-nbd provides the bitmaps, and qemu-img checks the overlays. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { DEFINITION_FILE } from '#src/admin/backup/manifest.ts';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import type { Amounts, Basis } from '#src/admin/backup/store.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { createDice } from '#src/sim/random.ts';
import { must } from '#test/lab/run.ts';
import { backUp, DEFINITION, DESCRIPTION, expire, OWN, scratchDirectory, writeDisk } from './fixtures.ts';

const ORIGIN = { ...DESCRIPTION, ...OWN };
const CLUSTER = 1 << 16;
const SIZE = 16 * MIB + 512;

async function setUp(virtualSize = SIZE, hasBitmap = true) {
  const [home, directory] = [scratchDirectory(), scratchDirectory()];
  const store = openStore(directory);
  const shell = (script: string): Promise<string> => must(['sh', '-ec', script], { cwd: home });
  await shell(`qemu-img create -f qcow2 disk ${virtualSize}; qemu-img bitmap --add disk changes`);
  let day = 10;
  const amounts: Amounts[] = [];
  const nextTime = (): string => `2026-01-${day++}T02:00:00.000Z`;

  async function begin(count = 100, origin = ORIGIN) {
    const writer = await store.begin('web0', origin.cluster);
    const increments = writer.increments ?? expect.unreachable();
    const basis = await increments.findBasis(origin, count);
    return { writer, increments, basis, [Symbol.asyncDispose]: writer.discard };
  }

  /** Applies the commands of qemu-io, and backs the disk up. */
  async function save(
    commands = [`write -P ${day} ${day}k 100k`],
    beforeCommit = async (): Promise<void> => {},
  ): Promise<string> {
    await shell(
      `rm -f pid; qemu-img bitmap --clear disk changes; qemu-io -d unmap ${commands.map((one) => `-c '${one}'`).join(' ')} disk`,
    );
    const disk = {
      target: 'vda',
      virtualSize,
      socket: `${home}/socket`,
      exportName: '',
      ...(hasBitmap && { bitmap: 'changes' }),
    };
    const server = spawn('qemu-nbd', ['-rt', '-B', 'changes', '-k', disk.socket, '--pid-file=pid', 'disk'], {
      cwd: home,
    });
    const exited = once(server, 'exit');
    try {
      await expect.poll(() => existsSync(`${home}/pid`), { interval: 5 }).toBe(true);
      await using begun = await begin();
      const { writer, increments, basis } = begun;
      await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
      if (basis.parent) amounts.push(await increments.addChanges(disk, basis.parent));
      else await writer.addDisk(disk);
      await beforeCommit();
      const time = nextTime();
      return (await writer.commit({ ...ORIGIN, time, tracking: { id: time, sequence: basis.sequence } }))
        .source;
    } finally {
      server.kill('SIGKILL');
      await exited;
    }
  }

  return {
    directory,
    store,
    shell,
    save,
    amounts,
    chain: async () => [await save(), await save(), await save()] as const,
    independent: async () => (await backUp(store, [], { ...OWN, time: nextTime() })).source,
    async basis(count?: number, origin?: typeof ORIGIN): Promise<Basis> {
      await using begun = await begin(count, origin);
      return begun.basis;
    },
    /** Rejects unless the backup has the present content of the disk. */
    async restore(source: string): Promise<void> {
      const backup = await openBackup(source);
      for (const disk of backup.manifest.disks)
        await backup.copyDisk(disk, writeDisk(`${home}/restored`, virtualSize));
      await shell('qemu-img compare -F raw disk restored');
    },
  };
}

test.each([
  [SIZE, true],
  [2 ** 42, true],
  [SIZE, false],
  [2 ** 38, false],
])(
  'an overlay of %d bytes hides zeroed ranges, and can be moved with its parent (bitmap: %s)',
  async (size, hasBitmap) => {
    const { directory, store, shell, save, restore } = await setUp(size, hasBitmap);
    const full = await save(['write -P 1 0 4M']);
    const changes = [
      'discard 1M 1M',
      'write -z 3M 100k',
      'write -P 2 5M 10M',
      `write -P 3 ${size - 512} 512`,
    ];
    const name = basename(await save(changes));
    expect(await store.list()).toMatchObject([{ parent: undefined }, { parent: full }]);
    const unchanged = basename(await save(['flush']));
    renameSync(`${directory}/web0`, `${directory}/moved`);
    for (const path of [name, unchanged].map((one) => `${directory}/moved/${one}/vda.qcow2`))
      expect(
        await shell(`qemu-img check ${path}; qemu-img compare disk ${path}; qemu-img info ${path}`),
      ).toContain('backing file format: qcow2');
    await restore(`${directory}/moved`);
  },
);

test('a comparison stores exactly the clusters that differ from the whole chain', async () => {
  const { save, amounts, restore } = await setUp(2 ** 30, false);
  const dice = createDice(1);
  // The clusters lie around the end of the first L2 table. With few patterns, many writes change nothing.
  const model = Array.from({ length: 48 }, () => 0);
  for (let round = 0; round < 5; round++) {
    const before = [...model];
    const commands = Array.from({ length: 30 }, () => {
      const [index, byte] = [dice.below(model.length), dice.below(3)];
      model[index] = byte;
      const kind = byte === 0 ? dice.pick(['discard', 'write -z', 'write -P 0']) : `write -P ${byte}`;
      return `${kind} ${510 * MIB + index * CLUSTER} ${CLUSTER}`;
    });
    await restore(await save(commands));
    if (round === 0) continue;
    const changed = model.filter((byte, index) => byte !== before[index]);
    expect(amounts.at(-1)?.bytesChanged).toBe(changed.length * CLUSTER);
    expect(amounts.at(-1)?.bytesRead).toBeLessThanOrEqual(model.length * CLUSTER);
  }
});

test.each([
  ['rm -r $1', 'is missing or was replaced'],
  ['mv $1 outside; ln -s $PWD/outside $1', 'is missing or was replaced'],
  ['rm $1/SHA256SUMS; sed -i \'s/"id": "/&x/\' $1/manifest.json', 'is missing or was replaced'],
  ['truncate -s -1 $1/vda.qcow2', 'bytes instead of'],
  ['qemu-img rebase -u -F qcow2 -b $PWD/disk $1/vda.qcow2', 'refers to a backing file'],
  ['qemu-img rebase -u -F qcow2 -b $PWD/disk $2/vda.qcow2', 'does not have the backing file'],
])('after %s, the chain is neither restored nor extended', async (script, problem) => {
  const { shell, chain, basis, restore } = await setUp();
  const [first, second, third] = await chain();
  await shell(`set ${first} ${second}; ${script}`);
  await expect(restore(third)).rejects.toThrow(problem);
  expect(await basis()).toMatchObject({ reason: expect.stringContaining(problem) });
});

test('a modified image ends the chain, and so does silent damage once it is verified', async () => {
  const { store, shell, chain, basis, restore } = await setUp();
  const [first, , third] = await chain();
  const image = `${first}/vda.qcow2`;
  await shell(`cp -p ${image} good; echo x | dd of=${image} bs=1 seek=340000 conv=notrunc`);
  expect(await basis()).toMatchObject({ reason: expect.stringContaining('modification time') });
  await shell(`touch -r good ${image}`);
  const { verify } = await openBackup(third);
  await expect(verify()).rejects.toThrow(`${first} is damaged`);
  expect(await basis()).toMatchObject({ reason: expect.stringContaining('failed a verification') });
  expect((await store.list()).filter(({ origin }) => origin)).toEqual([]);
  await expect(restore(third)).rejects.toThrow(`${first} is damaged`);
  await shell(`cp -p good ${image}`);
  await verify();
  expect((await basis()).parent?.source).toBe(third);
});

test('the parent is neither independent, nor from another cluster, nor at the limit', async () => {
  const { chain, basis, independent } = await setUp();
  const [, , third] = await chain();
  await independent();
  expect((await basis()).parent?.source).toBe(third);
  expect((await basis(2)).parent).toBeUndefined();
  expect((await basis(100, { ...ORIGIN, cluster: 'other' })).parent).toBeUndefined();
});

test('a chain stays until its last backup expires, and an interrupted removal leaves it intact', async () => {
  const { store, chain, independent } = await setUp();
  const [first, second, third] = await chain();
  const source = await independent();
  expect((await expire(store, '2', { source })).removed).toEqual([]);
  expect((await expire(store, '3', {}, {}, true)).removed).toEqual([]);
  const expired = (await store.removable?.((await store.list()).slice(0, 3))) ?? [];
  expect(expired.map((one) => one.source)).toEqual([third, second, first]);
  // In the wrong order, only the end of the chain can be removed.
  await store.remove(expired.toReversed(), new AbortController().signal);
  expect((await expire(store, '1', { source })).removed).toEqual([first, second]);
});

test.each(['touch $1/keep', 'mv $1 $1.keep', 'mv $1 $(dirname $1)/before-upgrade'])(
  '%s protects a backup and its parent',
  async (script) => {
    const { store, shell, chain, basis, independent, restore } = await setUp();
    const [, second, third] = await chain();
    await shell(`set ${second}; ${script}`);
    await restore(third);
    expect((await basis()).parent !== undefined).toBe(existsSync(second));
    expect((await expire(store, '1', { source: await independent() })).removed).toEqual([third]);
  },
);

test('an unreadable manifest protects the backups before it', async () => {
  const { store, chain, independent, restore } = await setUp();
  const [, , third] = await chain();
  const manifest = readFileSync(`${third}/manifest.json`);
  rmSync(`${third}/manifest.json`);
  expect((await expire(store, '1', { source: await independent() })).removed).toEqual([]);
  writeFileSync(`${third}/manifest.json`, manifest);
  await restore(third);
});

test('a gap in a chain protects the backups before it, so that the chain can be repaired', async () => {
  const { store, shell, chain, independent, restore } = await setUp();
  const [, second, third] = await chain();
  await shell(`mv ${second} aside`);
  expect((await expire(store, '1', { source: await independent() })).removed).toEqual([]);
  await shell(`mv aside ${second}`);
  await restore(third);
});

test.each(['truncate -s -1 $1/vda.qcow2', 'touch $1/damaged'])(
  'after %s, a restore suggests a backup outside the chain',
  async (script) => {
    const { directory, shell, chain, independent } = await setUp();
    const usable = await independent();
    await shell(`set ${(await chain())[0]}; ${script}`);
    await expect(openBackup(`${directory}/web0`)).rejects.toThrow(`The previous backup is ${usable}`);
  },
);

test('the retention keeps the parent of a backup in progress, which fails if a script deletes it', async () => {
  const { store, save, independent, restore } = await setUp();
  const [first, source] = [await save(), await independent()];
  await restore(
    await save(undefined, async () => expect((await expire(store, '1', { source })).removed).toEqual([])),
  );
  await expect(save(undefined, async () => rmSync(first, { recursive: true }))).rejects.toThrow(
    'was removed, changed or found damaged',
  );
});

test('an incremental backup fails if its chain is found damaged in the meantime', async () => {
  const { save } = await setUp();
  const first = await save();
  await expect(save(undefined, async () => writeFileSync(`${first}/damaged`, ''))).rejects.toThrow(
    'found damaged',
  );
});

test('an intact backup stays if the chain that replaces it has decayed, and a new chain starts', async () => {
  const { store, shell, chain, basis, independent } = await setUp();
  await independent();
  const [first, , source] = await chain();
  const image = `${first}/vda.qcow2`;
  await shell(
    `cp -p ${image} good; echo x | dd of=${image} bs=1 seek=340000 conv=notrunc; touch -r good ${image}`,
  );
  expect((await expire(store, '2', { source })).removed).toEqual([]);
  expect(await basis()).toMatchObject({ reason: expect.stringContaining('failed a verification') });
});
