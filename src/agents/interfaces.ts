/** Runs `ip` on behalf of an agent. An operation needs a new reading, because it may have changed the interfaces itself. */
import { listInterfaces } from '#src/base/interfaces.ts';
import type { Interfaces } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { agentEnvironment, runProgram } from './environment.ts';

/** Lists the interfaces of this host or a network namespace. Undefined means a failure. */
export function readInterfaces(operation: Operation, namespace?: string): Promise<Interfaces | undefined> {
  const { ports, timeout, started, cancel } = operation;
  const env = agentEnvironment(operation);
  return listInterfaces((ip) => ports.commands.run({ ...ip, env, timeout, started }, cancel), namespace);
}

export function runIp(operation: Operation, args: readonly string[], namespace?: string) {
  return runProgram(operation, 'ip', namespace === undefined ? args : ['-netns', namespace, ...args]);
}
