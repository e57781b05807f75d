/** Declares the subcommands of `picket`. Their code is loaded on demand, so that `picket status` starts quickly. */
import { Command, CommanderError, Help, Option } from 'commander';
import { type ControlClient, createControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { SERVICE_COMMANDS } from '#src/api/types/service-verbs.ts';
import { declareCatalog } from '#src/apps/cli/backup/declare-backup.ts';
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
import { declareInit, declareNode, declareService, declareWitness } from './setup/declare.ts';
import { withCause } from './shared/not-running.ts';
import { CliError, explain } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { subcommand } from './shared/subcommand.ts';
import { print } from './shared/terminal.ts';
import { declareSimulate } from './simulate/declare.ts';
import type { StatusOptions } from './status/command.ts';
import type { EventsOptions } from './status/events-command.ts';
import { declareMetrics } from './status/metrics-command.ts';
import { declareStorage } from './storage/declare.ts';
import { declareTest } from './test/command.ts';
import { declareWeb } from './web/declare.ts';

interface CommonOptions {
  readonly json?: boolean;
  readonly socket?: string;
}

interface FenceOptions {
  readonly off?: boolean;
  readonly reboot?: boolean;
  readonly test?: boolean;
}

/** The code of the CommanderError that `--version` throws. The caller prints the version, which may require git. */
export const VERSION_REQUESTED = 'commander.version';

let exitCode = 0;

export function createProgram(): { readonly program: Command; readonly exitCode: () => number } {
  return { program: build(), exitCode: () => exitCode };
}

function build(): Command {
  const program = new Command('picket');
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

  declareInit(program, setExitCode);

  subcommand(program, 'status', 'show nodes, services and current problems')
    .option('--all', 'show every node, device, service and fence, even in a large cluster')
    .option('--watch', 'refresh every second (arrow and page keys scroll, q quits)')
    .option('--check', 'print one line for monitoring, and exit with 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN')
    .option('--timing', 'show heartbeat timing, and recommend warntime and deadtime values')
    .addHelpText('after', '\nExample:\n  picket status --watch')
    .action(async (options: StatusOptions, command: Command) => {
      const { statusCommand } = await import('./status/command.ts');
      await end(command, (client) => statusCommand(client, options));
    });

  subcommand(program, 'why <name>', 'explain the state of a service or node, and what to do')
    .addHelpText('after', '\nExamples:\n  picket why service:web\n  picket why node2')
    .action(async (name: string, _options: unknown, command: Command) => {
      const { whyCommand } = await import('./status/why-command.ts');
      await end(command, (client) => whyCommand(client, name, command.opts()));
    });

  subcommand(program, 'explain <service>', 'show which nodes can run a service, and why')
    .addHelpText('after', '\nExample:\n  picket explain service:web')
    .action(async (service: string, _options: unknown, command: Command) => {
      const { explainCommand } = await import('./status/explain-command.ts');
      await end(command, (client) => explainCommand(client, service, command.opts()));
    });

  declareServiceCommands(program);
  subcommand(
    program,
    'rebalance',
    'spread the guests over the nodes by live migration',
    'rebalance --dry-run',
  )
    .option('--dry-run', 'show the plan without migrating anything')
    .addOption(
      new Option('--cancel', 'begin no further migration of a running rebalance').conflicts('dryRun'),
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .action(async (_options: unknown, command: Command) => {
      const { rebalanceCommand } = await import('./services/move-plans.ts');
      await end(command, (client) => rebalanceCommand(client, command.opts()));
    });
  declareRestrict(program, end);
  declareService(program, end);
  declareNode(program, end);
  declareWitness(program, end);
  declareNotify(program, end);
  declareGuest(program, end);
  declareDrbd(program, end);
  declareStorage(program, end);
  declareBackup(program, end);
  declareCatalog(program, end);
  declareMetrics(program, end);
  declareForPackages(program, end);
  declareReport(program, setExitCode);
  declareSimulate(program, setExitCode);
  declareWeb(program, setExitCode);

  subcommand(program, 'fence <node>', 'fence a node, or test its fence devices')
    .option('--off', 'leave the node powered off')
    .option('--test', 'test every fence device from every node, without fencing')
    .option('--reboot', 'power the node on again afterward (default)')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('-q, --quiet', 'do not show progress')
    .addHelpText('after', '\nExamples:\n  picket fence node2 --off\n  picket fence node2 --test')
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
    .addHelpText('after', '\nExample:\n  picket fences node2')
    .action(async (node: string | undefined, options: CommonOptions, command: Command) => {
      const { fencesCommand } = await import('./fencing/fences-command.ts');
      await end(command, (client) => fencesCommand(client, node, options));
    });

  subcommand(program, 'confirm-down <node>', 'manually confirm that a node is powered off')
    .option('-y, --yes', 'do not ask for confirmation')
    .option(
      '--although-power-is-on',
      'confirm even though the fence device incorrectly reports that the power is on',
    )
    .addHelpText('after', '\nExample:\n  picket confirm-down node2')
    .action(async (node: string, _options: unknown, command: Command) => {
      const { confirmDownCommand } = await import('./fencing/commands.ts');
      await end(command, (client) => confirmDownCommand(client, node, command.opts()));
    });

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
    .addHelpText(
      'after',
      '\nExamples:\n  picket events --follow\n  picket events --service web0 --since yesterday',
    )
    .action(async (options: EventsOptions, command: Command) => {
      const { eventsCommand } = await import('./status/events-command.ts');
      await end(command, (client) => eventsCommand(client, options));
    });

  subcommand(program, 'reload', "apply this node's cluster.xml and reread the key file")
    .option('--no-wait', 'return once the file is applied or rejected, without waiting for the services')
    .addHelpText('after', '\nExample:\n  picket reload')
    .action(async (_options: unknown, command: Command) => {
      const { reloadCommand } = await import('./config/reload-command.ts');
      await end(command, (client) => reloadCommand(client, command.opts()));
    });

  subcommand(program, 'restart-daemon', 'restart picketd on this node while its services keep running')
    .option('--no-wait', 'return immediately, without waiting for the node to rejoin')
    .option('--timeout <time>', 'time limit for rejoining (default: 2min, or 6 times deadtime if longer)')
    .addHelpText('after', '\nExample, after an update:\n  picket restart-daemon')
    .action(async (_options: unknown, command: Command) => {
      const { restartDaemonCommand } = await import('./nodes/restart-daemon-command.ts');
      await end(command, (client) => restartDaemonCommand(client, command.opts()));
    });

  subcommand(
    program,
    'shutdown',
    'stop all services in place, and stop picketd on all nodes',
    'shutdown --poweroff --within 5min',
  )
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
      const isOwnHost = socketPath(command.optsWithGlobals<CommonOptions>().socket) === DEFAULT_SOCKET;
      await end(command, (client) => shutdownCommand(client, command.opts(), isOwnHost));
    });

  subcommand(program, 'check [file]', 'validate a cluster.xml file')
    .option('--all-nodes', 'also check the file against the hosts of the other nodes')
    .addHelpText('after', '\nExample:\n  picket check ./cluster.xml')
    .action(
      async (file: string | undefined, options: CommonOptions & { allNodes?: boolean }, command: Command) => {
        const { checkCommand } = await import('./config/check-command.ts');
        await end(command, (client) => checkCommand(file, options, client));
      },
    );

  const config = program
    .command('config')
    .description('edit, show, compare, apply or import cluster.xml')
    .addHelpText('after', '\nExample:\n  picket config edit');
  declareRolling(program, config, end);
  declareConfig(config, end);
  declareImport(program, config, (code) => {
    exitCode = code;
  });

  subcommand(program, 'keygen <file>', 'generate the shared cluster key')
    .option('--force', 'replace an existing file')
    .option('--add', 'add a key to an existing file (picket key rotate performs a whole rotation)')
    .addHelpText('after', '\nExample:\n  picket keygen /etc/picket/authkey')
    .action(async (file: string, options: CommonOptions & { force?: boolean; add?: boolean }) => {
      const { keygenCommand } = await import('./config/keygen-command.ts');
      exitCode = await keygenCommand(file, options);
    });

  declareTest(program, setExitCode);

  program
    .command('demo')
    .summary('demonstrate a failover on this machine (no root required)')
    .helpOption(false)
    .allowUnknownOption()
    .argument('[options...]', 'see picket demo --help')
    .addHelpText('after', '\nExample:\n  picket demo --keep')
    .action(async (args: readonly string[]) => {
      const { demo } = await import('./demo.ts');
      exitCode = await demo(args);
    });
  organizeHelp(program);
  return program;
}

