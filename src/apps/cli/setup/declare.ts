/** Declares `picket init`, `picket node add|remove` and `picket service add|remove`. */
import type { Command } from 'commander';
import type { End } from '#src/apps/cli/subcommand.ts';
import type { ChangeOptions } from './change.ts';
import type { NodeOptions } from './node-command.ts';
import type { InitOptions } from './options.ts';
import type { ServiceOptions } from './service-options.ts';

export function declareInit(program: Command, done: (code: number) => void): void {
  program
    .command('init')
    .description(
      'make a cluster of this host and others: asks what it does not find, shows the file, copies it',
    )
    .option(
      '--node <host...>',
      'another host: its name or address, or NAME=ADDRESS,ADDRESS with one for each network',
    )
    .option('--bmc <node=address...>', "a node's management controller (default: as the host tells)")
    .option('--bmc-user <user...>', 'its user; NODE=USER for one of them')
    .option(
      '--bmc-password-file <file...>',
      'file with the password, - for standard input; NODE=FILE for one of them',
    )
    .option('--bmc-agent <agent...>', 'fence agent (default: fence_ipmi); NODE=AGENT for one of them')
    .option('--no-fencing', 'go on with nodes that nothing can switch off')
    .option('--watchdog', 'nodes without a controller are reset by their own watchdogs')
    .option('--witness <address>', 'a third host that runs picket-witness')
    .option('--ping <address>', 'a router that both of two nodes reach (default: their default gateway)')
    .option('--no-ping', 'none')
    .option('--name <name>', 'name of the cluster (default: ha-cluster)')
    .option('--start', 'start Picket on all hosts, now and at each boot')
    .option('--no-start', "don't")
    .option('--dry-run', 'show cluster.xml, write nothing')
    .option('-y, --yes', "don't ask whether to write")
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  picket init\n  picket init --node 10.20.0.2 --bmc-user admin --bmc-password-file /root/bmc --start --yes',
    )
    .action(async (options: InitOptions) => {
      const { initCommand } = await import('./init-command.ts');
      done(await initCommand(options));
    });
}

/** `end` runs work with a client, and keeps its exit code. */

export function declareService(program: Command, end: End): void {
  const service = program.command('service').description('services in cluster.xml');
  service
    .command('remove <service>')
    .description('take a service out of cluster.xml: shows what stops, then asks')
    .option('--dry-run', 'show the change, do nothing')
    .option('-y, --yes', "don't ask")
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  picket service remove service:shop')
    .action(async (name: string, options: ChangeOptions, command: Command) => {
      const { serviceRemoveCommand } = await import('./service-remove.ts');
      await end(command, (client) => serviceRemoveCommand(client, name, options));
    });
  service
    .command('add [kind] [name]')
    .description('keep something running: address, filesystem, web, database; parts may go together')
    .option('--address <address>', 'an address for clients, which moves with it: 10.20.0.80 or 10.20.0.80/24')
    .option('--unit <unit>', 'the unit of systemd, such as nginx or postgresql@15-main')
    .option('--device <device>', 'a file system that all nodes see: UUID=..., /dev/disk/by-id/...')
    .option('--mount <folder>', 'where it is mounted (default: /srv/NAME)')
    .option('--fstype <type>', 'ext4, xfs ... (default: mount finds out)')
    .option('--drbd <resource>', 'the DRBD resource that holds the file system')
    .option('--domain <name>', 'its failover domain')
    .option('--dry-run', 'show the change, do nothing')
    .option('-y, --yes', "don't ask")
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  picket service add\n  picket service add web shop --unit nginx --address 10.20.0.80/24 --device UUID=... --mount /srv/shop',
    )
    .action(
      async (
        kind: string | undefined,
        name: string | undefined,
        options: ServiceOptions,
        command: Command,
      ) => {
        const { serviceAddCommand } = await import('./service-command.ts');
        await end(command, (client) => serviceAddCommand(client, { kind, name }, options));
      },
    );
}

export function declareNode(program: Command, end: End): void {
  const node = program.command('node').description('nodes of a cluster that stands');
  node
    .command('add <host>')
    .description(
      'make a host a node: shows the change, copies the files, restarts the daemons one by one; services go on',
    )
    .option('--bmc <address...>', 'its management controller (default: as the host tells)')
    .option('--bmc-user <user...>', "the controller's user")
    .option('--bmc-password-file <file...>', 'file with the password, - for standard input')
    .option('--bmc-agent <agent...>', 'fence agent (default: fence_ipmi)')
    .option('--no-fencing', 'go on where nothing can switch it off')
    .option('--dry-run', 'show the change, do nothing')
    .option('-y, --yes', "don't ask")
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  picket node add 10.20.0.3\n  picket node add n3=10.20.0.3,10.10.0.3 --bmc 10.20.51.3 --bmc-user picket',
    )
    .action(async (host: string, options: NodeOptions, command: Command) => {
      const { nodeAddCommand } = await import('./node-command.ts');
      await end(command, (client) => nodeAddCommand(client, host, options));
    });
  node
    .command('remove <node>')
    .description('have a node leave for good: its services move away, the others go on without it')
    .option('--dry-run', 'show the change, do nothing')
    .option('-y, --yes', "don't ask")
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  picket node remove n3')
    .action(async (name: string, options: ChangeOptions, command: Command) => {
      const { nodeRemoveCommand } = await import('./node-command.ts');
      await end(command, (client) => nodeRemoveCommand(client, name, options));
    });
}
