/** Declares `picket init`, `picket node add|remove`, `picket witness add|remove` and `picket service list|add|remove`. */
import { type CliCommand, IF_NEEDED, subcommand } from '../shared/subcommand.ts';

const NO_DRILL = [
  '--no-drill',
  'do not reset idle hosts to test their watchdogs, which self-fencing requires',
] as const;

export function declareInit(program: CliCommand): void {
  const init = program
    .command('init')
    .description('create a cluster from this host and its peers')
    .option(
      '--node <host...>',
      'another host, as a name, an address, or NAME=ADDRESS,ADDRESS with one address per network',
    )
    .option(
      '--replication-link <name>',
      'network for DRBD and migration (default: the one without a bridge or default route)',
    )
    .option('--bmc <node=address...>', "address of a node's BMC (default: detected on the host)")
    .option('--bmc-user <user...>', 'BMC user (NODE=USER for a single node)')
    .option(
      '--bmc-password-file <file...>',
      'file with the BMC password, or - for standard input (NODE=FILE for a single node)',
    )
    .option(
      '--bmc-agent <agent...>',
      'fence agent (default: detect IPMI and Redfish; NODE=AGENT for a single node)',
    )
    .option(
      '--bmc-option <name=value...>',
      'set a device attribute, such as cipher=3 or redfish.ipport=8443 (NODE:NAME=VALUE for a single node)',
    )
    .option(
      '--pdu <node=outlets...>',
      "also fence through a switched PDU; give ADDRESS:OUTLET for each of the node's power supplies, separated by commas",
    );
  withPduOptions(init)
    .option('--no-fencing', 'allow nodes without a fence device')
    .option('--watchdog', 'use watchdog self-fencing for nodes without a BMC')
    .option(
      '--watchdog-fallback',
      'use watchdog self-fencing as the last method of every node (default with a witness and hardware watchdogs)',
    )
    .option('--no-watchdog-fallback', 'do not set up self-fencing together with the witness')
    .option(...NO_DRILL)
    .option('--no-bmc-watchdog', "do not use the BMCs' timers, which speed up the failover after a crash")
    .option('--witness <host>', 'set up a witness on this third host over SSH (recommended for two nodes)')
    .option(
      '--ping <address>',
      'router that both nodes of a two-node cluster can reach (default: their gateway)',
    )
    .option('--no-ping', 'do not configure a ping target')
    .option('--alert-mail <address...>', "send alerts to these addresses with the hosts' sendmail")
    .option('--name <name>', 'cluster name (default: ha-cluster)')
    .option('--start', 'start Picket on all hosts, now and at every boot')
    .option('--no-start', 'do not start Picket')
    .option('--dry-run', 'show cluster.xml without writing anything')
    .option('-y, --yes', 'write the files without asking for confirmation')
    .option('--json', 'print JSON')
    .example(
      'init',
      'init --node 10.20.0.2 --witness 10.20.0.9 --bmc-user admin --bmc-password-file /root/bmc --start --yes',
    )
    .handle(async (options) => (await import('./init-command.ts')).initCommand(options));
  program
    .command('probe-device', { hidden: true })
    .description(
      'detect or test a fence device for picket init on another host, as specified on standard input',
    )
    .handle(async () => (await import('./probe-command.ts')).probeDeviceCommand());
}

export function declareService(program: CliCommand): void {
  const service = program
    .command('service')
    .description('list, add or remove services')
    .example('service list');
  subcommand(service, 'list', 'list all services and managed guests with their state and node')
    .example('service list')
    .runLazily(async () => (await import('../services/list.ts')).serviceListCommand);
  service
    .command('remove <service>')
    .description('remove a service or guest from cluster.xml, after showing what will stop')
    .option(...IF_NEEDED)
    .confirmable()
    .option('--json', 'print JSON')
    .example('service remove service:shop')
    .runLazily(async () => (await import('./service-remove.ts')).serviceRemoveCommand);
  service
    .command('add [kind] [name]')
    .description('add a service of kind address, filesystem, web or database; resources can be combined')
    .option('--address <address>', 'floating IP address for clients, such as 10.20.0.80 or 10.20.0.80/24')
    .option('--unit <unit>', 'systemd unit, such as nginx or postgresql@15-main')
    .option('--device <device>', 'shared device with a file system, such as UUID=... or /dev/disk/by-id/...')
    .option('--mount <directory>', 'mount point (default: /srv/NAME)')
    .option('--fstype <type>', 'file system type, such as ext4 or xfs (default: detected by mount)')
    .option('--drbd <resource>', 'DRBD resource that holds the file system')
    .option('--domain <name>', 'failover domain of the service')
    .option(...IF_NEEDED)
    .confirmable()
    .option('--json', 'print JSON')
    .example(
      'service add',
      'service add web shop --unit nginx --address 10.20.0.80/24 --device UUID=... --mount /srv/shop',
    )
    .run(async (client, kind, name, options) =>
      (await import('./service-command.ts')).serviceAddCommand(client, { kind, name }, options),
    );
}

