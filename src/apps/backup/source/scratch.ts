/** Watches the file system to which QEMU copies each block before the guest overwrites it. A failed copy pauses the guest. */
import { fail } from '#src/apps/storage/node.ts';
import { MIB, sizeText } from '#src/apps/storage/values.ts';
import { errorMessage } from '#src/host/ports.ts';
import type { Context } from './context.ts';
import type { SourceFiles } from './ports.ts';
import type { ExportRequest } from './protocol.ts';

export interface Scratch {
  readonly directory: string;
  readonly warnings: readonly string[];
  /** Throws if the backup must be aborted, because the space is about to run out. */
  requireSpace(): Promise<void>;
}

/** A guest on fast disks can write this much between two checks and during the abort. */
const LARGEST_RESERVE = 4096 * MIB;

export async function openScratch({ files }: Context, { scratch }: ExportRequest): Promise<Scratch> {
  return { directory: scratch, warnings: [], requireSpace: () => requireScratchSpace(files, scratch) };
}

export async function requireScratchSpace(files: SourceFiles, directory: string): Promise<void> {
  const { bavail, blocks, bsize } = await files
    .statfs(directory)
    .catch((error: unknown) =>
      fail(
        `cannot use the scratch directory ${directory}: ${errorMessage(error)}. Create it, or specify another one with --scratch`,
      ),
    );
  const reserve = Math.min(LARGEST_RESERVE, (blocks * bsize) / 10);
  if (bavail * bsize < reserve)
    fail(
      `the scratch directory ${directory} has less than ${sizeText(reserve)} free. Free some space, specify another directory with --scratch, or run the backup when the guest writes less`,
    );
}
