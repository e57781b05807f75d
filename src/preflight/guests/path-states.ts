/** Observes what decides whether QEMU can open a path, with the same few processes for any number of guests. */
import { type Mount, mountOf, readMounts } from '#src/agents/mapped/mount-table.ts';
import type { Files } from '#src/base/ports.ts';
import type { HostPorts } from '#src/preflight/guests/disk-check.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import { askForPartialOutput } from '../ask-outcome.ts';

/** NFS caches attributes for up to a minute. Only GNU coreutils 8.32 and later can bypass that cache. */
const STAT = `stat --cached=never -Lc '%u:%g:%a %n' -- "$@" || stat -Lc '%u:%g:%a %n' -- "$@"`;

/**
 * Each state is `missing`, or a text that changes with the path's kind and file system, and with the owner or mode of the
 * path or a directory above it. Paths that time out are omitted. Never rejects.
 */
export async function pathStates(ports: HostPorts, paths: readonly string[]): Promise<Map<string, string>> {
  const seen = [...(await inspectPaths(ports, paths))];
  const present = new Set(seen.flatMap(([path, { is }]) => (is === 'missing' ? [] : withParents(path))));
  const output =
    present.size === 0 ? '' : await askForPartialOutput(ports, 'sh', ['-c', STAT, 'sh', ...present]);
  const owners = new Map([...output.matchAll(/^(\S+) (\/.*)$/gm)].map(([, owner, path]) => [path, owner]));
  const mountAt = await mountsOf(ports.files);
  return new Map(
    seen.map(([path, { is }]) => [
      path,
      is === 'missing' ? is : [is, mountAt(path), ...withParents(path).map((one) => owners.get(one))].join(),
    ]),
  );
}

const lookups = new WeakMap<readonly Mount[], (path: string) => string>();

/**
 * Returns a lookup for the type and the mount point of a path's file system, which is the same function until the mounts
 * change. It reads only /proc. Never rejects.
 */
export async function mountsOf(files: Pick<Files, 'read'>): Promise<(path: string) => string> {
  const mounts = await readMounts(files).catch(() => []);
  return lookups.getOrInsert(mounts, (path) => {
    const mount = mountOf(mounts, path);
    return mount === undefined ? '' : `${mount.type} ${mount.path}`;
  });
}

/** QEMU does not open the kernel's, libvirt's and the distribution's files as disks. */
function withParents(path: string): readonly string[] {
  if (/^\/(?:sys|usr\/bin|usr\/share|(?:run|etc)\/libvirt)\//.test(path)) return [];
  return [...path.matchAll(/(?<=.)\/|$/g)].map(({ index }) => path.slice(0, index));
}
