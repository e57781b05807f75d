/**
 * Confirmation prompts for commands. They are the same as on the command line. Commands that interrupt a service also
 * require confirmation here, because a click is easier to make by mistake than a typed command.
 */

import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { atStake, confirmDownWarning, fenceWarning } from '#src/apps/cli/at-stake.ts';
import { commandLine, conditionText } from '#src/conditions/step.ts';
import type { Order } from '#src/views/web/orders.ts';

export interface Question {
  readonly text: string;
  /** The name that must be typed; empty if a click is enough. */
  readonly name: string;
}

/** Returns undefined if no confirmation is needed. `line` is the command line. */
export function questionFor(
  order: Exclude<Order, { kind: 'use-data' }>,
  line: string,
  status: StatusDocument,
): Question | undefined {
  switch (order.kind) {
    case 'fence':
      return { text: fenceWarning(status, order.node, order.action), name: order.node };
    case 'confirm-down':
      return { text: confirmDownWarning(status, order.command.node), name: order.command.node };
    case 'fence-test':
      return undefined;
    case 'restrict':
    case 'service': {
      const text = order.kind === 'service' ? aboutService(order, status) : aboutCluster(order, status);
      const first = proposedSteps(status).find((step) => commandLine(step) === line)?.condition;
      const condition = first === undefined ? '' : `Only ${conditionText(first)}.`;
      const all = [text, condition].filter((part) => part !== '').join('\n');
      return all === '' ? undefined : { text: all, name: '' };
    }
  }
}

function aboutService(
  { command }: Extract<Order, { kind: 'service' }>,
  { services }: StatusDocument,
): string {
  const { verb, service, node } = command;
  const owner = services.find(({ id }) => id === service)?.owner ?? null;
  const from = owner === null ? '' : ` on ${owner}`;
  switch (verb) {
    case 'disable':
      return `${service} will be stopped${from} and will stay down until it is enabled.`;
    case 'stop':
      return `${service} will be stopped${from} until the cluster membership changes (a node joins or fails).`;
    case 'restart':
      return `${service} will be stopped${from} and restarted on the same node.`;
    case 'relocate':
      return `${service} will be stopped${from} and started on ${node ?? 'another node'}.`;
    // These commands do not stop anything that is running.
    case 'enable':
    case 'migrate':
    case 'convalesce':
    case 'freeze':
    case 'thaw':
      return '';
  }
}

function aboutCluster({ command }: Extract<Order, { kind: 'restrict' }>, status: StatusDocument): string {
  const { verb, node = '', stop } = command;
  const rest = stop === true ? ' Services that no other node can run will be stopped.' : '';
  switch (verb) {
    case 'standby':
      return `All services will move away from ${node}, and none will be placed there until it is online again.${rest} ${atStake(status, node)}`;
    case 'reboot':
      return `All services will move away from ${node}. The host will then reboot and accept services again.${rest} ${atStake(status, node)}`;
    case 'lock':
      return 'No new services will start until the cluster is unlocked. Stops, monitoring and restarts in place continue.';
    case 'maintenance-on':
      return 'All services will be unmanaged until maintenance ends. They will not be monitored, recovered, moved, started or stopped.';
    case 'online':
    case 'unlock':
    case 'maintenance-off':
      return '';
  }
}
