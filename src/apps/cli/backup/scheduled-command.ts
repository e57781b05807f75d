/** `picket backup-helper --scheduled`: the hourly run of picket-backup.service on each node. */
import { legacySettings, legacyVariables, retireLegacyFiles } from '#src/admin/backup/legacy-settings.ts';
import { localTimeZone } from '#src/admin/backup/schedule.ts';
import { environmentOf } from '#src/admin/backup/settings.ts';
import { storedSchedule, storedVersion } from '#src/admin/backup/stored-schedule.ts';
import { waitFor } from '#src/admin/storage/plan.ts';
import type { ControlClient } from '#src/api/client.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import type { BackupConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { print, printError } from '../shared/terminal.ts';
import { type BackupOptions, backUpGuests } from './backup-command.ts';
import { migrateSchedule } from './schedule-migration.ts';

const STORE_MS: Millis = 30_000;

export async function runSchedule(client: ControlClient): Promise<number> {
  let backup = await activeSchedule(client);
  const variables = backup === undefined ? legacyVariables(process.env) : undefined;
  if (variables !== undefined) {
    const problem = await migrateSchedule(client, variables).then(
      () => undefined,
      (error: unknown) =>
        `${BACKUP_SETTINGS} still applies, and cannot be moved to cluster.xml: ${errorMessage(error)}`,
    );
    backup = await activeSchedule(client);
    if (backup === undefined) {
      if (problem !== undefined) printError(`Warning: ${problem}`);
      const legacy = legacySettings(variables, localTimeZone());
      return backUpGuests(client, legacy.guests ?? [], { ...optionsFor(legacy.backup), problem });
    }
  }
  if (backup !== undefined && retireLegacyFiles())
    print(`The schedule is in cluster.xml, so ${BACKUP_SETTINGS} was renamed to ${BACKUP_SETTINGS}.migrated`);
  if (backup?.enabled !== true) return 0;
  return backUpGuests(client, [], { ...optionsFor(backup), isClusterSchedule: true });
}

/** The daemon records a version on its disk shortly after it has activated it. */
async function activeSchedule(client: ControlClient): Promise<BackupConfig | undefined> {
  const clock = createClock();
  await waitFor(clock, STORE_MS, async () => {
    const { digest, since } = await retryTemporary(clock, () => client.config.show());
    if (since === null || storedVersion()?.digest === digest) return undefined;
    return 'picketd has not stored the active cluster.xml in /var/lib/picket. Check its log with: journalctl -u picket';
  });
  return storedSchedule();
}

/** Also sets the environment, which the local worker and the command of `after` inherit. */
function optionsFor(backup: BackupConfig): BackupOptions {
  const environment = environmentOf(backup);
  Object.assign(process.env, environment);
  const { SCHEDULE: schedule = '', KEEP: keep = '' } = environment;
  const { to, incremental, rate, scratch, after } = backup;
  return { ...(to !== '' && { to }), schedule, keep, incremental, rate, scratch, after };
}
