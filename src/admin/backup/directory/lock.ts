/** The lock of a guest's directory, which is held during a backup and during the removal of a chain's member. */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { fail } from '../../storage/node.ts';
import { runProgram } from '../programs.ts';
import { LOCK_FILE } from './layout.ts';

const BUSY = 75;

/** Returns undefined if the lock is taken. It belongs to the open file, so it lasts until that is closed or this process dies. */
export async function tryLock(directory: string): Promise<FileHandle | undefined> {
  const { O_RDWR, O_CREAT, O_NOFOLLOW } = constants;
  const file = await open(join(directory, LOCK_FILE), O_RDWR | O_CREAT | O_NOFOLLOW, 0o600);
  let isLocked = false;
  try {
    const argv = ['flock', '--nonblock', '--conflict-exit-code', String(BUSY), '3'];
    const { code, reason } = await runProgram(argv, { descriptors: [file.fd] });
    if (code === BUSY) return undefined;
    if (code !== 0) fail(`cannot lock ${directory}: ${reason}. Use a file system that supports locks`);
    isLocked = true;
    return file;
  } finally {
    if (!isLocked) await file.close();
  }
}
