/** Sends one confirmed command to picketd. */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import { confirmedMoves, withPrevented } from '#src/api/types/move-plans.ts';
import { isGood, resultLine } from '#src/apps/cli/services/command.ts';
import type { RichText } from '#src/views/web/model.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import type { ResolvedOrder } from './questions.ts';

export interface Outcome {
  readonly ok: boolean;
  readonly text: RichText;
}

export async function execute(client: ControlClient, order: ResolvedOrder, who: string): Promise<Outcome> {
  try {
    return outcomeOf(order, await send(client, order, who));
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return outcomeOf(order, { code: 'FAIL', message: error.message, owner: null });
  }
}

export function outcomeOf(order: ResolvedOrder, result: CommandResult): Outcome {
  const verb = order.kind === 'service' || order.kind === 'restrict' ? order.command.verb : order.kind;
  return { ok: isGood(result), text: richTextOf(resultLine(result, subjectOf(order), verb), result.steps) };
}

function send(client: ControlClient, order: ResolvedOrder, who: string): Promise<CommandResult> {
  switch (order.kind) {
    case 'service':
      return client.service({ ...order.command, who });
    case 'cancel-migration':
      return client.cancelMigration({ service: order.service, who });
    case 'rebalance':
      return client
        .rebalance({ moves: confirmedMoves(order.plan), who })
        .then((outcome) => withPrevented(order.plan, outcome));
    case 'cancel-rebalance':
      return client.cancelRebalance({ who });
    case 'restrict':
      return client.restrict({ ...order.command, who });
    case 'fence':
      return client.fence({ node: order.node, action: order.action });
    case 'fence-test':
      return client.fenceTest({ node: order.node, who });
    case 'confirm-down':
      return client.confirmDown({ ...order.command, who });
    case 'use-data':
      return client.drbd.useData({ resource: order.resource, node: order.node, who });
    case 'rolling-reboot':
      return client.reboots.all({ who });
    case 'cancel-reboot':
      return client.reboots.cancel();
    case 'drill':
      return client.reboots.drill({ node: order.node, allowRestart: order.allowRestart, who });
    case 'shutdown':
      return client.shutdown.begin({ poweroff: order.poweroff, wait: true, who });
    case 'cancel-shutdown':
      return client.shutdown.cancel({ who });
  }
}

/** Returns the service or node that the command applies to; empty if it applies to the whole cluster. */
export function subjectOf(order: ResolvedOrder): string {
  if (order.kind === 'service') return order.command.service;
  if (order.kind === 'cancel-migration') return order.service;
  if ('command' in order) return order.command.node ?? '';
  return 'node' in order ? order.node : '';
}

/** Whether the operation continues in the cluster after the command has returned. */
export function continues(order: ResolvedOrder): boolean {
  return order.kind === 'restrict'
    ? ['standby', 'reboot'].includes(order.command.verb)
    : order.kind === 'drill' || order.kind === 'rolling-reboot';
}

export function cancels(later: ResolvedOrder, order: ResolvedOrder): boolean {
  if (order.kind === 'rebalance') return later.kind === 'cancel-rebalance';
  const isMigration = order.kind === 'service' && order.command.verb === 'migrate';
  return isMigration && later.kind === 'cancel-migration' && later.service === order.command.service;
}
