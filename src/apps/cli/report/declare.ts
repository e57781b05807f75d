/** Declares `picket report`. */
import { type Command, Option } from 'commander';
import type { ReportOptions } from './command.ts';

export function declareReport(program: Command, done: (code: number) => void): void {
  program
    .command('report')
    .description('write one archive with events, logs and state of all nodes, without passwords')
    .option('--from <time>', 'begin: "2026-11-21 02:00", 02:00, or 6h for so long ago', '4h')
    .option('--to <time>', 'end', 'now')
    .option('--nodes <node...>', 'only these nodes')
    .option(
      '-o, --output <file>',
      'write it there; never replaces a file (default: a name with cluster and time, here)',
    )
    .option('--local', 'only this host; needs no daemon')
    .option('--config <file>', "this host's cluster.xml", '/etc/picket/cluster.xml')
    .option('--state <folder>', "the daemon's folder on this host", '/var/lib/picket')
    .option('--json', 'print JSON')
    .addOption(
      new Option('--part <file>', 'for picketd: the part of this host, as the others fetch it').hideHelp(),
    )
    .addOption(new Option('--node <name>', 'for picketd: name of this node').hideHelp())
    .addHelpText('after', '\nExample:\n  picket report --from 02:00 --to 03:30')
    .action(async (_options: unknown, command: Command) => {
      const { reportCommand } = await import('./command.ts');
      done(await reportCommand(command.optsWithGlobals<ReportOptions>()));
    });
}
