/** The names in a backup directory: DIRECTORY/GUEST/TIMESTAMP for a backup, and DIRECTORY/GUEST/incomplete-* before that. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, hostError } from '#src/host/host-error.ts';

export const INCOMPLETE = 'incomplete-';
export const LOCK_FILE = '.lock';
const BACKUP_NAME = /^\d{4}-\d\d-\d\dT\d{6}Z(?:-\d+)?$/;

export function guestDirectory(directory: string, guest: string): string {
  return join(directory, encodeURIComponent(guest).replace(/^\./, '%2E'));
}

/** The name has no colons, which SMB forbids and rsync reads as a host name. `count` separates backups of the same second. */
export function backupName(time: string, count: number): string {
  return `${time.slice(0, 19).replaceAll(':', '')}Z${count > 1 ? `-${count}` : ''}`;
}

/** Returns the paths of the backups in a guest's directory, oldest first. Their contents are not checked. */
export async function backupsIn(directory: string): Promise<readonly string[]> {
  const { compare } = new Intl.Collator('en', { numeric: true });
  const names = (await namesIn(directory)).filter((name) => BACKUP_NAME.test(name));
  return names.sort(compare).map((name) => join(directory, name));
}

/** A missing directory is treated as empty. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return [];
    throw hostError(error, `list ${directory}`);
  });
}
