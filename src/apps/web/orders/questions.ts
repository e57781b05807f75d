/**
 * Confirmation prompts for commands. They are the same as on the command line. Commands that interrupt a service also
 * require confirmation here, because a click is easier to make by mistake than a typed command.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ProblemError, problem } from '#src/api/problem.ts';
import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { atStake, confirmDownWarning, fenceWarning, useDataWarning } from '#src/apps/cli/at-stake.ts';
import { stoppedWith } from '#src/apps/cli/selection/dependencies.ts';
import { inState, listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, conditionText } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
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
    case 'fence-test':
    case 'cancel-migration':
    case 'cancel-reboot':
    case 'cancel-shutdown':
      return undefined;
    case 'restrict':
    case 'service': {
      const text =
        order.kind === 'service'
          ? aboutService(order.command, status, services)
          : aboutCluster(order, status);
      const first = proposedSteps(status).find((step) => commandLine(step) === line)?.condition;
      const condition = first === undefined ? '' : `Continue only ${conditionText(first)}.`;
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

const INTERRUPTING: ReadonlySet<ServiceVerb> = new Set(['disable', 'stop', 'restart', 'relocate']);

/** Describes what a command will do to a service and to the services that depend on it. */
export function servicePlan(
  { verb, service: id, node }: ServiceCommand,
  status: StatusDocument,
  services: readonly ServiceConfig[],
): string {
  const service = status.services.find((one) => one.id === id);
  const obstacle = service && (verb === 'relocate' || verb === 'migrate') ? immovable(service) : undefined;
  if (obstacle !== undefined) return `${id} cannot be moved, because it ${obstacle}.`;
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

function immovable({ only, frozen, state }: ServiceStatus): string | undefined {
  if (only !== undefined) return `is bound to ${only}`;
  if (frozen) return 'is frozen';
  return ['failed', 'error', 'disabled'].includes(state) ? inState(state) : undefined;
}

/** Empty if the command does not stop anything that is running. */
function aboutService(
  command: ServiceCommand,
  status: StatusDocument,
  services: readonly ServiceConfig[],
): string {
  const { verb, service } = command;
  const interrupts =
    INTERRUPTING.has(verb) || (verb === 'migrate' && stoppedWith(service, services, status).length > 0);
  return interrupts ? servicePlan(command, status, services) : '';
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
