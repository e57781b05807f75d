/** Reading an inactive volume or a DRBD Secondary with the real QEMU, on a loop device. LVM's and DRBD's output is prepared. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { drbdCopy, type IdleCopy, inactiveVolume } from '#src/apps/backup/source/idle-copy.ts';
import { must } from '#test/lab/run.ts';

const MIB = 1 << 20;
const HOST = { name: 'n1', addresses: [] };
const directory = await mkdtemp(`${tmpdir()}/picket-idle-`);
const descriptor = `${directory}/extents.vmdk`;
const it = test.skipIf(process.getuid?.() !== 0);
let device = '';

/** Each letter stands for one MiB. */
const blocks = (letters: string): Buffer =>
  Buffer.concat([...letters].map((letter) => Buffer.alloc(MIB, letter)));
const printing = (output: (line: string) => string) => ({
  attempt: async (argv: readonly string[]) => ({ code: 0, stdout: output(argv.join(' ')), stderr: '' }),
});

async function expectContent({ node }: IdleCopy, letters: string): Promise<void> {
  const options = { driver: 'raw', 'read-only': true, 'force-share': true, file: node };
  await must(['qemu-img', 'convert', '-U', `json:${JSON.stringify(options)}`, `${directory}/copy`]);
  expect((await readFile(`${directory}/copy`)).equals(blocks(letters))).toBe(true);
}

beforeAll(async () => {
  if (process.getuid?.() !== 0) return;
  await writeFile(`${directory}/disk`, blocks('ABCDEF'));
  device = (await must(['losetup', '--find', '--show', `${directory}/disk`])).trim();
});
afterAll(async () => {
  if (device !== '') await must(['losetup', '--detach', device]);
  await rm(directory, { recursive: true });
});

const segments = (
  type = 'linear',
): string => `  /dev/vg/db|/dev/mapper/vg-db|linear|${device}|2048|2048|2048|0|2|6144
  /dev/vg/db2|/dev/mapper/vg-db2|linear|${device}|0|2048|2048|2|1|2048
  /dev/vg/db|/dev/mapper/vg-db|${type}|${device}|0|2048|2048|3|1|6144
  ||free|${device}|0|2048|2048|4|1|0
`;

it('reads the extents of an inactive volume in their logical order', async () => {
  await expectContent(
    await inactiveVolume(
      printing(() => segments()),
      '/dev/vg/db',
      descriptor,
    ),
    'EBC',
  );
});

it('refuses a volume that is unknown, incomplete or not linear', async () => {
  for (const text of ['', segments().replace(/.*\n/, ''), segments('striped')])
    await expect(
      inactiveVolume(
        printing(() => text),
        '/dev/vg/db',
        descriptor,
      ),
    ).rejects.toThrow('not accessible');
});

it("reads DRBD's backing disk without the metadata, and detects writes and a stale copy", async () => {
  const state = { disk: 'UpToDate', written: 4 };
  const runner = printing((line) => {
    if (line.endsWith('--statistics')) return `size:4096 read:0 written:${state.written} al-writes:0`;
    if (line === 'drbdsetup status') return `db role:Secondary\n  disk:${state.disk}\n`;
    return `<config><resource name="db"><host name="n1"><volume><device minor="3"/><disk>${device}</disk></volume></host></resource></config>`;
  });
  const copy = await drbdCopy(runner, HOST, 3, 4 * MIB);
  await expectContent(copy, 'ABCD');
  const before = await copy.version();
  state.written += 4;
  expect(await copy.version()).not.toBe(before);
  state.disk = 'Outdated';
  await expect(copy.version()).rejects.toThrow('is Outdated');
});
