/** Declares `picket guest snapshot` and `picket guest revert`. */

import { InvalidArgumentError } from 'commander';
import { durationHelp, parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { CliError } from '../shared/run.ts';
import { waitForSnapshot } from '../shared/snapshot-wait.ts';
import { type CliCommand, planned, withClient } from '../shared/subcommand.ts';
import { file, LINK, runPlanned } from '../storage/options.ts';
import type { Planner } from '../storage/run-plan.ts';
import { EITHER } from './declare-backup.ts';

function duration(text: string): Millis {
  const time = parseDuration(text, 'plain');
  if (time === undefined) throw new InvalidArgumentError(durationHelp(text, 'plain'));
  return time;
}

export function declareSnapshot(guest: CliCommand): void {
  planned(guest, 'snapshot [name...]', 'copy guests to spare disks, so that a change can be undone')
    .example('guest snapshot web0', 'guest snapshot --all')
    .option('--all', 'select all guests')
    .option('--pool <name>', "volume group or GFS2 mount point for the copy (default: the guest's pool)")
    .option('--link <name>', LINK)
    .option(
      '--scratch <directory>',
      "directory on the guest's node for the blocks that it overwrites during the copy",
      file,
    )
    .option('--delete', 'delete the snapshot, or the disks that the guest left in a revert')
    .option('--keep-disks', 'with --delete, keep those disks as ordinary unused disks')
    .handle(async (names, options, command) => {
      if (names.length > 0 === (options.all === true)) throw new CliError(EITHER, 2);
      const selected = options.all === true ? undefined : names;
      const run = (planner: Planner) =>
        runPlanned(
          command,
          planner,
          options.delete === true ? 'change-degraded' : 'change',
          selected?.join(' ') ?? '--all',
        );
      if (options.delete === true) {
        if ((options.pool ?? options.link ?? options.scratch) !== undefined)
          throw new CliError('--delete cannot be combined with --pool, --link or --scratch', 2);
        const { planSnapshotDelete } = await import('#src/admin/backup/snapshot/delete.ts');
        return run((cluster) => planSnapshotDelete(cluster, selected, options.keepDisks));
      }
      if (options.keepDisks === true) throw new CliError('--keep-disks requires --delete', 2);
      const { planSnapshot } = await import('#src/admin/backup/snapshot/take.ts');
      const { createCopier } = await import('./snapshot-copier.ts');
      const scratch = options.scratch ?? (await import('#src/admin/backup/settings.ts')).configuredScratch();
      return run((cluster) =>
        planSnapshot(cluster, selected, createCopier(cluster, scratch), { ...options, scratch }),
      );
    });

  planned(guest, 'revert <name>', 'restart a guest on the disks of its snapshot')
    .example('guest revert web0')
    .option('--undo', 'restart the guest on the disks that it left in the revert')
    .option(
      '--shutdown-timeout <time>',
      'power the guest off if it has not shut down after this time',
      duration,
    )
    .option(
      '--force',
      'continue even if a node fails a check, and power the guest off if it does not shut down',
    )
    .handle(async (name, options, command) => {
      const { planRevert } = await import('#src/admin/backup/snapshot/revert.ts');
      if (options.dryRun !== true)
        await withClient(command, (client) => waitForSnapshot(client, name).then(() => 0));
      return runPlanned(command, (cluster) => planRevert(cluster, name, options), 'change-degraded');
    });
}
