/** Selects the store for the `--to` of a backup and for the SOURCE of a restore. */
import { openDirectoryBackup } from './directory/reader.ts';
import { openDirectoryStore } from './directory/writer.ts';
import type { Environment } from './programs.ts';
import { RESTIC_PREFIX } from './restic/location.ts';
import { openResticBackup } from './restic/reader.ts';
import { openResticStore } from './restic/writer.ts';
import type { ClusterIdentity } from './selection.ts';
import { resticEnvironment } from './settings.ts';
import type { Backup, BackupStore } from './store.ts';

/** Does not access the store until it is used. */
export function openStore(to: string, environment: Environment = process.env): BackupStore {
  if (!to.startsWith(RESTIC_PREFIX)) return openDirectoryStore(to);
  const name = to.slice(RESTIC_PREFIX.length);
  return openResticStore(name, resticEnvironment(name, environment));
}

/** Refuses an incomplete backup, and any damage that is evident without reading the disks. */
export function openBackup(source: string, local?: ClusterIdentity): Promise<Backup> {
  if (!source.startsWith(RESTIC_PREFIX)) return openDirectoryBackup(source, local);
  const name = source.slice(RESTIC_PREFIX.length);
  return openResticBackup(name, resticEnvironment(name.replace(/#[^#]*$/, ''), process.env), local);
}