export function declareNode(program: CliCommand): CliCommand {
  const node = program
    .command('node')
    .description('list, add, remove or rebuild cluster nodes')
    .example('node add 10.20.0.3');
  subcommand(node, 'list', 'list all nodes, with their states, links and numbers of services')
    .example('node list')
    .runLazily(async () => (await import('../nodes/list.ts')).nodeListCommand);
  const add = node
    .command('add <host>')
    .description(
      'add a host to the cluster; the daemons restart one at a time while the services keep running',
    )
    .option('--bmc <address...>', "address of the host's BMC (default: detected on the host)")
    .option('--bmc-user <user...>', 'BMC user')
    .option('--bmc-password-file <file...>', 'file with the BMC password, or - for standard input')
    .option('--bmc-agent <agent...>', 'fence agent (default: detect IPMI and Redfish)')
    .option('--bmc-option <name=value...>', 'set a device attribute, such as cipher=3 or redfish.ipport=8443')
    .option(
      '--pdu <outlets...>',
      "also fence through a switched PDU; give ADDRESS:OUTLET for each of the host's power supplies, separated by commas",
    );
  withPduOptions(add)
    .option(
      '--watchdog-fallback',
      "use watchdog self-fencing as the node's last method (default if another node uses it and the watchdog is suitable)",
    )
    .option('--no-watchdog-fallback', 'do not set up self-fencing on the node')
    .option(...NO_DRILL)
    .option('--no-bmc-watchdog', "do not load the drivers for the timer of the host's BMC")
    .option('--no-fencing', 'allow a node without a fence device')
    .option(...IF_NEEDED)
    .confirmable()
    .option('--json', 'print JSON')
    .example('node add 10.20.0.3', 'node add n3=10.20.0.3,10.10.0.3 --bmc 10.20.51.3 --bmc-user picket')
    .runLazily(async () => (await import('./node-command.ts')).nodeAddCommand);
  node
    .command('remove <node>')
    .description('remove a node permanently, after moving its services to other nodes')
    .option('--force', 'remove the node even if it has DRBD copies')
    .option(...IF_NEEDED)
    .confirmable()
    .option('--json', 'print JSON')
    .example('node remove n3')
    .runLazily(async () => (await import('./node-command.ts')).nodeRemoveCommand);
  return node;
}

export function declareWitness(program: CliCommand): void {
  const witness = program
    .command('witness')
    .description('add or remove the witness, which gives a two-node cluster its third vote')
    .example('witness add 10.20.0.9');
  const change = <Usage extends string>(usage: Usage, summary: string) =>
    subcommand(witness, usage, summary).confirmable().option('--force', 'replace an unfinished change');
  change('add <host>', 'set up and test a witness over SSH, and add self-fencing; the services keep running')
    .example('witness add 10.20.0.9')
    .option('--watchdog-fallback', 'require self-fencing, even with a virtual or software watchdog')
    .option('--no-watchdog-fallback', 'do not set up self-fencing')
    .option(...NO_DRILL)
    .runLazily(async () => (await import('./witness-command.ts')).witnessAddCommand);
  change('remove', 'remove the witness, even if it has failed; the services keep running')
    .example('witness remove')
    .runLazily(async () => (await import('./witness-command.ts')).witnessRemoveCommand);
  subcommand(witness, 'key <file>', 'write the key for a witness that you start manually')
    .example('witness key authkey')
    .option('--config <file>', 'read this file instead of /etc/picket/cluster.xml')
    .runLazily(async () => (await import('./witness-key-command.ts')).witnessKeyCommand);
}

function withPduOptions<Args extends unknown[], Options>(command: CliCommand<Args, Options>) {
  return command
    .option('--pdu-agent <agent>', 'fence agent of the PDUs (default: fence_apc_snmp)')
    .option('--pdu-user <user>', 'PDU user (omit it for an SNMP community)')
    .option(
      '--pdu-password-file <file>',
      'file with the PDU password or SNMP community, or - for standard input',
    )
    .option('--pdu-option <name=value...>', 'set an attribute of the PDUs, such as snmp_version=2c');
}
