/** Picket's own commands as steps. Whether one is right just now is known to the code that carries it out. */
import type { Step, StepCondition } from './step.ts';

/** A step without a condition, such as `picket('online', 'n2')`: nothing can go wrong, whoever types it and when. */
export function picket(...args: readonly string[]): Step {
  return { command: ['picket', ...args] };
}

export function confirmDown(node: string, ...options: readonly string[]): Step {
  return { ...picket('confirm-down', node, ...options), condition: { kind: 'node-is-off', node } };
}

/** Starts the daemon of a node. */
export function startDaemon(node: string): Step {
  return { command: ['systemctl', 'start', 'picket'], on: node };
}

/** `picket disable` of a service that may still run somewhere. */
export function disableCleaned(
  service: string,
  nodes: readonly string[],
  ...options: readonly string[]
): Step {
  const condition: StepCondition = { kind: 'service-is-stopped', service, nodes };
  return { ...picket('disable', service, ...options), condition };
}
