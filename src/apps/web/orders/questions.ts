/**
 * Confirmation prompts for commands. They are the same as on the command line. Commands that interrupt a service also
 * require confirmation here, because a click is easier to make by mistake than a typed command.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ProblemError, problem } from '#src/api/problem.ts';
import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { MovePlan } from '#src/api/types/move-plans.ts';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { atStake, confirmDownWarning, fenceWarning, useDataWarning } from '#src/apps/cli/fencing/at-stake.ts';
import { stoppedWith } from '#src/apps/cli/selection/dependencies.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, conditionText } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { movePlanText, rebootPlanText, shutdownPlanText } from '#src/views/plans.ts';
import type { Question } from '#src/views/web/model.ts';
import type { Order } from '#src/views/web/orders.ts';
import { planOfDrain, planOfMoves } from './plans.ts';

/** A `move` has been resolved to a migration or a relocation, and a rebalance has the plan that it will execute. */
export type ResolvedOrder =
  Exclude<Order, { kind: 'move' | 'rebalance' }> | { readonly kind: 'rebalance'; readonly plan: MovePlan };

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
  services: readonly ServiceConfig[],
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
    case 'rebalance': {
      const plan = accepted(order.plan);
      const text = movePlanText(plan);
      if (plan.moves.length > 0) return { text: `${text}\nNo guest is restarted.`, name: '' };
      throw new ProblemError(problem(409, `${plan.message}. ${text}`.trim()));
    }
    case 'fence-test':
    case 'cancel-rebalance':
    case 'cancel-migration':
    case 'cancel-reboot':
    case 'cancel-shutdown':
      return undefined;
    case 'restrict':
    case 'service': {
      const text =
        order.kind === 'service'
          ? await aboutService(order.command, status, client, services)
          : await aboutCluster(order, status, client);
      const first = proposedSteps(status).find((step) => commandLine(step) === line)?.condition;
      const condition = first === undefined ? '' : `Continue only ${conditionText(first)}.`;
      const doubt = missingDetails(status)
        ? 'The detailed status is unavailable, so a warning about this command may be missing.'
        : '';
      const all = [text, condition, doubt].filter((part) => part !== '').join('\n');
      return all === '' ? undefined : { text: all, name: '' };
    }
  }
}

function accepted<T extends CommandResult>(result: T): T {
  const { code, message, steps = [] } = result;
  if (code !== 'SUCCESS') throw new ProblemError({ ...problem(409, message), steps });
  return result;
}

const INTERRUPTING: ReadonlySet<ServiceVerb> = new Set(['disable', 'stop', 'restart', 'relocate']);

/** A selection may include rows that are out of view, so every service is listed. */
export async function aboutSelection(
  commands: readonly ServiceCommand[],
  status: StatusDocument,
  client: ControlClient,
  services: readonly ServiceConfig[],
): Promise<string> {
  const plan = await planOfMoves(client, commands, status);
  if (plan !== undefined) return movePlanText(plan);
  return commands.map((command) => describeCommand(command, status, services)).join('\n');
}

/** Describes a command for which the coordinator has no plan, and its effect on dependent services. */
function describeCommand(
  { verb, service: id, node }: ServiceCommand,
  status: StatusDocument,
  services: readonly ServiceConfig[],
): string {
  const service = status.services.find((one) => one.id === id);
  const from = service?.owner ? ` on ${service.owner}` : '';
  const to = node ?? 'another node';
  const plan = {
    disable: `will be stopped${from} and will stay down until it is enabled`,
    stop: `will be stopped${from} until the cluster membership changes (a node joins or fails)`,
    restart: `will be stopped${from} and restarted on the same node`,
    relocate: `will be stopped${from} and started on ${to}`,
    migrate: `will be migrated live to ${to}`,
    enable: service?.state === 'started' ? `is already running${from}` : 'will be enabled and started',
    convalesce: 'will have its stopped resources started',
    freeze: 'will be frozen, and will not be monitored or recovered until it is thawed',
    thaw: 'will be thawed and managed again',
  }[verb];
  const others = INTERRUPTING.has(verb) || verb === 'migrate' ? stoppedWith(id, services, status) : [];
  if (others.length === 0) return `${id} ${plan}.`;
  const depend = others.length === 1 ? 'depends' : 'depend';
  const effect = verb === 'disable' || verb === 'stop' ? 'stopped' : 'stopped and started again';
  return `${id} ${plan}. ${listed(others)} ${depend} on it and will also be ${effect}.`;
}

/** Empty if the command does not stop anything that is running, and moves nothing else. */
async function aboutService(
  command: ServiceCommand,
  status: StatusDocument,
  client: ControlClient,
  services: readonly ServiceConfig[],
): Promise<string> {
  const { verb, service } = command;
  const plan = await planOfMoves(client, [command], status);
  if (plan !== undefined) {
    const { moves, stays, warnings } = plan;
    const isHarmless = moves.every((move) => move.service === service && move.action === 'migrate');
    return isHarmless && stays.length + warnings.length === 0 ? '' : movePlanText(plan);
  }
  const interrupts =
    INTERRUPTING.has(verb) || (verb === 'migrate' && stoppedWith(service, services, status).length > 0);
  return interrupts ? describeCommand(command, status, services) : '';
}

/** Empty unless the command cancels a reboot or a drain, where the operator may not expect the standby to end too. */
function aboutOnline(node: string, stay: boolean, { conditions = [] }: StatusDocument): string {
  const has = (code: Code): boolean => conditions.some((one) => one.node === node && hasCode(one, code));
  if (!has('reboot.pending') && !has('standby.draining')) return '';
  return [
    ...(has('reboot.pending') ? [`The pending reboot or reset of ${node} will be canceled.`] : []),
    `${node} will accept services again. This also ends a standby that began earlier.`,
    ...(stay ? [] : [`Guests that the standby has moved away will migrate back to ${node} if possible.`]),
  ].join('\n');
}

async function aboutCluster(
  { command }: Extract<Order, { kind: 'restrict' }>,
  status: StatusDocument,
  client: ControlClient,
): Promise<string> {
  const { verb, node = '', stop } = command;
  switch (verb) {
    case 'standby':
    case 'reboot': {
      const rest = stop === true ? ' Services that no other node can run will be stopped.' : '';
      const plan =
        (await planOfDrain(client, command)) ??
        `The coordinator provided no plan for moving the services off ${node}. ${atStake(status, node)}${rest}`;
      return verb === 'standby'
        ? `${plan}\nNo service is placed on ${node} until it is online again.`
        : `${plan}\nThe host will then reboot and accept services again.`;
    }
    case 'lock':
      return 'No new services will start until the cluster is unlocked. Stops, monitoring and restarts in place continue.';
    case 'maintenance-on':
      return 'All services will be unmanaged until maintenance ends. They will not be monitored, recovered, moved, started or stopped.';
    case 'online':
      return aboutOnline(node, command.stay === true, status);
    case 'unlock':
    case 'maintenance-off':
      return '';
  }
}
