/** Shared parts of the command declarations. The types of a handler's parameters follow from its declaration. */

import { Command } from 'commander';
import { type ControlClient, createControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { withCause } from './not-running.ts';
import { explain } from './run.ts';
import { waitForSnapshot } from './snapshot-wait.ts';
import { socketPath } from './socket-path.ts';
import { printJson } from './terminal.ts';

export interface ChangeOptions {
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly ifNeeded?: boolean;
}

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;
type Value<Usage, T> = Usage extends `${string}...${string}`
  ? readonly T[]
  : Usage extends `[${string}`
    ? T | undefined
    : T;
type ArgumentsOf<Usage> = Usage extends `${string} ${infer Rest}`
  ? [Value<Rest extends `${infer First} ${string}` ? First : Rest, string>, ...ArgumentsOf<Rest>]
  : [];
type OptionOf<Flags, T = string> = Flags extends `${string}--${infer Name} ${infer Usage}`
  ? { readonly [_ in CamelCase<Name>]?: Usage extends `[${string}` ? T | true : Value<Usage, T> }
  : Flags extends `${string}--no-${infer Name}`
    ? { readonly [_ in CamelCase<Name>]: boolean }
    : Flags extends `${string}--${infer Name}`
      ? { readonly [_ in CamelCase<Name>]?: boolean }
      : never;
type Parser<T> = (text: string, earlier: never) => T;
/** Returns the exit code. */
type Handler<Parameters extends unknown[]> = (...parameters: Parameters) => Promise<number>;

export type CliCommand<Args extends unknown[] = [], Options = { readonly socket?: string }> = Declarations<
  Args,
  Options
> &
  Command;

interface Declarations<Args extends unknown[], Options> {
  command<Usage extends string>(usage: Usage, settings?: { hidden: true }): CliCommand<ArgumentsOf<Usage>>;
  argument<Usage extends string, T = string>(
    usage: Usage,
    help?: string,
    parse?: Parser<T>,
  ): CliCommand<[...Args, Value<Usage, T>], Options>;
  option<Flags extends string, T = string>(
    flags: Flags,
    help: string,
    parse?: Parser<T>,
  ): CliCommand<Args, Options & OptionOf<Flags, T>>;
  option<Flags extends string>(
    flags: Flags,
    help: string,
    ...initial: [string] | [Parser<string>, string]
  ): CliCommand<Args, Options & Required<OptionOf<Flags>>>;
  requiredOption<Flags extends string, T>(
    flags: Flags,
    help: string,
    parse: Parser<T>,
  ): CliCommand<Args, Options & Required<OptionOf<Flags, T>>>;
  choiceArgument<T extends string>(usage: string, values: readonly T[]): CliCommand<[...Args, T], Options>;
  choiceOption<Flags extends string, T extends string>(
    flags: Flags,
    help: string,
    values: readonly T[],
    initial?: T,
  ): CliCommand<Args, Options & OptionOf<Flags, T>>;
  /** Refuses the last declared option together with any of these. */
  conflicts(...names: string[]): this;
  /** Omits the last declared option from the help. */
  hidden(): this;
  /** The lines omit the leading `picket`. */
  example(...lines: readonly string[]): this;
  /** Adds the options of a command that shows its change and asks for confirmation. */
  confirmable(dryRun?: string): CliCommand<Args, Options & OptionOf<'--dry-run'> & OptionOf<'--yes'>>;
  /** For a command that needs no daemon, or that calls `withClient` after it has checked its arguments. */
  handle(handler: Handler<[...Args, Options, Command]>): this;
  run(handler: Handler<[ControlClient, ...Args, Options]>): this;
  /** Loads the handler only if the command is selected. */
  runLazily(load: () => Promise<Handler<[ControlClient, ...Args, Options]>>): this;
}

/** Commander's methods return `this`, so a subclass cannot have the types of `Declarations`. */
class UntypedCommand extends Command {
  override createCommand(name?: string): Command {
    return new UntypedCommand(name);
  }

  choiceArgument(usage: string, values: readonly string[]): this {
    return this.addArgument(this.createArgument(usage).choices(values));
  }

  choiceOption(flags: string, help: string, values: readonly string[], initial?: string): this {
    return this.addOption(this.createOption(flags, help).choices(values).default(initial));
  }

  conflicts(...names: string[]): this {
    this.options.at(-1)?.conflicts(names);
    return this;
  }

  hidden(): this {
    this.options.at(-1)?.hideHelp();
    return this;
  }

  example(...lines: readonly string[]): this {
    const heading = lines.length === 1 ? 'Example' : 'Examples';
    return this.addHelpText('after', `\n${heading}:${lines.map((line) => `\n  picket ${line}`).join('')}`);
  }

  confirmable(dryRun = 'show the change without applying it'): this {
    return this.option('--dry-run', dryRun).option('-y, --yes', 'do not ask for confirmation');
  }

  handle(handler: Handler<unknown[]>): this {
    return this.action(async () => {
      exitCode = await handler(...this.processedArgs, this.optsWithGlobals(), this);
    });
  }

  run(handler: Handler<unknown[]>): this {
    return this.handle((...args) => withClient(this, (client) => handler(client, ...args.slice(0, -1))));
  }

  runLazily(load: () => Promise<Handler<unknown[]>>): this {
    return this.run(async (...args) => (await load())(...args));
  }
}

export function createCommand(name: string): CliCommand {
  return new UntypedCommand(name) as Command as CliCommand;
}

export function subcommand<Usage extends string>(
  parent: CliCommand,
  usage: Usage,
  summary: string,
): CliCommand<ArgumentsOf<Usage>, { readonly socket?: string; readonly json?: boolean }> {
  return parent.command(usage).description(summary).option('--json', 'print JSON');
}

/** For the commands that show a plan. */
export function planned<Usage extends string>(
  parent: CliCommand,
  usage: Usage,
  summary: string,
): CliCommand<ArgumentsOf<Usage>, ChangeOptions> {
  return subcommand(parent, usage, summary).confirmable('show the plan, and change nothing');
}

/** For the setup commands that refuse a repetition. */
export const IF_NEEDED = [
  '--if-needed',
  'succeed without a change if the cluster is already as requested',
] as const;

export let exitCode = 0;

/** Runs work that needs the daemon. With --json, a failure is also printed as JSON. */
export async function withClient(
  command: Command,
  work: Handler<[ControlClient]>,
  mayWait = true,
): Promise<number> {
  const { json, socket, dryRun } = command.optsWithGlobals<ChangeOptions & { readonly socket?: string }>();
  try {
    return await work(
      createControlClient(socketPath(socket), mayWait && !dryRun ? waitForSnapshot : undefined),
    );
  } catch (thrown) {
    // The state of this host cannot explain why a daemon on a different socket is down.
    const error = socketPath(socket) === DEFAULT_SOCKET ? await withCause(thrown) : thrown;
    const kind = error instanceof ControlError ? error.kind : 'error';
    if (json === true) printJson({ ok: false, kind, error: explain(error) });
    throw error;
  }
}
