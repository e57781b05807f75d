/** Declares the subcommands of `picket`. Their code is loaded on demand, so that `picket status` starts quickly. */

import { type Command, CommanderError, Help } from 'commander';
import { type ControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { SERVICE_COMMANDS } from '#src/api/types/service-verbs.ts';
import { declareBackup } from './backup/declare-backup.ts';
import { declareConfig } from './config/commands.ts';
import { declareDrbd } from './drbd/commands.ts';
import { declareGuest } from './guest/commands.ts';
import { organizeHelp } from './help-groups.ts';
import { declareImport } from './import/declare.ts';
import { declareRestrict } from './nodes/restrict-command.ts';
import { declareNotify } from './notify/declare.ts';
import { declareForPackages } from './package-commands.ts';
import { declareReport } from './report/declare.ts';
import { declareRolling } from './rolling/declare.ts';
import type { ServiceOptions } from './services/command.ts';
import { declareInit, declareNode, declareService, declareWitness } from './setup/declare.ts';
import { CliError } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { type CliCommand, createCommand, subcommand, withClient } from './shared/subcommand.ts';
import { declareSimulate } from './simulate/declare.ts';
import { declareMetrics } from './status/metrics-command.ts';
import { declareStorage } from './storage/declare.ts';
import { declareTest } from './test/command.ts';
import { declareWeb } from './web/declare.ts';

/** The code of the CommanderError that `--version` throws. The caller prints the version, which may require git. */
export const VERSION_REQUESTED = 'commander.version';

export function createProgram(): Command {
  const program = createCommand('picket');
  program
    .description(
      'Manage a Picket cluster. When a node fails, Picket fences it and starts its services on another node.',
    )
    .option('-V, --version', 'show the version and the commit')
    .on('option:version', () => {
      throw new CommanderError(0, VERSION_REQUESTED, '');
    })
    .option(
      '--socket <path>',
      "picketd's control socket (default: $PICKET_SOCKET or /run/picket/control.sock)",
    )
    .configureHelp({
      showGlobalOptions: true,
      // Without `[options]` in the list, the descriptions have enough room to wrap on an 80-column terminal.
      subcommandTerm: (command) => new Help().subcommandTerm(command).replace(' [options]', ''),
    })
    .showSuggestionAfterError()
    .exitOverride();

  declareInit(program);

  subcommand(program, 'status', 'show nodes, services and current problems')
    .option('--all', 'show every node, device, service and fence, even in a large cluster')
    .option('--watch', 'refresh every second (arrow and page keys scroll, q quits)')
    .option('--check', 'print one line for monitoring, and exit with 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN')
    .option('--timing', 'show heartbeat timing, and recommend warntime and deadtime values')
    .example('status --watch')
    .runLazily(async () => (await import('./status/command.ts')).statusCommand);

  subcommand(program, 'why <name>', 'explain the state of a service or node, and what to do')
    .example('why service:web', 'why node2')
    .runLazily(async () => (await import('./status/why-command.ts')).whyCommand);

  subcommand(program, 'explain <service>', 'show which nodes can run a service, and why')
    .example('explain service:web')
    .runLazily(async () => (await import('./status/explain-command.ts')).explainCommand);

  declareServiceCommands(program);
  subcommand(program, 'rebalance', 'spread the guests over the nodes by live migration')
    .example('rebalance --dry-run')
    .option('--dry-run', 'show the plan without migrating anything')
    .option('--cancel', 'begin no further migration of a running rebalance')
    .conflicts('dryRun')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .runLazily(async () => (await import('./services/move-plans.ts')).rebalanceCommand);
  declareRestrict(program);
  declareService(program);
  const node = declareNode(program);
  declareWitness(program);
  declareNotify(program);
  const guest = declareGuest(program);
  declareStorage(program, guest, node, declareDrbd(program));
  declareBackup(program, guest);
  declareMetrics(program);
  declareForPackages(program);
  declareReport(program);
  declareSimulate(program);
  declareWeb(program);

  subcommand(program, 'fence <node>', 'fence a node, or test its fence devices')
    .option('--off', 'leave the node powered off')
    .option('--test', 'test every fence device from every node, without fencing')
    .option('--reboot', 'power the node on again afterward (default)')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .example('fence node2 --off', 'fence node2 --test')
    .handle(async (node, options, command) => {
      if (options.test === true) {
        if (options.off === true || options.reboot === true)
          throw new CliError('--test cannot be combined with --off or --reboot', 2);
        const { fenceTestCommand } = await import('./fencing/fence-test-command.ts');
        return withClient(command, (client) => fenceTestCommand(client, node, options));
      }
      if (options.off === true && options.reboot === true)
        throw new CliError('--off cannot be combined with --reboot', 2);
      const { fenceCommand } = await import('./fencing/commands.ts');
      return withClient(command, (client) =>
        fenceCommand(client, node, options.off ? 'off' : 'reboot', options),
      );
    });

  subcommand(program, 'fences [node]', 'show the history of recent fences')
    .example('fences node2')
    .runLazily(async () => (await import('./fencing/fences-command.ts')).fencesCommand);

  subcommand(program, 'confirm-down <node>', 'manually confirm that a node is powered off')
    .option('-y, --yes', 'do not ask for confirmation')
    .option(
      '--although-power-is-on',
      'confirm even though the fence device incorrectly reports that the power is on',
    )
    .example('confirm-down node2')
    .runLazily(async () => (await import('./fencing/commands.ts')).confirmDownCommand);

  subcommand(program, 'events', 'show the event log (with --json, one object per line)')
    .option('-f, --follow', 'keep printing new events')
    .option('--service <service...>', 'show the history of these services, with one line per operation')
    .option('-S, --since <time>', 'omit events before a time, such as "2026-11-21 02:00", yesterday or -2h')
    .option('-U, --until <time>', 'omit events after a time')
    .option('--after <number>', 'show only events with a higher sequence number')
    .option(
      '--failover [id]',
      'show one failover (default: the most recent), with times relative to its first event',
    )
    .example('events --follow', 'events --service web0 --since yesterday')
    .runLazily(async () => (await import('./status/events-command.ts')).eventsCommand);

  subcommand(program, 'reload', "apply this node's cluster.xml and reread the key file")
    .option('--no-wait', 'return once the file is applied or rejected, without waiting for the services')
    .example('reload')
    .runLazily(async () => (await import('./config/reload-command.ts')).reloadCommand);

  subcommand(program, 'restart-daemon', 'restart picketd on this node while its services keep running')
    .option('--no-wait', 'return immediately, without waiting for the node to rejoin')
    .option('--timeout <time>', 'time limit for rejoining (default: 2min, or 6 times deadtime if longer)')
    .addHelpText('after', '\nExample, after an update:\n  picket restart-daemon')
    .runLazily(async () => (await import('./nodes/restart-daemon-command.ts')).restartDaemonCommand);

  subcommand(program, 'shutdown', 'stop all services in place, and stop picketd on all nodes')
    .example('shutdown --poweroff --within 5min')
    .option('--poweroff', 'also power off the hosts')
    .option('--within <time>', 'destroy the guests that are still running after this time, such as 5min')
    .option('--dry-run', 'show the plan without stopping anything')
    .option('--force', 'continue even if a running guest has the only copy of a deleted image')
    .option('--cancel', 'cancel a shutdown, and start the services again')
    .conflicts('poweroff', 'within', 'dryRun')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .run(async (client, options) => {
      const { shutdownCommand } = await import('./nodes/shutdown-command.ts');
      return shutdownCommand(client, options, socketPath(options.socket) === DEFAULT_SOCKET);
    });

  subcommand(program, 'check [file]', 'validate a cluster.xml file')
    .option('--all-nodes', 'also check the file against the hosts of the other nodes')
    .example('check ./cluster.xml')
    .runLazily(async () => (await import('./config/check-command.ts')).checkCommand);

  const config = program
    .command('config')
    .description('edit, show, compare, apply or import cluster.xml')
    .example('config edit');
  declareRolling(program, config);
  declareConfig(config);
  declareImport(program, config);

  subcommand(program, 'keygen <file>', 'generate the shared cluster key')
    .option('--force', 'replace an existing file')
    .option('--add', 'add a key to an existing file (picket key rotate performs a whole rotation)')
    .example('keygen /etc/picket/authkey')
    .handle(async (file, options) =>
      (await import('./config/keygen-command.ts')).keygenCommand(file, options),
    );

  declareTest(program);

  program
    .command('demo')
    .summary('demonstrate a failover on this machine (no root required)')
    .description(
      'Demonstrate a failover on this machine in about 30 seconds. Two nodes run three services. One node fails and is fenced, and its peer takes over. The demo does not require root and leaves nothing behind. Press Ctrl-C to stop it.',
    )
    .option(
      '--keep',
      'keep the cluster running until Ctrl-C, so that you can try the web page and other commands',
    )
    .option('--json', 'print the measured times as a JSON object on the last line')
    .example('demo --keep')
    .handle(async (options) => (await import('./demo.ts')).runDemo(options));
  organizeHelp(program);
  return program;
}

function declareServiceCommands(program: CliCommand): void {
  const force = [
    '--force',
    'stop a guest even if that loses data, as when it does not shut down in time',
  ] as const;
  for (const [verb, summary, takesNode] of SERVICE_COMMANDS) {
    if (verb === 'enable') declareSelection(program, verb, summary).alias('start');
    if (verb === 'disable')
      declareSelection(program, verb, summary)
        .alias('stop')
        .option(...force)
        .option(
          '--although-unclear',
          'disable a service in state failed or error even if a node cannot determine whether it is running',
        );
    if (verb === 'enable' || verb === 'disable') continue;
    // `convalesce` is rgmanager's name, which the API uses too.
    const name = verb === 'convalesce' ? 'repair' : verb;
    const example = `${name} ${verb === 'migrate' ? 'vm:web0' : 'service:web'}${takesNode ? ' node2' : ''}`;
    const declared = subcommand(program, name, summary).argument('<service>').example(example);
    if (verb === 'convalesce') declared.alias(verb);
    if (verb === 'restart' || verb === 'relocate') declared.option(...force);
    if (verb === 'migrate')
      declared.option('--cancel', 'cancel a running or pending migration, and keep the guest on its node');
    const execute = async (client: ControlClient, wanted: ServiceCommand, options: ServiceOptions) =>
      (await import('./services/command.ts')).serviceCommand(client, wanted, options);
    declared.option('-q, --quiet', 'do not show progress');
    if (takesNode)
      declared
        .argument('[node]')
        .run((client, service, node, options) =>
          execute(client, { verb, service, ...(node !== undefined && { node }) }, options),
        );
    else declared.run((client, service, options) => execute(client, { verb, service }, options));
  }

  declareSelection(program, 'move', 'migrate guests live, or relocate any other services');
}

function declareSelection(
  program: CliCommand,
  verb: 'enable' | 'disable' | 'move',
  summary: string,
): Command {
  const declared = subcommand(program, verb, summary).argument('<service...>');
  if (verb !== 'disable')
    declared
      .usage('[options] <service...> [node]')
      .option('--to <node>', 'target node; all arguments are then treated as services');
  if (verb === 'move') declared.option('--dry-run', 'show what would happen, and change nothing');
  const examples =
    verb === 'disable' ? ['service:web', 'web0 db0'] : ['vm:web0 node2', 'web0 db0 --to node2'];
  return declared
    .option('-q, --quiet', 'do not show progress')
    .example(...examples.map((names) => `${verb} ${names}`))
    .run(async (client, names, options) =>
      (await import('./selection/command.ts')).selectionCommand(client, verb, names, options),
    );
}
