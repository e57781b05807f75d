/** Declares `picket notify add|test|list|remove`. */
import type { Command } from 'commander';
import { type End, IF_NEEDED, subcommand } from '../shared/subcommand.ts';

export function declareNotify(program: Command, end: End): void {
  const notify = program
    .command('notify')
    .description('add, test, list or remove the targets of alerts')
    .addHelpText('after', '\nExample:\n  picket notify add mail admin@example.com');
  const confirmed = (command: Command): Command =>
    command
      .option('--dry-run', 'show the change without applying it')
      .option('-y, --yes', 'do not ask for confirmation');

  confirmed(
    subcommand(
      notify,
      'add [kind] [destination...]',
      'add or update a target of kind mail, slack, ntfy, json, program or ping, and test it',
    )
      .option('--url-file <file>', 'file with the URL, or - for standard input (default: prompt for it)')
      .option('--token-file <file>', 'file with an access token, or - for standard input')
      .option('--from <address>', 'sender of the mail (default: set by the mail server)')
      .option('--name <name>', 'name of the target (default: its kind)')
      .option('--severity <severity>', 'lowest severity to send: warning (default) or critical')
      .option('--remind <time>', 'interval of reminders, or 0 for none (default: 24h)')
      .option('--interval <time>', 'time between two pings (default: 1min)')
      .option('--if-needed', 'send no test if the target already exists'),
  )
    .addHelpText(
      'after',
      '\nExamples:\n  picket notify add mail admin@example.com\n  picket notify add slack\n  picket notify add ntfy --url-file /root/topic --severity critical --yes',
    )
    .action(
      async (
        kind: string | undefined,
        destinations: readonly string[],
        _options: unknown,
        command: Command,
      ) => {
        const { notifyAddCommand } = await import('./change-commands.ts');
        await end(command, (client) => notifyAddCommand(client, { kind, destinations }, command.opts()));
      },
    );
  subcommand(
    notify,
    'test [name]',
    'send a test alert from every node to every target, or to one',
    'notify test',
  )
    .option('--events', 'also send the event notify.test to every <notify> program and URL')
    .action(async (name: string | undefined, _options: unknown, command: Command) => {
      const { notifyTestCommand } = await import('./test-command.ts');
      await end(command, (client) => notifyTestCommand(client, name, command.opts()));
    });
  subcommand(notify, 'list', 'list the targets of alerts, without their secrets', 'notify list').action(
    async (_options: unknown, command: Command) => {
      const { notifyListCommand } = await import('./list-command.ts');
      await end(command, (client) => notifyListCommand(client, command.opts()));
    },
  );
  confirmed(
    subcommand(notify, 'remove <name>', 'remove a target from cluster.xml', 'notify remove slack').option(
      ...IF_NEEDED,
    ),
  ).action(async (name: string, _options: unknown, command: Command) => {
    const { notifyRemoveCommand } = await import('./change-commands.ts');
    await end(command, (client) => notifyRemoveCommand(client, name, command.opts()));
  });
}
