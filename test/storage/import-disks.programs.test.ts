/** The disks of `picket guest import`, with the real qemu-img. */
import { open, readFile } from 'node:fs/promises';
import { beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { inspectOriginal, writeMarks } from '#src/admin/storage/copies/import-disks.ts';
import type { Inventory } from '#src/admin/storage/inventory.ts';
import { runAll, type Step } from '#src/admin/storage/plan.ts';
import { readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { createClock } from '#src/host/clock.ts';
import { scratchDirectory } from '#test/backup/fixtures.ts';
import { must } from '#test/lab/run.ts';
import { installPackages } from '#test/runner/packages.ts';
import { diskElement } from './copies.ts';
import { realNode } from './real-node.ts';

let directory: string;
const shell = (script: string) => must(['sh', '-ec', `cd ${directory}; ${script}`]);
const backing = (name: string, more = ''): string =>
  `<backingStore type='file'><format type='raw'/><source file='${directory}/${name}'/>${more}</backingStore>`;

async function stepsOf(name: string, format: string, more = ''): Promise<readonly Step[]> {
  const inventory = { local: { ...realNode('n1'), volumes: [] }, guests: [], clock: createClock() };
  const disk = readTree(diskElement('vda', `${directory}/${name}`, format, more)) as XmlNode;
  return (await inspectOriginal(inventory as unknown as Inventory, disk)).fill?.(`${directory}/target`) ?? [];
}

beforeAll(() => installPackages(['qemu-utils']));
beforeEach(async () => {
  directory = scratchDirectory();
  await shell(`yes base | head -c 1M >base; truncate -s 5M target
    qemu-img create -q -f qcow2 -b base -F raw top; qemu-io -c 'write -P 0x41 4k 4k' top`);
});

test.for([false, true])(
  'a backing chain is merged, and the originals do not change (declared: %s)',
  async (isDeclared) => {
    const before = await shell('cksum base top');
    await runAll(await stepsOf('top', 'qcow2', isDeclared ? backing('base', '<backingStore/>') : ''));
    const expected = Buffer.concat([await readFile(`${directory}/base`)], 5 << 20).fill('A', 4096, 8192);
    expect((await readFile(`${directory}/target`)).equals(expected)).toBe(true);
    expect(await shell('cksum base top')).toBe(before);
  },
);

test('a raw disk is copied as it is, even if the guest has written a qcow2 header to it', async () => {
  await runAll(await stepsOf('top', 'raw'));
  expect(await shell('head -c 3 target')).toBe('QFI');
});

test.for([12_288, 3 << 20])('the comparison detects a difference at byte %i', async (offset) => {
  const steps = await stepsOf('top', 'qcow2');
  await runAll(steps.slice(0, 1));
  await shell(`qemu-io -f raw -c 'write -P 1 ${offset} 512' target`);
  await expect(runAll(steps.slice(1))).rejects.toThrow(`at byte ${offset}`);
});

test.for([
  ['a file', 'printf x | dd of=target conv=notrunc status=none'],
  ['a block device', 'printf x >$device'],
  ['a block device', 'blkdiscard --force --length 4096 $device'],
] as const)('a write to %s is detected, and a read is not: %s', async ([kind, write]) => {
  const device = (await shell('touch -d yesterday target; losetup --find --show target')).trim();
  onTestFinished(async () => void (await shell(`losetup --detach ${device}`)));
  const path = kind === 'a file' ? `${directory}/target` : device;
  const marks = (): Promise<string> => writeMarks(realNode('n1'), [{ chain: [`${directory}/base`, path] }]);
  const before = await marks();
  await shell(`cksum ${path}`);
  expect(await marks()).toBe(before);
  // The data stays in the page cache for as long as the device is open.
  await using _holder = await open(device);
  await shell(`device=${device}; ${write}`);
  expect(await marks()).not.toBe(before);
});

test('a definition that overrides the backing file is refused, and so is a broken chain', async () => {
  for (const declared of [backing('target'), '<backingStore/>'])
    await expect(stepsOf('top', 'qcow2', declared)).rejects.toThrow('qemu-img rebase -u');
  await shell('rm base');
  await expect(stepsOf('top', 'qcow2')).rejects.toThrow(/base.*No such file/);
});
