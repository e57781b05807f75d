/** Declares `picket test` and its subcommands, whose code is loaded on demand. */
import { Argument, type Command } from 'commander';
import { createControlClient } from '#src/api/client.ts';
import { CliError, explain } from '../shared/run.ts';
import { socketPath } from '../shared/socket-path.ts';
import { type CliCommand, setExitCode, subcommand } from '../shared/subcommand.ts';
import { type OutputOptions, printJson } from '../shared/terminal.ts';
import type { TestOperation } from './noop.ts';
import type { TestRunOptions } from './run.ts';

const OPERATIONS: readonly TestOperation[] = ['start', 'stop', 'status'];
const SUMMARIES: Readonly<Record<TestOperation, string>> = {
  start: "start a service's resources on this host, in order, without picketd",
  stop: "stop a service's resources on this host, in order, without picketd",
  status: "check a service's resources on this host, and exit with 0 if all are running",
};

export function declareTest(program: CliCommand): void {
  const test = program
    .command('test')
    .description("preview or run a service's operations without picketd")
    .example('test noop start ./cluster.xml service:web');

  subcommand(test, 'noop', 'show what starting or stopping a service would do, without doing it')
    .addArgument(new Argument('<operation>').choices(OPERATIONS))
    .argument('<file>')
    .argument('<service>')
    .example('test noop start ./cluster.xml service:web')
    .action(async (op: TestOperation, file: string, service: string, options: OutputOptions) => {
      const { testNoop } = await import('./noop.ts');
      setExitCode(await withJsonErrors(options, () => testNoop(op, file, service, options)));
    });

  subcommand(test, 'delta <old> <new>', 'show what changing from one file to another would stop and start')
    .example('test delta /etc/picket/cluster.xml ./cluster.xml')
    .action(async (before: string, after: string, options: OutputOptions) => {
      const { testDelta } = await import('./delta.ts');
      setExitCode(await withJsonErrors(options, () => testDelta(before, after, options)));
    });

  for (const op of OPERATIONS) {
    subcommand(test, `${op} [file] [service]`, SUMMARIES[op])
      .usage('[options] [file] <service>')
      .option('--run <directory>', 'runtime directory of the agents (default: /run/picket)')
      .option('--node <name>', 'node name to pass to the agents (default: the host name)')
      .addHelpText(
        'after',
        `\nIf no file is specified, the active cluster.xml is used.\n\nExample:\n  picket test ${op} ./cluster.xml service:web`,
      )
      .action(
        async (
          first: string | undefined,
          second: string | undefined,
          options: TestRunOptions,
          command: Command,
        ) => {
          const [file, service] = second === undefined ? [undefined, first] : [first, second];
          if (service === undefined)
            throw new CliError(`specify a service: picket test ${op} [FILE] SERVICE`, 2);
          const { testRun } = await import('./run.ts');
          const { socket } = command.optsWithGlobals<{ readonly socket?: string }>();
          if (options.run !== undefined && !options.run.startsWith('/'))
            throw new CliError('--run requires an absolute path', 2);
          const client = createControlClient(socketPath(socket));
          setExitCode(
            await withJsonErrors(options, () => testRun(op, file, service, { ...options, client })),
          );
        },
      );
  }
}

/** Runs `work`. With --json, a failure is also printed as JSON. */
async function withJsonErrors({ json }: OutputOptions, work: () => Promise<number>): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (json === true) printJson({ ok: false, kind: 'error', error: explain(error) });
    throw error;
  }
}
