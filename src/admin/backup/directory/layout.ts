/** The names in a backup directory: DIRECTORY/GUEST/TIMESTAMP for a backup, and DIRECTORY/GUEST/incomplete-* before that. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { unescape as unescapeName } from 'node:querystring';
import { errorCode, hostError } from '#src/host/host-error.ts';

export const INCOMPLETE = 'incomplete-';
export const LOCK_FILE = '.lock';
/** This file is in a guest's directory from the start of a comparison until a backup can be the next parent. */
export const COMPARING_FILE = '.comparing';
/** An operator creates this file in a backup to pin it. */
export const KEEP_FILE = 'keep';
/** A failed verification creates this file in a member of a chain. */
export const DAMAGED_FILE = 'damaged';
export const BACKUP_NAME: RegExp = /^\d{4}-\d\d-\d\dT\d{6}Z(?:-\d+)?$/;

interface NamedBackup {
  readonly path: string;
  readonly time: string;
  readonly isPinned: boolean;
}

export function guestDirectory(directory: string, guest: string): string {
  return join(directory, encodeURIComponent(guest).replace(/^\./, '%2E'));
}

/** The name has no colons, which SMB forbids and rsync reads as a host name. `count` separates backups of the same second. */
export function backupName(time: string, count: number): string {
  return `${time.slice(0, 19).replaceAll(':', '')}Z${count > 1 ? `-${count}` : ''}`;
}

/** The path is relative, so that the guest's directory can be moved. */
export function backingPath(parentName: string, image: string): string {
  return `../${parentName}/${image}`;
}

/** Returns the paths of the backups in a guest's directory, oldest first. Their contents are not checked. */
export async function backupsIn(directory: string): Promise<readonly string[]> {
  const { compare } = new Intl.Collator('en', { numeric: true });
  const names = (await namesIn(directory)).filter((name) => BACKUP_NAME.test(name));
  return names.sort(compare).map((name) => join(directory, name));
}

/** Also returns the backups that an operator has pinned, by appending to their names. */
export async function allBackupsIn(directory: string): Promise<readonly NamedBackup[]> {
  const { compare } = new Intl.Collator('en', { numeric: true });
  return (await namesIn(directory)).toSorted(compare).flatMap((name) => {
    const [, day, ...clock] = /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)Z/.exec(name) ?? [];
    const time = `${day}T${clock.join(':')}.000Z`;
    return day === undefined ? [] : { path: join(directory, name), time, isPinned: !BACKUP_NAME.test(name) };
  });
}

/** Returns the guests that may have a directory. This omits names such as lost+found, which Picket would have escaped. */
export async function guestsIn(directory: string): Promise<readonly string[]> {
  return (await namesIn(directory)).toSorted().flatMap((name) => {
    const guest = unescapeName(name);
    return guestDirectory(directory, guest) === join(directory, name) ? guest : [];
  });
}

/** A missing directory is treated as empty. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return [];
    throw hostError(error, `list ${directory}`);
  });
}
