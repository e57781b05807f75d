/**
 * Confirmation prompts for commands. They are the same as on the command line. Commands that interrupt a service also
 * require confirmation here, because a click is easier to make by mistake than a typed command.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ProblemError, problem } from '#src/api/problem.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { atStake, confirmDownWarning, fenceWarning, useDataWarning } from '#src/apps/cli/at-stake.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, conditionText } from '#src/conditions/step.ts';
import { rebootPlanText, shutdownPlanText } from '#src/views/plans.ts';
import type { Question } from '#src/views/web/model.ts';
import type { Order } from '#src/views/web/orders.ts';

/** A `move` has been resolved to a migration or a relocation. */
export type ResolvedOrder = Exclude<Order, { kind: 'move' }>;

const PAGE_ENDS = 'This page loses its connection while';

/**
 * Returns undefined if no confirmation is needed. `line` is the command line. Rejects with ProblemError if the daemon
 * would refuse the command.
 */
export async function questionFor(
  order: ResolvedOrder,
  line: string,
  status: StatusDocument,
  client: ControlClient,
): Promise<Question | undefined> {
  switch (order.kind) {
    case 'fence':
      return { text: fenceWarning(status, order.node, order.action), name: order.node };
    case 'confirm-down':
      return { text: confirmDownWarning(status, order.command.node), name: order.command.node };
    case 'use-data': {
      const { resource, node } = order;
      const { message } = accepted(await client.drbd.useData({ resource, node, who: '', dryRun: true }));
      return { text: useDataWarning(message), name: node };
    }
    case 'rolling-reboot': {
      const plan = rebootPlanText(accepted(await client.reboots.all({ dryRun: true })));
      return { text: `${plan}\n${PAGE_ENDS} ${status.node} reboots.`, name: '' };
    }
    case 'drill': {
      const { node, allowRestart } = order;
      const result = await client.reboots.drill({ node, allowRestart, dryRun: true });
      // The refusal names the option, which cannot be typed on the page.
      const needsOption =
        result.code !== 'SUCCESS' &&
        !allowRestart &&
        (await client.reboots.plan({ node })).nodes.some(({ restart }) => restart.length > 0);
      const steps = needsOption ? [picket('drill', node, '--allow-restart')] : [];
      const plan = rebootPlanText(accepted({ steps, ...result }));
      return { text: node === status.node ? `${plan}\n${PAGE_ENDS} ${node} is off.` : plan, name: node };
    }
    case 'shutdown': {
      const plan = await client.shutdown.plan(order.poweroff);
      if (plan.refusal !== null) throw new ProblemError(problem(409, plan.refusal));
      return {
        text: `${shutdownPlanText(plan, order)}\nThe cluster cannot be started again from this page.`,
        name: '',
      };
    }
    case 'fence-test':
    case 'cancel-reboot':
    case 'cancel-shutdown':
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

function accepted<T extends CommandResult>(result: T): T {
  const { code, message, steps = [] } = result;
  if (code !== 'SUCCESS') throw new ProblemError({ ...problem(409, message), steps });
  return result;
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
