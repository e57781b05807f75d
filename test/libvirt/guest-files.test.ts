/** Detection of changes to libvirt's files. */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { createFiles } from '#src/host/files.ts';
import { createGuestFiles } from '#src/libvirt/guest-files.ts';

function host(changed: number | undefined) {
  const disk = { changed, text: 'first', reads: 0 };
  const files = createGuestFiles({
    stat: async () => ({
      size: 0,
      mode: 0,
      uid: 0,
      kind: 'directory',
      ...(disk.changed && { changed: disk.changed }),
    }),
    async read() {
      disk.reads += 1;
      return Buffer.from(disk.text);
    },
  });
  const poll = (): Promise<string> => {
    void files.check();
    return files.digest('g1');
  };
  return { disk, poll, check: files.check };
}

it('reads no file until a directory changes', async () => {
  const { disk, poll } = host(1);
  await poll();
  const first = await poll();
  disk.reads = 0;
  expect([await poll(), disk.reads]).toEqual([first, 0]);
  Object.assign(disk, { changed: 2, text: 'second' });
  expect(await poll()).not.toBe(first);
});

it('detects a second change with the same timestamp', async () => {
  const { disk, poll } = host(1);
  const first = await poll();
  disk.text = 'second';
  expect(await poll()).not.toBe(first);
});

it('reports a new generation only after a change', async () => {
  const { disk, check } = host(1);
  await check();
  const steady = await check();
  expect(await check()).toBe(steady);
  disk.changed = 2;
  expect(await check()).toBeGreaterThan(steady);
});

it('always reads the files if the directories have no timestamp', async () => {
  const { disk, poll } = host(undefined);
  await poll();
  const first = await poll();
  disk.text = 'second';
  expect(await poll()).not.toBe(first);
});

it('reports a change of a running guest without a check, also after libvirt has recreated its directory', async () => {
  const root = mkdtempSync(`${tmpdir()}/picket-watch-`);
  const directory = `${root}/qemu`;
  const real = createFiles();
  const changed: string[] = [];
  const files = createGuestFiles(
    {
      read: real.read,
      stat: () => real.stat(directory),
      watch: (_, ...listeners) => real.watch?.(directory, ...listeners) ?? (() => {}),
    },
    (guest) => changed.push(guest),
  );
  onTestFinished(() => {
    files.stop();
    rmSync(root, { recursive: true });
  });
  function store(guest: string): readonly string[] {
    writeFileSync(`${directory}/${guest}.xml.new`, '');
    renameSync(`${directory}/${guest}.xml.new`, `${directory}/${guest}.xml`);
    return changed;
  }
  mkdirSync(directory);
  await files.check();
  store('g1');
  await expect.poll(() => [...new Set(changed)]).toEqual(['g1']);
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  await expect.poll(() => files.check().then(() => store('g2'))).toContain('g2');
});
