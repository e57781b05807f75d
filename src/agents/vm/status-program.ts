/** rgmanager's `status_program`: a custom health check for the workload inside a guest. */
import { explainOutcome, healthOf } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/base/ports.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { runProgram } from '../environment.ts';

export async function runStatusProgram(
  operation: Operation,
  program: string,
  timeout: Millis,
): Promise<MonitorResult> {
  const limited = { ...operation, timeout: Math.max(timeout, 1) };
  const variables = { HOME: '/root', OCF_RESKEY_name: operation.resource.name };
  const outcome = await runProgram(limited, 'bash', ['-c', program], variables);
  return healthOf(outcome, () => explainOutcome('status_program', outcome, timeout));
}
