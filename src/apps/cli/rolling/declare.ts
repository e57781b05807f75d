/** Declares `picket config edit`, `picket config apply` and `picket key rotate`. */
import type { Command } from 'commander';
import { type End, subcommand } from '../shared/subcommand.ts';

export function declareRolling(program: Command, config: Command, end: End): void {
  const confirmed = (command: Command): Command =>
    command
      .option('--dry-run', 'show the change without applying it')
      .option('-y, --yes', 'do not ask for confirmation');
  const change = (usage: string, summary: string, example: string): Command =>
    confirmed(subcommand(config, usage, summary, example))
      .option('-m, --message <reason>', 'record a reason in the history')
      .option('--force', 'replace an unfinished change');

  change(
    'edit',
    'edit the active cluster.xml and apply it, restarting the daemons if required',
    'config edit',
  ).action(async (_options: unknown, command: Command) => {
    const { editCommand } = await import('./edit-command.ts');
    await end(command, (client) => editCommand(client, command.opts()));
  });
  change(
    'apply <file>',
    'apply a file under the next version number, restarting the daemons if required',
    'config apply ./cluster.xml --yes',
  ).action(async (file: string, _options: unknown, command: Command) => {
    const { applyCommand } = await import('./apply-command.ts');
    await end(command, (client) => applyCommand(client, file, command.opts()));
  });

  const key = program
    .command('key')
    .description('rotate the cluster key')
    .addHelpText('after', '\nExample:\n  picket key rotate');
  confirmed(
    subcommand(key, 'rotate', 'replace the cluster key on all nodes and the witness', 'key rotate'),
  ).action(async (_options: unknown, command: Command) => {
    const { rotateCommand } = await import('./rotate-command.ts');
    await end(command, (client) => rotateCommand(client, command.opts()));
  });
}
