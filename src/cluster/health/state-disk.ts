/**
 * Watches the disk that holds the state directory. An idle node writes nothing, so it writes a small file periodically.
 * Mount options and access(2) are no substitute: after an error, ext4 refuses writes but remains mounted read-write.
 */
import { type Clock, type DiskSpace, type Files, HostError, type Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import { spaceLevel } from '#src/conditions/low-space.ts';
import { largeFiles } from '#src/conditions/remedies.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { DiskCheck } from '#src/membership/durable-box.ts';
import { type DurableDirectory, isDiskFull } from '#src/membership/durable-directory.ts';

export interface StateDisk extends DiskCheck {
  readonly warning: Condition | undefined;
}

export interface StateDiskDeps {
  readonly node: string;
  readonly directory: Pick<DurableDirectory, 'path' | 'reserve'>;
  readonly files: Pick<Files, 'writeDurably'>;
  readonly space: (path: string) => Promise<DiskSpace | undefined>;
  readonly clock: Clock;
  readonly checked: (disk: StateDisk) => void;
}

const INTERVAL_MS: Millis = 10_000;
/** A failed write does not wear the disk, and a repair should be detected promptly. */
const FAILING_INTERVAL_MS: Millis = 2_000;
const MEBIBYTE = 1024 * 1024;
/** Files that take more than this fraction of the disk are worth investigating. */
const LARGE_PART = 0.04;

export function watchStateDisk({ node, directory, files, space, clock, checked }: StateDiskDeps): void {
  const { path } = directory;
  let since: Millis | undefined;

  async function probe(): Promise<HostError | undefined> {
    try {
      // The reserve is checked every time, because an operator may have deleted it to free space.
      await directory.reserve();
      await files.writeDurably(`${path}/probe`, Buffer.from(`${clock.wall()}\n`));
      return undefined;
    } catch (error) {
      if (error instanceof HostError) return error;
      throw error;
    }
  }

  // Checks never overlap, because pending calls to a hung disk would block all other file access.
  async function check(): Promise<void> {
    const error = await probe();
    const { available = Infinity, size = 0, mount = path } = (await space(path)) ?? {};
    const level = spaceLevel({ available, size }, since !== undefined);
    const isFull = isDiskFull(error) || level === 'full';
    const isLow = isFull || level !== undefined;
    since = isLow ? (since ?? clock.wall()) : undefined;
    const find = largeFiles({ mount, large: Math.max(1, Math.ceil((size * LARGE_PART) / MEBIBYTE)) });
    checked({
      isFull,
      failure: isDiskFull(error) ? undefined : error,
      warning: since === undefined ? undefined : condition('disk.low', { node, path, isFull, find, since }),
    });
    clock.after(error === undefined ? INTERVAL_MS : FAILING_INTERVAL_MS, () => void check());
  }

  void check();
}
