/** Declares the subcommands of `picket`. Their code is loaded on demand, so that `picket status` starts quickly. */
import { type Command, CommanderError, Help, Option } from 'commander';
import { DEFAULT_SOCKET } from '#src/api/client.ts';
import { SERVICE_COMMANDS } from '#src/api/types/service-verbs.ts';
import { declareBackup } from './backup/declare-backup.ts';
import { declareConfig } from './config/commands.ts';
import type { KeygenOptions } from './config/keygen-command.ts';
import { declareDrbd } from './drbd/commands.ts';
import { declareGuest } from './guest/commands.ts';
import { organizeHelp } from './help-groups.ts';
import { declareImport } from './import/declare.ts';
import { declareRestrict } from './nodes/restrict-command.ts';
import { declareNotify } from './notify/declare.ts';
import { declareForPackages } from './package-commands.ts';
import { declareReport } from './report/declare.ts';
import { declareRolling } from './rolling/declare.ts';
import { declareInit, declareNode, declareService, declareWitness } from './setup/declare.ts';
import { CliError } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { CliCommand, end, setExitCode, subcommand } from './shared/subcommand.ts';
import { declareSimulate } from './simulate/declare.ts';
import { declareMetrics } from './status/metrics-command.ts';
import { declareStorage } from './storage/declare.ts';
import { declareTest } from './test/command.ts';
import { declareWeb } from './web/declare.ts';

interface FenceOptions {
  readonly off?: boolean;
  readonly reboot?: boolean;
  readonly test?: boolean;
}

/** The code of the CommanderError that `--version` throws. The caller prints the version, which may require git. */
export const VERSION_REQUESTED = 'commander.version';

export function createProgram(): CliCommand {
  const program = new CliCommand('picket');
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
    .addOption(
      new Option('--cancel', 'begin no further migration of a running rebalance').conflicts('dryRun'),
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .runLazily(async () => (await import('./services/move-plans.ts')).rebalanceCommand);
  declareRestrict(program);
  declareService(program);
  declareNode(program);
  declareWitness(program);
  declareNotify(program);
  declareGuest(program);
  declareDrbd(program);
  declareStorage(program);
  declareBackup(program);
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
    .action(async (node: string, options: FenceOptions, command: Command) => {
      if (options.test === true) {
        if (options.off === true || options.reboot === true)
          throw new CliError('--test cannot be combined with --off or --reboot', 2);
        const { fenceTestCommand } = await import('./fencing/fence-test-command.ts');
        return end(command, (client) => fenceTestCommand(client, node, command.opts()));
      }
      if (options.off === true && options.reboot === true)
        throw new CliError('--off cannot be combined with --reboot', 2);
      const { fenceCommand } = await import('./fencing/commands.ts');
      await end(command, (client) =>
        fenceCommand(client, node, options.off ? 'off' : 'reboot', command.opts()),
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
    .addOption(
      new Option('--cancel', 'cancel a shutdown, and start the services again').conflicts([
        'poweroff',
        'within',
        'dryRun',
      ]),
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .action(async (_options: unknown, command: Command) => {
      const { shutdownCommand } = await import('./nodes/shutdown-command.ts');
      const isOwnHost =
        socketPath(command.optsWithGlobals<{ readonly socket?: string }>().socket) === DEFAULT_SOCKET;
      await end(command, (client) => shutdownCommand(client, command.opts(), isOwnHost));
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
    .action(async (file: string, options: KeygenOptions) => {
      const { keygenCommand } = await import('./config/keygen-command.ts');
      setExitCode(await keygenCommand(file, options));
    });

  declareTest(program);

  program
    .command('demo')
    .summary('demonstrate a failover on this machine (no root required)')
    .helpOption(false)
    .allowUnknownOption()
    .argument('[options...]', 'see picket demo --help')
    .example('demo --keep')
    .action(async (args: readonly string[]) => {
      const { demo } = await import('./demo.ts');
      setExitCode(await demo(args));
    });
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
    const target = takesNode ? ' [node]' : '';
    const example = `${name} ${verb === 'migrate' ? 'vm:web0' : 'service:web'}${takesNode ? ' node2' : ''}`;
    const declared = subcommand(program, `${name} <service>${target}`, summary).example(example);
    if (verb === 'convalesce') declared.alias(verb);
    if (verb === 'restart' || verb === 'relocate') declared.option(...force);
    if (verb === 'migrate')
      declared.option('--cancel', 'cancel a running or pending migration, and keep the guest on its node');
    declared.option('-q, --quiet', 'do not show progress').action(async (service: string) => {
      const [, node] = declared.processedArgs as readonly (string | undefined)[];
      const { serviceCommand } = await import('./services/command.ts');
      const wanted = node === undefined ? { verb, service } : { verb, service, node };
      await end(declared, (client) => serviceCommand(client, wanted, declared.opts()));
    });
  }

  declareSelection(program, 'move', 'migrate guests live, or relocate any other services');
}

function declareSelection(
  program: CliCommand,
  verb: 'enable' | 'disable' | 'move',
  summary: string,
): CliCommand {
  const declared = subcommand(program, `${verb} <service...>`, summary);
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
    .action(async (names: readonly string[], _options: unknown, command: Command) => {
      const { selectionCommand } = await import('./selection/command.ts');
      await end(command, (client) => selectionCommand(client, verb, names, command.opts()));
    });
}
