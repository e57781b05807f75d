/** Declares `picket test` and its subcommands, whose code is loaded on demand. */
import { CliError } from '../shared/run.ts';
import { type CliCommand, subcommand } from '../shared/subcommand.ts';
import type { TestOperation } from './noop.ts';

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
    .choiceArgument('<operation>', OPERATIONS)
    .argument('<file>')
    .argument('<service>')
    .example('test noop start ./cluster.xml service:web')
    .run(async (_, op, file, service, options) =>
      (await import('./noop.ts')).testNoop(op, file, service, options),
    );

  subcommand(test, 'delta <old> <new>', 'show what changing from one file to another would stop and start')
    .example('test delta /etc/picket/cluster.xml ./cluster.xml')
    .run(async (_, before, after, options) => (await import('./delta.ts')).testDelta(before, after, options));

  for (const op of OPERATIONS) {
    subcommand(test, `${op} [file] [service]`, SUMMARIES[op])
      .usage('[options] [file] <service>')
      .option('--run <directory>', 'runtime directory of the agents (default: /run/picket)')
      .option('--node <name>', 'node name to pass to the agents (default: the host name)')
      .addHelpText(
        'after',
        `\nIf no file is specified, the active cluster.xml is used.\n\nExample:\n  picket test ${op} ./cluster.xml service:web`,
      )
      .run(async (client, first, second, options) => {
        const [file, service] = second === undefined ? [undefined, first] : [first, second];
        if (service === undefined)
          throw new CliError(`specify a service: picket test ${op} [FILE] SERVICE`, 2);
        if (options.run !== undefined && !options.run.startsWith('/'))
          throw new CliError('--run requires an absolute path', 2);
        return (await import('./run.ts')).testRun(op, file, service, { ...options, client });
      });
  }
}
