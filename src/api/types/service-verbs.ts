/** The commands for one service: what each does, in a line, and whether it takes a node. */
import type { ServiceVerb } from './commands.ts';

export const SERVICE_COMMANDS: readonly (readonly [
  verb: ServiceVerb,
  summary: string,
  takesNode: boolean,
])[] = [
  ['enable', 'start a service where its failover domain wants it, or on NODE', true],
  ['disable', 'stop a service; it stays down until enabled', false],
  ['stop', 'stop a service until the cluster changes (a node joins or dies)', false],
  ['restart', 'stop a service and start it on the same node', false],
  ['relocate', 'move a service to another node, or to NODE', true],
  ['migrate', 'move a guest to NODE without stopping it', true],
  ['convalesce', 'start what is down of a running service (see __independent_subtree)', false],
  ['freeze', 'leave a service alone: no monitoring, no recovery, no moves', false],
  ['thaw', 'end freeze', false],
];
