/** Shared parts of the command declarations. */
import { Command } from 'commander';
import { type ControlClient, createControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { withCause } from './not-running.ts';
import { explain } from './run.ts';
import { socketPath } from './socket-path.ts';
import { printJson } from './terminal.ts';

/** Receives the command's arguments in their declared order, followed by its options. Returns the exit code. */
type Handler = (client: ControlClient, ...args: never[]) => Promise<number>;

export class CliCommand extends Command {
  declare readonly commands: readonly CliCommand[];

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  /** The lines omit the leading `picket`. */
  example(...lines: readonly string[]): this {
    const heading = lines.length === 1 ? 'Example' : 'Examples';
    return this.addHelpText('after', `\n${heading}:${lines.map((line) => `\n  picket ${line}`).join('')}`);
  }

  /** Adds the options of a command that shows its change and asks for confirmation. */
  confirmable(dryRun = 'show the change without applying it'): this {
    return this.option('--dry-run', dryRun).option('-y, --yes', 'do not ask for confirmation');
  }

  run(handler: Handler): this {
    return this.action((...args) =>
      end(this, (client) => handler(client, ...(args.slice(0, -1) as never[]))),
    );
  }

  /** Loads the handler only if the command is selected. */
  runLazily(load: () => Promise<Handler>): this {
    return this.run(async (client, ...args) => (await load())(client, ...args));
  }
}

export function subcommand(parent: CliCommand, usage: string, summary: string): CliCommand {
  return parent.command(usage).description(summary).option('--json', 'print JSON');
}

/** For the setup commands that refuse a repetition. */
export const IF_NEEDED = [
  '--if-needed',
  'succeed without a change if the cluster is already as requested',
] as const;

export let exitCode = 0;

export function setExitCode(code: number): void {
  exitCode = code;
}

/** Runs work that needs the daemon, and records its exit code. With --json, a failure is also printed as JSON. */
export async function end(command: Command, work: (client: ControlClient) => Promise<number>): Promise<void> {
  const { json, socket } = command.optsWithGlobals<{ readonly json?: boolean; readonly socket?: string }>();
  try {
    exitCode = await work(createControlClient(socketPath(socket)));
  } catch (thrown) {
    // The state of this host cannot explain why a daemon on a different socket is down.
    const error = socketPath(socket) === DEFAULT_SOCKET ? await withCause(thrown) : thrown;
    const kind = error instanceof ControlError ? error.kind : 'error';
    if (json === true) printJson({ ok: false, kind, error: explain(error) });
    throw error;
  }
}
