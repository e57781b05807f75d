/** Selects the disks of a definition, and collects the small files of a backup. */
import { basename, relative } from 'node:path';
import { recordedFiles } from '#src/admin/storage/copies/firmware-files.ts';
import { type Drive, drivesOf } from '#src/admin/storage/managed-guest.ts';
import { fail } from '#src/admin/storage/node.ts';
import { isWithin } from '#src/agents/mapped/mount-table.ts';
import { descendants } from '#src/base/xml/tree.ts';
import { isShareable, parseDomain } from '#src/libvirt/domain-xml.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { DEFINITION_FILE, type FileRole } from '../manifest.ts';
import type { SourceFiles } from './ports.ts';
import type { ExportedFile } from './protocol.ts';

const isDisk = ({ device, kind }: Drive): boolean => ['disk', 'lun'].includes(device) && kind !== 'none';

/** Another guest's writes to a shareable disk would bypass the backup job, so its copy would not be one point in time. */
export function writableDisks(definition: string): readonly Drive[] {
  const disks = drivesOf(definition).filter(
    (drive) => isDisk(drive) && !drive.readonly && !isShareable(drive.element),
  );
  const encrypted = disks.find(({ element }) => descendants(element, 'encryption').length > 0);
  if (encrypted !== undefined)
    fail(
      `libvirt encrypts disk ${encrypted.target}, and the backup would store it decrypted. Back it up from within the guest`,
    );
  return disks.length > 0 ? disks : fail('the guest has no writable disk of its own');
}

/** Warns about each disk of the definitions that is not among `saved`. */
export function omittedDisks(saved: readonly Drive[], ...definitions: readonly string[]): readonly string[] {
  const warnings = definitions
    .flatMap((definition) => drivesOf(definition))
    .filter((drive) => isDisk(drive) && !saved.some(({ target }) => target === drive.target))
    .map((drive) => `disk ${drive.target} is not saved, because ${causeOfOmission(drive)}`);
  return [...new Set(warnings)];
}

function causeOfOmission({ readonly, element }: Drive): string {
  if (readonly) return 'it is read-only';
  return isShareable(element)
    ? 'it is shared with other guests. Back it up from within a guest'
    : 'the running guest does not have it yet';
}

export function definitionFile(definition: string): ExportedFile {
  return exported('definition', DEFINITION_FILE, Buffer.from(definition));
}

/** Returns the paths of the UEFI variables and of the TPM state. A path is empty if the guest has no such files. */
export function firmwareOf(definition: string): readonly [nvram: string, tpm: string] {
  const { tpm = '', files = [] } = parseDomain(definition) ?? {};
  const nvram = files.find(({ what }) => what === 'nvram')?.path;
  return [nvram ?? firmwarePaths(definition).find((path) => path !== tpm) ?? '', tpm === 'host' ? '' : tpm];
}

/** As in a start, the cluster's copies in `recorded` take precedence over this node's files. */
export async function firmwareFiles(
  files: SourceFiles,
  definition: string,
  recorded = '',
): Promise<readonly ExportedFile[]> {
  const [nvram, tpm] = firmwareOf(definition);
  async function read(path: string): Promise<Contents> {
    if (path === '') return [];
    const copies = [...recordedFiles(recorded)].filter(([file]) => isWithin(path, file));
    return copies.length > 0 ? copies : filesAt(files, path);
  }
  const tpmName = (path: string): string => (relative(tpm, path) || basename(path)).replaceAll('/', '_');
  return [
    ...(await read(nvram)).map(([, data]) => exported('nvram', 'nvram.fd', data)),
    ...(await read(tpm)).map(([path, data]) => exported('tpm', `tpm-${tpmName(path)}`, data)),
  ];
}

type Contents = readonly (readonly [path: string, data: Buffer])[];

/** A guest that has never run has no such files. Dot files are locks, and swtpm has not finished writing TMP* files. */
async function filesAt(files: SourceFiles, root: string): Promise<Contents> {
  const found = await files.stat(root).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  if (found === undefined) return [];
  if (!found.isDirectory()) return [[root, await files.readFile(root)]];
  const paths = (await files.filesBelow(root)).filter((path) => !/^(\.|TMP)/.test(basename(path)));
  return Promise.all(paths.sort().map(async (path) => [path, await files.readFile(path)] as const));
}

function exported(role: FileRole, name: string, data: Buffer): ExportedFile {
  return { role, name, base64: data.toString('base64') };
}
