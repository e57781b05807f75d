/** Selects the store for the `--to` of a backup and for the SOURCE of a restore. */
import { openDirectoryBackup } from './directory/reader.ts';
import { openDirectoryStore } from './directory/writer.ts';
import type { Backup, BackupStore } from './store.ts';

/** Accesses nothing until the store is used. */
export function openStore(to: string): BackupStore {
  return openDirectoryStore(to);
}

/** Refuses an incomplete backup, and any damage that is evident without reading the disks. */
export function openBackup(source: string): Promise<Backup> {
  return openDirectoryBackup(source);
}
