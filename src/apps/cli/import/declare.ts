/** Declares `picket config import` and `picket adopt`. */
import { type Command, Option } from 'commander';
import type { ImportCommandOptions } from '#src/admin/import/options.ts';
import { type CliCommand, setExitCode, subcommand } from '../shared/subcommand.ts';

export function declareImport(program: CliCommand, config: CliCommand): void {
  const pacemaker = (flags: string, help: string): Option => new Option(flags, help).conflicts('ha.cf');
  const heartbeat = (flags: string, help: string): Option => new Option(flags, help).conflicts('cib');
  subcommand(config, 'import', 'convert a Pacemaker or Heartbeat configuration to cluster.xml')
    .addOption(pacemaker('--cib [file]', "Pacemaker's CIB (default: query the running cluster)"))
    .addOption(pacemaker('--corosync <file>', 'corosync.conf, for the node addresses and the quorum device'))
    .addOption(
      pacemaker('--bmc <node=address...>', "fence a node through its BMC instead of the CIB's devices"),
    )
    .addOption(pacemaker('--bmc-user <user>', 'user name for the BMCs'))
    .addOption(pacemaker('--bmc-password-file <file>', 'file that contains the password for the BMCs'))
    .addOption(pacemaker('--watchdog', 'let nodes fence themselves with their watchdog'))
    .addOption(pacemaker('--witness <ip>', 'address of a third host that provides a vote'))
    .option('--ha.cf <file>', "Heartbeat's configuration file (nodes, links, timing and STONITH devices)")
    .addOption(heartbeat('--haresources <file>', "Heartbeat's list of services"))
    .addOption(
      heartbeat('--authkeys <file>', 'generate a replacement for this key file, in the output directory'),
    )
    .addOption(
      heartbeat(
        '--outlet <node=plug...>',
        'power switch outlet of a node (NODE=SWITCH/PLUG if there are several switches)',
      ),
    )
    .addOption(heartbeat('--systemd', 'use systemd units instead of /etc/init.d scripts'))
    .option('--output <file>', 'write to this file instead of standard output (never overwrites)')
    .option('--name <name>', 'cluster name (default: the existing name, or ha-cluster)')
    .option('--address <node=ip...>', 'address of a node (NODE/LINK=IP if there are several links)')
    .option('--no-fencing', 'allow nodes without a fence device')
    .addHelpText(
      'after',
      `
Examples:
  picket config import --cib --output /etc/picket/imported.xml
  picket config import --cib cib.xml --corosync corosync.conf --output cluster.xml
  picket config import --ha.cf /etc/ha.d/ha.cf --haresources /etc/ha.d/haresources \\
    --authkeys /etc/ha.d/authkeys --address node1=10.0.0.1 --address node2=10.0.0.2 --output cluster.xml`,
    )
    .action(async (options: ImportCommandOptions) => {
      const { importCommand } = await import('./command.ts');
      setExitCode(await importCommand(options));
    });

  subcommand(program, 'adopt', 'take over the services that another cluster manager started on this host')
    .example('adopt')
    .action(async (_: unknown, command: Command) => {
      const { adoptCommand } = await import('./adopt.ts');
      setExitCode(await adoptCommand(command.optsWithGlobals()));
    });
}
