/** Declares `picket guest backup`, `schedule`, `list-backups` and `verify-backups`. */
import { CliError } from '../shared/run.ts';
import { type CliCommand, planned, subcommand, withClient } from '../shared/subcommand.ts';
import { repeated, runPlanned } from '../storage/options.ts';

const FROM = 'directory on this node, or restic:REPOSITORY (default: the target of the schedule)';

export const EITHER = 'specify either the names of guests or --all';

export function declareBackup(program: CliCommand, guest: CliCommand): void {
  withSettings(
    subcommand(guest, 'backup [name...]', 'back up guests, even while they are running').example(
      'guest backup web0 --to /mnt/backup',
    ),
  )
    .option(
      '--schedule <calendar>',
      'skip the guests that any node has backed up since this systemd calendar event',
    )
    .option('--dry-run', 'test the target, and show what would be backed up')
    .handle(async (names, options, command) => {
      if (names.length > 0 === (options.all === true)) throw new CliError(EITHER, 2);
      const { backUpGuests } = await import('./backup-command.ts');
      return withClient(command, (client) => backUpGuests(client, names, options));
    });

  const settings = ['all', 'except', 'to', 'incremental', 'rate', 'scratch', 'keep', 'after', 'at'];
  withSettings(
    planned(
      guest,
      'schedule [name...]',
      'set up or change the scheduled backups, and test the target from all nodes',
    ).example('guest schedule --to /mnt/backup'),
  )
    .option('--at <calendar>', 'when a backup is due, as a systemd calendar event (initially 02:00)')
    .option('--except <guest>', 'omit this guest, and include all others; repeatable', repeated)
    .option('--off', 'end the schedule, and keep its backups and settings')
    .conflicts(...settings)
    .handle(async (names, options, command) => {
      if (names.length > 0 && (options.all ?? options.except ?? options.off) !== undefined)
        throw new CliError(
          'names of guests cannot be combined with --all, --except or --off. To omit a guest, run: picket guest schedule --except GUEST',
          2,
        );
      const { planSchedule } = await import('./schedule-plan.ts');
      // The command takes no lock, so that a hung target blocks nothing else.
      return runPlanned(command, (cluster) => planSchedule(cluster, names, options), 'online');
    });

  declareCatalog(guest);
  program
    .command('backup-helper', { hidden: true })
    .description('export a guest for the backup command on standard input')
    .option('--release <guest>', 'wait for the helper to exit, then abort its job and thaw the guest')
    .option('--worker', 'write to the target for the backup command')
    .option('--snapshot', 'copy a guest to the disks of its snapshot')
    .option('--scheduled', 'perform the run of picket-backup.service')
    .option('--test', 'test the settings on standard input')
    .option('--unit-result', 'report an early failure of picket-backup.service')
    .handle(async ({ release, worker, snapshot, scheduled, test, unitResult }, command) => {
      if (release !== undefined)
        return (await import('#src/admin/backup/source/release.ts')).guard(release).then(() => 0);
      if (process.stdin.isTTY)
        throw new CliError('this command is internal; see picket guest backup --help', 2);
      if (worker) return withClient(command, (await import('./worker-command.ts')).serveWorker);
      if (snapshot) return withClient(command, (await import('./snapshot-copier.ts')).serveSnapshot);
      if (scheduled) return withClient(command, (await import('./scheduled-command.ts')).runSchedule);
      if (test) return withClient(command, (await import('./test-command.ts')).testSettings);
      if (unitResult) {
        const { reportUnitResult } = await import('#src/admin/backup/run/unit-result.ts');
        return withClient(command, (client) => reportUnitResult(client, process.env));
      }
      await (await import('./helper-command.ts')).serveBackup();
      return 0;
    });
}

function withSettings<Args extends unknown[], Options>(command: CliCommand<Args, Options>) {
  return command
    .option('--all', 'back up all guests')
    .option('--to <target>', "directory, or restic:REPOSITORY (default: the schedule's target)")
    .option('--incremental <count>', 'make up to this many incremental backups after each full one')
    .option('--rate <size>', 'read at most this much per second on each node, such as 100M')
    .option(
      '--scratch <directory>',
      "directory on the guest's node for the blocks that it overwrites during the backup (default: its pool)",
    )
    .option(
      '--keep <policy>',
      'keep only these backups of each guest: a number, or rules such as daily=7,weekly=4',
    )
    .option('--after <command>', 'run this shell command after the backups, unless all of them failed');
}

function declareCatalog(guest: CliCommand): void {
  subcommand(guest, 'list-backups [name...]', 'list the backups of all guests, or of these')
    .example('guest list-backups web0')
    .option('--from <target>', FROM)
    .runLazily(async () => (await import('./catalog-commands.ts')).listBackups);

  subcommand(guest, 'verify-backups', 'read the newest backup of each guest, and verify its checksums')
    .example('guest verify-backups --from /mnt/backup')
    .argument('[source...]', 'name of a guest, or a backup as for guest restore')
    .option('--from <target>', FROM)
    .option('--all', 'also verify the older backups')
    .runLazily(async () => (await import('./catalog-commands.ts')).verifyBackups);
}
