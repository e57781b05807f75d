/** The disks and firmware files that a backup includes. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import {
  definitionFile,
  firmwareFiles,
  omittedDisks,
  writableDisks,
} from '#src/admin/backup/source/contents.ts';
import { createSourcePorts, type SourceFiles } from '#src/admin/backup/source/ports.ts';
import { disk, domain, Host, UUID } from './host.ts';

test.each([
  ['a disk', disk('vdb'), ['vda', 'vdb'], []],
  ['a LUN', disk('vdb').replace("'disk'", "'lun'"), ['vda', 'vdb'], []],
  ['a CD-ROM', disk('vdb').replace("'disk'", "'cdrom'"), ['vda'], []],
  ['empty', disk('vdb').replace(/<source.*?>/, ''), ['vda'], []],
  ['read-only', disk('vdb', '<readonly/>'), ['vda'], [/vdb .* read-only/]],
  ['shareable', disk('vdb', '<shareable/>'), ['vda'], [/vdb .* shared with other guests/]],
])('the saved disks and the warnings if a second drive is %s', (_, drive, saved, warnings) => {
  const definition = domain(disk('vda') + drive);
  const disks = writableDisks(definition);
  expect(disks.map(({ target }) => target)).toEqual(saved);
  expect(omittedDisks(disks, definition, definition)).toEqual(
    warnings.map((one) => expect.stringMatching(one)),
  );
});

test('a disk that only the next start adds is reported', () => {
  expect(omittedDisks([], domain(disk('vdb')))).toEqual([expect.stringMatching(/vdb .* yet/)]);
});

test.each([
  ['<encryption/>', 'encrypts disk vda'],
  ['<readonly/>', 'no writable disk'],
])('a guest whose only disk has %s is refused', (element, error) => {
  expect(() => writableDisks(domain(disk('vda', element)))).toThrow(error);
});

test('the definition is saved unchanged', () => {
  expect(definitionFile('<domain/>')).toMatchObject({ role: 'definition', base64: btoa('<domain/>') });
});

const NVRAM = '/var/lib/libvirt/qemu/nvram/db_VARS.fd';
const STATE = `/var/lib/libvirt/swtpm/${UUID}/tpm2/state`;
const EFI = "<os firmware='efi'/>";
const tpm = (path?: string): string =>
  `<tpm><backend type='emulator'>${path ? `<source path='${path}'/>` : ''}</backend></tpm>`;

async function saved(files: SourceFiles, definition: string, recorded?: string): Promise<readonly string[]> {
  const found = await firmwareFiles(files, definition, recorded);
  return found.map(({ role, name, base64 }) => `${role} ${name} ${atob(base64)}`);
}

test.each<[string, string, readonly string[], string?]>([
  ['a BIOS', domain(''), []],
  ['automatic firmware', domain('', EFI), ['nvram nvram.fd local']],
  [
    'its own path',
    domain('', '<os><loader>/code</loader><nvram>/srv/file</nvram></os>'),
    ['nvram nvram.fd shared'],
  ],
  ['no variables yet', domain('', '<os><nvram>/srv/missing</nvram></os>'), []],
  ['a TPM', domain(tpm()), ['tpm tpm-tpm2_state keys']],
  ['a TPM in one file', domain(tpm('/srv/file')), ['tpm tpm-file shared']],
  ["the host's TPM", domain("<tpm><backend type='passthrough'/></tpm>"), []],
  [
    'a copy in the cluster',
    domain(tpm(), EFI),
    ['nvram nvram.fd newer', 'tpm tpm-tpm2_state keys'],
    `${NVRAM}\t${gzipSync('newer').toString('base64')}\n`,
  ],
])('the firmware files of a guest with %s', async (_, definition, expected, recorded = undefined) => {
  const { context } = new Host({
    files: { [NVRAM]: 'local', [STATE]: 'keys', '/srv/file': 'shared', host: 'unrelated' },
  });
  expect(await saved(context.files, definition, recorded)).toEqual(expected);
});

test('on a real file system, locks and unfinished files are skipped, but errors are not', async () => {
  const directory = await mkdtemp(`${tmpdir()}/picket-tpm-`);
  await using _ = { [Symbol.asyncDispose]: () => rm(directory, { recursive: true }) };
  await mkdir(`${directory}/a`);
  for (const name of ['b', 'a/00.permall', 'a/.lock', 'a/TMP2-00'])
    await writeFile(`${directory}/${name}`, 'x');
  const { files } = createSourcePorts();
  expect(await saved(files, domain(tpm(directory)))).toEqual(['tpm tpm-a_00.permall x', 'tpm tpm-b x']);
  await expect(saved(files, domain(tpm(`${directory}/b/c`)))).rejects.toThrow('ENOTDIR');
});
