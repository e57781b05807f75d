/** Recognizes the retention commands from the manual of 0.2.0, which also delete the backups of other clusters. */

/** `--host` is not sufficient, because clusters can have the same name. */
export function isUnsafeRetention(command: string): boolean {
  const forgets = /\brestic\b.*\sforget\s.*--keep-/s.test(command) && !/\bcluster=/.test(command);
  return forgets || /\bfind\s.*\bhead\s.*\brm\s+-\w*r/s.test(command);
}

export const BACKUP_SETTINGS = '/etc/picket/backup.env';

/** `settings` is an EnvironmentFile of systemd, in which the last assignment applies and a value can span lines. */
export function hasUnsafeRetention(settings: string): boolean {
  const assignments = settings.match(/^[^\S\n]*AFTER[ \t]*=(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\n\r])*/gms);
  return isUnsafeRetention(assignments?.at(-1) ?? '');
}