function declareServiceCommands(program: Command): void {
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
    const declared = subcommand(program, `${name} <service>${target}`, summary, example);
    if (verb === 'convalesce') declared.alias(verb);
    if (verb === 'restart' || verb === 'relocate') declared.option(...force);
    if (verb === 'migrate')
      declared.option('--cancel', 'cancel a running or pending migration, and keep the guest on its node');
    declared
      .option('-q, --quiet', 'do not show progress')
      .action(async (service: string, ...rest: readonly unknown[]) => {
        const command = rest.at(-1) as Command;
        const node = takesNode ? (rest[0] as string | undefined) : undefined;
        const { serviceCommand } = await import('./services/command.ts');
        const wanted = node === undefined ? { verb, service } : { verb, service, node };
        await end(command, (client) => serviceCommand(client, wanted, command.opts()));
      });
  }

  declareSelection(program, 'move', 'migrate guests live, or relocate any other services');
}

function declareSelection(program: Command, verb: 'enable' | 'disable' | 'move', summary: string): Command {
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
    .addHelpText('after', `\nExamples:${examples.map((names) => `\n  picket ${verb} ${names}`).join('')}`)
    .action(async (names: readonly string[], _options: unknown, command: Command) => {
      const { selectionCommand } = await import('./selection/command.ts');
      await end(command, (client) => selectionCommand(client, verb, names, command.opts()));
    });
}

function setExitCode(code: number): void {
  exitCode = code;
}

/** Runs work that needs the daemon, and records its exit code. With --json, a failure is also printed as JSON. */
async function end(command: Command, work: (client: ControlClient) => Promise<number>): Promise<void> {
  const options = command.optsWithGlobals<CommonOptions>();
  try {
    exitCode = await work(createControlClient(socketPath(options.socket)));
  } catch (thrown) {
    // The state of this host cannot explain why a daemon on a different socket is down.
    const error = socketPath(options.socket) === DEFAULT_SOCKET ? await withCause(thrown) : thrown;
    if (options.json === true) {
      const kind = error instanceof ControlError ? error.kind : 'error';
      print(JSON.stringify({ ok: false, kind, error: explain(error) }));
    }
    throw error;
  }
}
