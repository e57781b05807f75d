/** The environment in which agents run programs: nothing is inherited from the daemon. */
import type { CommandOutcome } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { Operation } from '#src/config/agent.ts';

/** The system PATH, the C locale, and variables that identify the resource. */
export function agentEnvironment(operation: Operation): Readonly<Record<string, string>> {
  return {
    PATH: USUAL_PATH,
    LC_ALL: 'C',
    PICKET_CLUSTER: operation.clusterName,
    PICKET_NODE: operation.nodeName,
    PICKET_SERVICE: operation.service,
    PICKET_RESOURCE: operation.resource.name,
  };
}

/** Runs a program with the environment, timeout and cancellation of the operation. */
export function runProgram(
  operation: Operation,
  file: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<CommandOutcome> {
  const { ports, timeout, started, cancel } = operation;
  const env = { ...agentEnvironment(operation), ...variables };
  return ports.commands.run({ file, args, env, timeout, started }, cancel);
}
