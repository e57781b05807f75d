/** Reads this host's mounts from /proc/self/mountinfo. See proc_pid_mountinfo(5). */
import { type Files, readText } from '#src/base/ports.ts';

export interface Mount {
  /** Device number, e.g. `8:1`; the same wherever one file system is mounted. */
  readonly device: string;
  /** The directory within the file system that appears at the mount point. */
  readonly root: string;
  readonly path: string;
  readonly type: string;
  /** Usually the path of the device. */
  readonly source: string;
  /** The options of the mount, followed by those of its file system. */
  readonly options: readonly string[];
}

/** The checks of each guest read the table, and it rarely changes. */
let last: { readonly text: string; readonly mounts: readonly Mount[] } = { text: '', mounts: [] };

/** All mounts, in the order in which they were made. Rejects with HostError. */
export async function readMounts(files: Pick<Files, 'read'>): Promise<readonly Mount[]> {
  const text = (await readText(files, '/proc/self/mountinfo')) ?? '';
  if (text !== last.text) last = { text, mounts: parseMounts(text) };
  return last.mounts;
}

export function parseMounts(text: string): readonly Mount[] {
  return text.split('\n').flatMap((line) => {
    const [, , device, root, path, own = '', ...rest] = line.split(' ');
    if (device === undefined || root === undefined || path === undefined) return [];
    const [type = '', source = '', shared = ''] = rest.slice(rest.indexOf('-') + 1);
    const options = `${own},${shared}`.split(',');
    return [{ device, root: unquoted(root), path: unquoted(path), type, source, options }];
  });
}

/** Whether `path` is the given directory or inside it. */
export function isWithin(directory: string, path: string): boolean {
  return path === directory || path.startsWith(directory.endsWith('/') ? directory : `${directory}/`);
}

/** Returns the mount that contains `path`. */
export function mountOf(mounts: readonly Mount[], path: string): Mount | undefined {
  const around = mounts.filter((mount) => isWithin(mount.path, path));
  return around.toSorted((a, b) => a.path.length - b.path.length).at(-1);
}

export function deviceOf(mounts: readonly Mount[], path: string): string | undefined {
  return mountOf(mounts, path)?.device;
}

/** mountinfo and fstab escape spaces, tabs, newlines and backslashes in octal. */
export function unquoted(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}
