/** Declares `picket report`. */
import type { CliCommand } from '../shared/subcommand.ts';

export function declareReport(program: CliCommand): void {
  program
    .command('report')
    .description('collect events, logs and state from all nodes, without passwords')
    .option('--from <time>', 'start time, such as "2026-11-21 02:00", 02:00, or 6h for 6 hours ago', '4h')
    .option('--to <time>', 'end time', 'now')
    .option('--nodes <node...>', 'include only these nodes')
    .option(
      '-o, --output <file>',
      'write the archive to this file, never overwriting (default: named after the cluster and time, in the current directory)',
    )
    .option('--local', 'include only this host (does not need picketd)')
    .option('--config <file>', "this host's cluster.xml", '/etc/picket/cluster.xml')
    .option('--state <directory>', "picketd's state directory on this host", '/var/lib/picket')
    .option('--json', 'print JSON')
    .option('--part <file>', "write this host's part for other nodes to fetch (used by picketd)")
    .hidden()
    .option('--node <name>', 'name of this node (used by picketd)')
    .hidden()
    .example('report --from 02:00 --to 03:30')
    .handle(async (options) => (await import('./command.ts')).reportCommand(options));
}
