/** Declares `picket config edit`, `picket config apply` and `picket key rotate`. */
import { type CliCommand, subcommand } from '../shared/subcommand.ts';

export function declareRolling(program: CliCommand, config: CliCommand): void {
  const change = <Usage extends string>(usage: Usage, summary: string) =>
    subcommand(config, usage, summary)
      .confirmable()
      .option('-m, --message <reason>', 'record a reason in the history')
      .option('--force', 'replace an unfinished change');

  change('edit', 'edit the active cluster.xml and apply it, restarting the daemons if required')
    .example('config edit')
    .runLazily(async () => (await import('./edit-command.ts')).editCommand);
  change('apply <file>', 'apply a file under the next version number, restarting the daemons if required')
    .example('config apply ./cluster.xml --yes')
    .runLazily(async () => (await import('./apply-command.ts')).applyCommand);

  const key = program.command('key').description('rotate the cluster key').example('key rotate');
  subcommand(key, 'rotate', 'replace the cluster key on all nodes and the witness')
    .confirmable()
    .example('key rotate')
    .runLazily(async () => (await import('./rotate-command.ts')).rotateCommand);
}
