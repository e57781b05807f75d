/** rgmanager's `status_program`: a custom health check for the workload inside a guest. */
import { explainOutcome, healthOf } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/base/ports.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { agentEnvironment } from '../environment.ts';

export async function runStatusProgram(
  operation: Operation,
  program: string,
  timeout: Millis,
): Promise<MonitorResult> {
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
  return healthOf(outcome, () => explainOutcome('status_program', outcome, timeout));
}
