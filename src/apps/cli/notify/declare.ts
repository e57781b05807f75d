/** Declares `picket notify add|test|list|remove`. */
import { type CliCommand, IF_NEEDED, subcommand } from '../shared/subcommand.ts';

export function declareNotify(program: CliCommand): void {
  const notify = program
    .command('notify')
    .description('add, test, list or remove the targets of alerts')
    .example('notify add mail admin@example.com');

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
    .option('--if-needed', 'send no test if the target already exists')
    .confirmable()
    .example(
      'notify add mail admin@example.com',
      'notify add slack',
      'notify add ntfy --url-file /root/topic --severity critical --yes',
    )
    .runLazily(async () => (await import('./change-commands.ts')).notifyAddCommand);
  subcommand(notify, 'test [name]', 'send a test alert from every node to every target, or to one')
    .example('notify test')
    .option('--events', 'also send the event notify.test to every <notify> program and URL')
    .runLazily(async () => (await import('./test-command.ts')).notifyTestCommand);
  subcommand(notify, 'list', 'list the targets of alerts, without their secrets')
    .example('notify list')
    .runLazily(async () => (await import('./list-command.ts')).notifyListCommand);
  subcommand(notify, 'remove <name>', 'remove a target from cluster.xml')
    .option(...IF_NEEDED)
    .confirmable()
    .example('notify remove slack')
    .runLazily(async () => (await import('./change-commands.ts')).notifyRemoveCommand);
}
