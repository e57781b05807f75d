/** Declares `picket config import` and `picket adopt`. */
import { type CliCommand, subcommand } from '../shared/subcommand.ts';

export function declareImport(program: CliCommand, config: CliCommand): void {
  subcommand(config, 'import', 'convert a Pacemaker or Heartbeat configuration to cluster.xml')
    .option('--cib [file]', "Pacemaker's CIB (default: query the running cluster)")
    .conflicts('ha.cf')
    .option('--corosync <file>', 'corosync.conf, for the node addresses and the quorum device')
    .conflicts('ha.cf')
    .option('--bmc <node=address...>', "fence a node through its BMC instead of the CIB's devices")
    .conflicts('ha.cf')
    .option('--bmc-user <user>', 'user name for the BMCs')
    .conflicts('ha.cf')
    .option('--bmc-password-file <file>', 'file that contains the password for the BMCs')
    .conflicts('ha.cf')
    .option('--watchdog', 'let nodes fence themselves with their watchdog')
    .conflicts('ha.cf')
    .option('--witness <ip>', 'address of a third host that provides a vote')
    .conflicts('ha.cf')
    .option('--ha.cf <file>', "Heartbeat's configuration file (nodes, links, timing and STONITH devices)")
    .option('--haresources <file>', "Heartbeat's list of services")
    .conflicts('cib')
    .option('--authkeys <file>', 'generate a replacement for this key file, in the output directory')
    .conflicts('cib')
    .option(
      '--outlet <node=plug...>',
      'power switch outlet of a node (NODE=SWITCH/PLUG if there are several switches)',
    )
    .conflicts('cib')
    .option('--systemd', 'use systemd units instead of /etc/init.d scripts')
    .conflicts('cib')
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
    .handle(async (options) => (await import('./command.ts')).importCommand(options));

  subcommand(program, 'adopt', 'take over the services that another cluster manager started on this host')
    .example('adopt')
    .handle(async (options) => (await import('./adopt.ts')).adoptCommand(options));
}
