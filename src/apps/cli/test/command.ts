/** Declares `picket test` and its subcommands, whose code is loaded on demand. */
import { Argument, type Command } from 'commander';
import { createControlClient } from '#src/api/client.ts';
import { CliError, explain } from '../shared/run.ts';
import { socketPath } from '../shared/socket-path.ts';
import { print } from '../shared/terminal.ts';
import type { TestOperation } from './noop.ts';
import type { TestRunOptions } from './run.ts';

const OPERATIONS: readonly TestOperation[] = ['start', 'stop', 'status'];
const SUMMARIES: Readonly<Record<TestOperation, string>> = {
  start: "start a service's resources on this host, in order, without picketd",
  stop: "stop a service's resources on this host, in order, without picketd",
  status: "check a service's resources on this host, and exit with 0 if all are running",
};

/** `ended` receives the exit code. */
export function declareTest(program: Command, ended: (code: number) => void): void {
  const test = program
    .command('test')
    .description("preview or run a service's operations without picketd")
    .addHelpText('after', '\nExample:\n  picket test noop start ./cluster.xml service:web');

  test
    .command('noop')
    .description('show what starting or stopping a service would do, without doing it')
    .addArgument(new Argument('<operation>').choices(OPERATIONS))
    .argument('<file>')
    .argument('<service>')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  picket test noop start ./cluster.xml service:web')
    .action(async (op: TestOperation, file: string, service: string, options: { json?: boolean }) => {
      const { testNoop } = await import('./noop.ts');
      ended(await withJsonErrors(options, () => testNoop(op, file, service, options)));
    });

  test
    .command('delta <old> <new>')
    .description('show what changing from one file to another would stop and start')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  picket test delta /etc/picket/cluster.xml ./cluster.xml')
    .action(async (before: string, after: string, options: { json?: boolean }) => {
      const { testDelta } = await import('./delta.ts');
      ended(await withJsonErrors(options, () => testDelta(before, after, options)));
    });

  for (const op of OPERATIONS) {
    test
      .command(`${op} [file] [service]`)
      .usage('[options] [file] <service>')
      .description(SUMMARIES[op])
      .option('--json', 'print JSON')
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
          ended(await withJsonErrors(options, () => testRun(op, file, service, { ...options, client })));
        },
      );
  }
}

/** Runs `work`. With --json, a failure is also printed as JSON. */
async function withJsonErrors(
  { json }: { readonly json?: boolean },
  work: () => Promise<number>,
): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (json === true) print(JSON.stringify({ ok: false, kind: 'error', error: explain(error) }));
    throw error;
  }
}
