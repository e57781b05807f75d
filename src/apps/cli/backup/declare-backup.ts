/** Declares `picket guest backup`. */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { CliError } from '../shared/run.ts';
import { type End, subcommand } from '../shared/subcommand.ts';
import { size } from '../storage/options.ts';
import type { BackupOptions } from './backup-command.ts';

/** `guest` must already be declared. */
export function declareBackup(program: Command, end: End): void {
  const guest = program.commands.find((one) => one.name() === 'guest') ?? program;
  subcommand(
    guest,
    'backup [name...]',
    'back up guests, even while they are running',
    'guest backup web0 --to /mnt/backup',
  )
    .option('--all', 'back up all guests')
    .requiredOption('--to <target>', 'directory on this node, or restic:REPOSITORY')
    .option(
      '--scratch <directory>',
      "directory on the guest's node for the blocks that it overwrites during the backup",
      (path) => resolve(path),
    )
    .option('--incremental <count>', 'make up to this many incremental backups after each full one', Number)
    .option('--rate <size>', 'read at most this much per second on each node, such as 100M', size)
    .option(
      '--schedule <calendar>',
      'skip the guests that any node has backed up since this systemd calendar event',
    )
    .option(
      '--keep <policy>',
      'keep only these backups of each guest: a number, or rules such as daily=7,weekly=4',
    )
    .option('--after <command>', 'run this shell command after the backups, unless all of them failed')
    .option('--dry-run', 'show what would be backed up, and change nothing')
    .action(async (names: readonly string[], options: BackupOptions, command: Command) => {
      if (names.length > 0 === (options.all === true))
        throw new CliError('specify either the names of guests or --all', 2);
      const { backUpGuests } = await import('./backup-command.ts');
      await end(command, (client) => backUpGuests(client, names, options));
    });

  program
    .command('backup-helper', { hidden: true })
    .description('export a guest for the backup command on standard input')
    .option('--release <guest>', 'wait for the helper to exit, then abort its job and thaw the guest')
    .action(async ({ release }: { readonly release?: string }) => {
      if (release !== undefined) return (await import('#src/apps/backup/source/release.ts')).guard(release);
      if (process.stdin.isTTY)
        throw new CliError('this command is internal; see picket guest backup --help', 2);
      await (await import('./helper-command.ts')).serveBackup();
    });
}
