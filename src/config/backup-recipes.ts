/** Recognizes the retention commands from the manual of 0.2.0, which also delete the backups of other clusters. */

/** `--host` is not sufficient, because clusters can have the same name. */
export function isUnsafeRetention(command: string): boolean {
  const forgets = /\brestic\b.*\sforget\s.*--keep-/s.test(command) && !/\bcluster=/.test(command);
  return forgets || /\bfind\s.*\bhead\s.*\brm\s+-\w*r/s.test(command);
}

export const BACKUP_SETTINGS = '/etc/picket/backup.env';
