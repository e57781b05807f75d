/** Hidden commands for package scripts (whether this node can leave) and for shell completion (names). */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { CliError } from './shared/run.ts';
import type { CliCommand } from './shared/subcommand.ts';
import { print } from './shared/terminal.ts';

type Kind = 'services' | 'nodes';

export function declareForPackages(program: CliCommand): void {
  program
    .command('may-leave', { hidden: true })
    .description('print the reasons and exit with 1 if a service prevents this node from leaving')
    .run(mayLeave);
  program
    .command('names', { hidden: true })
    .description('print one name per line for shell completion, or nothing if picketd is down')
    .choiceArgument('<kind>', ['services', 'nodes'])
    .run(names);
}

/** Exits with code 3 if the daemon does not respond, because the answer is then unknown. */
async function mayLeave(client: ControlClient): Promise<number> {
  const status = await client.status().catch((error: unknown) => {
    throw error instanceof ControlError ? new CliError(error.message, 3) : error;
  });
  const reasons = leaveBlockers(status);
  for (const reason of reasons) print(oneLine(reason));
  return reasons.length === 0 ? 0 : 1;
}

/** The services that cannot leave this node without an operator, each with its remedy. */
export function leaveBlockers({
  node,
  services,
  maintenance,
}: Pick<StatusDocument, 'node' | 'services' | 'maintenance'>): readonly string[] {
  return services.flatMap(({ id, state, owner, frozen, why }) => {
    // A service in `error` may be running on any node.
    if (state === 'error' || (state === 'failed' && owner === node))
      return [`${id} is in state ${state}: ${why}`];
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
