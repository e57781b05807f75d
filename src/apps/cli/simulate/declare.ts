/** Declares `picket simulate`. */
import type { CliCommand } from '../shared/subcommand.ts';

export function declareSimulate(program: CliCommand): void {
  program
    .command('simulate [file] [events...]')
    .description('simulate failures without affecting the cluster')
    .option('--all', 'simulate each single failure, and show the outcomes and remedies in one table')
    .option('--fresh', "begin with a fresh start of all nodes instead of the cluster's current state")
    .option(
      '--start-time <service=time...>',
      'time that a service takes to start (default: typical for its resources)',
    )
    .option('--boot-time <time>', 'time from power-on until picketd is running (default: 3 min)')
    .option(
      '--memory <MiB>',
      'memory that each node has for guests (default: as the running cluster reports)',
    )
    .option('--corosync <file>', 'corosync.conf, if the file is a Pacemaker CIB')
    .option('--events', 'list the available events, and the names that they accept')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
The simulation runs the real daemon code in virtual time, with the dependencies, timings and fence methods from
cluster.xml. Hosts, networks, fence devices and resources are simulated. They work normally, at typical speeds, unless
an event changes that. If picketd is running on this host, the simulation begins with the cluster's current state.

Examples:
  picket simulate "power off node2 at 10s" "power on node2 at 60s"
  picket simulate "unplug node2"
  picket simulate --all
  picket simulate --all cib.xml
  picket simulate new.xml "cut link sn of node1" "fence of node1 fails"`,
    )
    .handle(async (file, events, options) =>
      (await import('./command.ts')).simulateCommand(
        file === undefined ? events : [file, ...events],
        options,
      ),
    );
}
