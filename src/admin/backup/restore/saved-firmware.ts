/** Reads the UEFI variables and the TPM state from the files of a backup or of an export. */
import type { FirmwareFiles } from '#src/admin/storage/copies/firmware-files.ts';
import { fail } from '#src/admin/storage/node.ts';
import type { StateFile } from '../manifest.ts';

/** The name of a TPM file is `tpm-` and its relative path, with an underscore for the slash. */
export async function savedFirmware<File extends Pick<StateFile, 'role' | 'name'>>(
  files: readonly File[],
  read: (file: File) => Promise<Uint8Array> | Uint8Array,
  origin: string,
): Promise<FirmwareFiles> {
  let nvram: Uint8Array | undefined;
  const tpm = new Map<string, Uint8Array>();
  for (const file of files) {
    if (file.role === 'nvram') nvram = await read(file);
    if (file.role !== 'tpm') continue;
    const path = file.name.replace(/^tpm-/, '').replace(/^(tpm2|tpm1\.2)_/, '$1/');
    if (!/^(tpm[\d.]+\/)?\w[\w.-]*$/.test(path)) fail(`${origin} has an invalid TPM file, ${file.name}`);
    tpm.set(path, await read(file));
  }
  return { nvram, tpm };
}
