/** Finds the block devices under a DRBD resource, without any request to DRBD's kernel module or to a disk. */
import type { Drbd, Files } from '#src/host/ports.ts';
import type { DiskStack } from './disk-activity.ts';

/** Returns a function that never rejects. Each function looks up the minor numbers of a resource only once. */
export function createStackReader(
  drbd: Pick<Drbd, 'minors'>,
  files: Pick<Files, 'list'>,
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

  return async (resource) => {
    const minors = known.get(resource) ?? (await drbd.minors(resource));
    if (minors.length > 0) known.set(resource, minors);
    return Promise.all(
      minors.map(async (minor) => {
        const backing = await below(`drbd${minor}`);
        return { device: `drbd${minor}`, backing, disks: await bottomOf(backing) };
      }),
    );
  };
}
