/**
 * What is asked before a command: the same as at a terminal where that asks, in the same words. Where it does not, what
 * interrupts a service is asked about all the same: a click is made faster than a line is typed. Pure.
 */

import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { atStake, confirmDownWarning, fenceWarning } from '#src/apps/cli/at-stake.ts';
import { commandLine, conditionText } from '#src/conditions/step.ts';
import type { Order } from '#src/views/web/orders.ts';

export interface Question {
  readonly text: string;
  /** Name that has to be typed; empty where a click will do. */
  readonly name: string;
}

/** Undefined where nothing is asked. `line`: the order as typed. */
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
      return `${service} is stopped${from}, and stays down until it is enabled.`;
    case 'stop':
      return `${service} is stopped${from}, until the cluster changes (a node joins or dies).`;
    case 'restart':
      return `${service} is stopped${from}, and started there again.`;
    case 'relocate':
      return `${service} is stopped${from}, and started on ${node ?? 'another node'}.`;
    // They stop nothing that runs.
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
  const rest = stop === true ? ' What no other node can take is stopped.' : '';
  switch (verb) {
    case 'standby':
      return `Everything moves away from ${node}, and nothing is placed there until it is online again.${rest} ${atStake(status, node)}`;
    case 'reboot':
      return `Everything moves away from ${node}; then its host reboots, and takes services again when it has booted.${rest} ${atStake(status, node)}`;
    case 'lock':
      return 'Nothing new is started until the lock ends; stops, checks and restarts in place go on.';
    case 'maintenance-on':
      return 'All services are left alone: no monitoring, no recovery, no moves, no starts, no stops, until maintenance ends.';
    case 'online':
    case 'unlock':
    case 'maintenance-off':
      return '';
  }
}
