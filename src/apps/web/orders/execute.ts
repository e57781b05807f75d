/** Sends one confirmed command to picketd. */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ServiceStatus } from '#src/api/types/status.ts';
import { isGood, resultLine } from '#src/apps/cli/service-command.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { RichText } from '#src/views/web/model.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import type { ResolvedOrder } from './questions.ts';

export interface Outcome {
  readonly ok: boolean;
  readonly text: RichText;
}

/** With `from`, the command is skipped if the service has left that node, for example together with its group. */
export async function execute(
  client: ControlClient,
  order: ResolvedOrder,
  who: string,
  from?: string,
): Promise<Outcome> {
  const verb = order.kind === 'service' || order.kind === 'restrict' ? order.command.verb : order.kind;
  try {
    const services = from === undefined ? [] : (await client.status()).services;
    const moved = services.find(
      ({ id, owner }) => id === subjectOf(order) && owner !== null && owner !== from,
    );
    if (moved !== undefined) return { ok: true, text: [`${moved.id} has already moved to ${moved.owner}`] };
    const result = await send(client, order, who);
    return { ok: isGood(result), text: richTextOf(resultLine(result, subjectOf(order), verb), result.steps) };
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return {
      ok: false,
      text: [resultLine({ code: 'FAIL', message: error.message, owner: null }, subjectOf(order), verb)],
    };
  }
}

const POLL_MS: Millis = 500;
const FOLLOW_MS: Millis = 2 * 60_000;
const FOLLOWING = ['stopping', 'stopped', 'recovering', 'starting', 'migrating'];

/**
 * Waits for a service that the cluster moves or restarts together with its dependency. `before` is its earlier state.
 * Returns undefined if that has not happened, in which case the service's own command reports the reason.
 */
export async function followDependency(
  client: ControlClient,
  clock: Clock,
  order: ResolvedOrder,
  before: ServiceStatus,
): Promise<Outcome | undefined> {
  const isRestart = order.kind === 'service' && order.command.verb === 'restart';
  for (const end = clock.now() + FOLLOW_MS; clock.now() < end; ) {
    const status = await client.status().catch(() => undefined);
    const { id, state = '', owner, since } = status?.services.find((one) => one.id === before.id) ?? {};
    if (state === 'started' && (isRestart ? since !== before.since : owner !== before.owner))
      return { ok: true, text: [`${id} is now running on ${owner}`] };
    if (!FOLLOWING.includes(state)) break;
    await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
  }
  return undefined;
}

function send(client: ControlClient, order: ResolvedOrder, who: string): Promise<CommandResult> {
  switch (order.kind) {
    case 'service':
      return client.service({ ...order.command, who });
    case 'cancel-migration':
      return client.cancelMigration({ service: order.service, who });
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
  const isMigration = order.kind === 'service' && order.command.verb === 'migrate';
  return isMigration && later.kind === 'cancel-migration' && later.service === order.command.service;
}
