/** Detection of changes to libvirt's files. */
import { expect, it } from 'vitest';
import { createLibvirtFiles } from '#src/cluster/guests/libvirt-files.ts';

function host(changed: number | undefined) {
  const disk = { changed, text: 'first', reads: 0 };
  const files = createLibvirtFiles({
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
