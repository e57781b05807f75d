/** Declares `picket simulate`. */
import type { Command } from 'commander';
import type { SimulateOptions } from './command.ts';

export function declareSimulate(program: Command, done: (code: number) => void): void {
  program
    .command('simulate [file] [events...]')
    .description("play what would happen, on this cluster's own cluster.xml; nothing real is touched")
    .option('--all', 'every single failure, one after the other, in one table with what would help')
    .option('--fresh', 'begin as after a start of all nodes, not as the cluster is today')
    .option('--start-time <service=time...>', 'how long a service takes to start (else usual times)')
    .option('--boot-time <time>', 'from power on until picketd runs (else 3 min)')
    .option('--events', 'list all events that can be played, with the names of this file')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
The daemons' own code decides, in virtual time, with the relations, times and fence methods of the file. Played are the hosts,
networks, fence devices and resources: they do what the events say, else they work, and take the time that is usual for their type.
Where picketd runs here, the cluster begins as it is now.

Examples:
  picket simulate "power off node2 at 10s" "power on node2 at 60s"
  picket simulate "unplug node2"
  picket simulate --all
  picket simulate new.xml "cut link sn of node1" "fence of node1 fails"`,
    )
    .action(async (file: string | undefined, events: readonly string[], _: unknown, command: Command) => {
      const { simulateCommand } = await import('./command.ts');
      const given = file === undefined ? events : [file, ...events];
      done(await simulateCommand(given, command.optsWithGlobals<SimulateOptions>()));
    });
}
