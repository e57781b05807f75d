/** What packages and shells ask: whether this node could leave its cluster now, and the names that a command may take. */
import { Argument, type Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { oneLine } from '#src/config/harmless.ts';
import { CliError } from './run.ts';
import type { End } from './subcommand.ts';
import { print } from './terminal.ts';

type Kind = 'services' | 'nodes';

export function declareForPackages(program: Command, end: End): void {
  program
    .command('may-leave', { hidden: true })
    .description('exit code 1, with the reasons, when a service would keep this node from leaving')
    .action((_options: unknown, command: Command) => end(command, mayLeave));
  program
    .command('names', { hidden: true })
    .description('for completion: one name a line, nothing without a daemon')
    .addArgument(new Argument('<kind>').choices(['services', 'nodes']))
    .action((kind: Kind, _options: unknown, command: Command) =>
      end(command, (client) => names(client, kind)),
    );
}

/** Exit code 3 when no daemon answers: then nothing is known. */
async function mayLeave(client: ControlClient): Promise<number> {
  const status = await client.status().catch((error: unknown) => {
    throw error instanceof ControlError ? new CliError(error.message, 3) : error;
  });
  const reasons = whatStays(status);
  for (const reason of reasons) print(oneLine(reason));
  return reasons.length === 0 ? 0 : 1;
}

/** Services that only a person can make leave this node, each with the command that does. */
export function whatStays({
  node,
  services,
  maintenance,
}: Pick<StatusDocument, 'node' | 'services' | 'maintenance'>): readonly string[] {
  return services.flatMap(({ id, state, owner, frozen, why }) => {
    // Where a service in `error` runs, nobody knows.
    if (state === 'error' || (state === 'failed' && owner === node)) return [`${id} is in ${state}: ${why}`];
    if (state !== 'started' || owner !== node) return [];
    if (maintenance !== undefined)
      return [`${id} is in maintenance: ${commandLine(picket('maintenance', 'off'))}`];
    return frozen ? [`${id} is frozen: ${commandLine(picket('thaw', id))}`] : [];
  });
}

async function names(client: ControlClient, kind: Kind): Promise<number> {
  const status = await client.status().catch(() => undefined);
  const found =
    kind === 'nodes' ? status?.nodes.map(({ name }) => name) : status?.services.map(({ id }) => id);
  for (const name of found ?? []) print(name);
  return 0;
}
