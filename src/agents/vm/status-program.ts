/** rgmanager's `status_program`: a custom health check for the workload inside a guest. */

import { explainOutcome } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Operation } from '../agent.ts';
import { agentEnvironment } from '../environment.ts';

/** Returns the reason for a failure, or undefined. */
export async function runStatusProgram(
  operation: Operation,
  program: string,
  timeout: Millis,
): Promise<string | undefined> {
  const outcome = await operation.ports.commands.run(
    {
      file: 'bash',
      args: ['-c', program],
      env: { ...agentEnvironment(operation), HOME: '/root', OCF_RESKEY_name: operation.resource.name },
      timeout: Math.max(timeout, 1),
      started: operation.started,
    },
    operation.cancel,
  );
  if (outcome.kind === 'exited' && outcome.code === 0) return undefined;
  return explainOutcome('status_program', outcome, timeout);
}
