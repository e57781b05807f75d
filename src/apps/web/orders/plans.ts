/** Asks the coordinator what a move, a standby or a reboot would do. */

import type { ControlClient } from '#src/api/client.ts';
import type { RestrictCommand, ServiceCommand } from '#src/api/types/commands.ts';
import type { MovePlan } from '#src/api/types/move-plans.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { movePlanText, rebootPlanText } from '#src/views/plans.ts';

/** Returns undefined unless the commands are those that `picket move` would issue, and a plan is available. */
export async function planOfMoves(
  client: ControlClient,
  commands: readonly ServiceCommand[],
  { services }: StatusDocument,
): Promise<MovePlan | undefined> {
  const isMove = ({ verb, service }: ServiceCommand): boolean => {
    const isGuest =
      service.startsWith('vm:') || services.some(({ id, hasGuest }) => id === service && hasGuest);
    return verb === (isGuest ? 'migrate' : 'relocate');
  };
  if (commands.length === 0 || !commands.every(isMove)) return undefined;
  // Guests on both nodes of a pair have different targets, which are also the default ones.
  const [node, ...others] = new Set(commands.map((command) => command.node));
  const plan = await client.plans.move({
    services: commands.map(({ service }) => service),
    ...(node !== undefined && others.length === 0 && { node }),
  });
  // A coordinator that would refuse the command itself returns a refusal without content.
  return plan.moves.length + plan.stays.length > 0 ? plan : undefined;
}

/** Returns undefined if no plan is available. */
export async function planOfDrain(
  client: ControlClient,
  { verb, node = '', stop = false }: Omit<RestrictCommand, 'who'>,
): Promise<string | undefined> {
  if (verb === 'reboot') {
    const plan = await client.reboots.plan({ node, stop });
    return plan.code === 'SUCCESS' ? rebootPlanText(plan) : undefined;
  }
  const plan = await client.plans.standby({ node, stop });
  return plan.code === 'SUCCESS' ? movePlanText(plan) || `${plan.message}.` : undefined;
}
