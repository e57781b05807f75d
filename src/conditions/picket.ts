/** Picket's own commands as steps. The code that executes a command decides when to suggest it. */
import type { Step, StepCondition } from './step.ts';

/** A step that is always safe to run, such as `picket('online', 'n2')`. */
export function picket(...args: readonly string[]): Step {
  return { command: ['picket', ...args] };
}

export function confirmDown(node: string, ...options: readonly string[]): Step {
  return { ...picket('confirm-down', node, ...options), condition: { kind: 'node-is-off', node } };
}

export function startDaemon(node: string): Step {
  return { command: ['systemctl', 'start', 'picket'], on: node };
}

/** `picket disable` for a service that may still be running on some nodes. */
export function disableCleaned(
  service: string,
  nodes: readonly string[],
  ...options: readonly string[]
): Step {
  const condition: StepCondition = { kind: 'service-is-stopped', service, nodes };
  return { ...picket('disable', service, ...options), condition };
}
