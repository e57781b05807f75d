/** Determines who can hold QEMU's lock on a disk image, which depends on the file system that contains the image. */
import type { Commands, Millis } from '#src/base/ports.ts';

/** File systems whose files are the same on every host that mounts them. */
export const SHARED: readonly string[] = [
  ...['nfs', 'nfs4', 'gfs2', 'ocfs2', 'ceph', 'cifs', 'smb3', 'lustre', 'gpfs', 'afs', 'moosefs'],
  ...['fuse.glusterfs', 'fuse.ceph', 'fuse.ceph-fuse', 'fuse.moosefs', 'fuse.lizardfs', 'fuse.quobyte'],
];

/**
 * A `local` lock belongs to a process on this host. The others may belong to a failed host, and then last until its
 * lease expires or, with NFSv3, until it has booted again.
 */
export type LockKind = 'local' | 'lease' | 'nfs3';

const TIMEOUT: Millis = 5_000;

/** The kernel reports NFSv4 as the type `nfs4`, even if it was mounted as `nfs`. */
export function lockKindOn(type: string, options: string): LockKind {
  if (!SHARED.includes(type) || /(?:^|,)(?:nolock|local_lock=(?:all|posix))(?:,|$)/.test(options))
    return 'local';
  return type === 'nfs' ? 'nfs3' : 'lease';
}

/** Assumes a lease if the file system is unknown, as for the locks of virtlockd and sanlock. Never rejects. */
export async function lockKindOf(
  commands: Pick<Commands, 'run'>,
  image: string | undefined,
  env: Readonly<Record<string, string>>,
): Promise<LockKind> {
  const mount = image === undefined ? undefined : await mountOf(commands, image, env);
  return mount === undefined ? 'lease' : lockKindOn(mount.type, mount.options);
}

/** The file system that contains the path, or undefined if that cannot be determined. Never rejects. */
export async function mountOf(
  commands: Pick<Commands, 'run'>,
  path: string,
  env: Readonly<Record<string, string>>,
): Promise<{ readonly type: string; readonly options: string } | undefined> {
  const args = ['-nro', 'FSTYPE,OPTIONS', '-T', path];
  const found = await commands.run({ file: 'findmnt', args, env, timeout: TIMEOUT });
  if (found.kind !== 'exited' || found.code !== 0) return undefined;
  // With an automounter, the first line is that of autofs.
  const [type = '', options = ''] = found.stdout.trim().split('\n').at(-1)?.split(' ') ?? [];
  return { type, options };
}
