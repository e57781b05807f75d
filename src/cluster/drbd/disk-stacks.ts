/** Finds the block devices under a DRBD resource, without any request that a hung disk could block. */
import type { DrbdModel, Files } from '#src/base/ports.ts';
import { isClosing, isUp } from '#src/drbd/condition.ts';
import { readProc } from '#src/drbd/proc.ts';
import type { DiskStack } from './disk-activity.ts';

/** Returns a function that never rejects. Each function looks up the minor numbers of a resource only once. */
export function createStackReader(
  drbd: Pick<DrbdModel, 'minors' | 'recent'>,
  files: Files,
): (resource: string) => Promise<readonly DiskStack[]> {
  const known = new Map<string, readonly string[]>();
  const below = (name: string): Promise<readonly string[]> =>
    files.list(`/sys/class/block/${name}/slaves`).catch(() => []);

  async function bottomOf(names: readonly string[]): Promise<readonly string[]> {
    const found: string[] = [];
    for (const name of names) {
      const lower = await below(name);
      found.push(...(lower.length === 0 ? [name] : await bottomOf(lower)));
    }
    return found;
  }

  /** The statistics of a DRBD device omit the peer's requests. DRBD 8.4 counts them as `lo`, and its commands may block. */
  async function isWaiting(resource: string, minor: string): Promise<boolean> {
    const proc = await readProc(files);
    if (!proc.isVersion9) return proc.isWaiting(minor);
    const found = await drbd.recent(resource);
    if (!isUp(found)) return false;
    return isClosing(found) || found.connections.some(({ isVerifying }) => isVerifying);
  }

  return async (resource) => {
    const minors = known.get(resource) ?? (await drbd.minors(resource));
    if (minors.length > 0) known.set(resource, minors);
    return Promise.all(
      minors.map(async (minor) => {
        const backing = await below(`drbd${minor}`);
        return {
          device: `drbd${minor}`,
          backing,
          disks: await bottomOf(backing),
          isWaiting: await isWaiting(resource, minor),
        };
      }),
    );
  };
}
