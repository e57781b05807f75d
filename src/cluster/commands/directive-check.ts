/** Checks operators' commands on services against the restrictions, and finds the node that `prefer` means. */

import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { lockAdvice, maintenanceAdvice } from '#src/cluster/ledger/directives.ts';
import { messageOf } from '#src/conditions/advise.ts';
import { serviceId } from '#src/config/no-service.ts';

const STARTS: ReadonlySet<ServiceVerb> = new Set<ServiceVerb>(['enable', 'restart', 'relocate', 'migrate']);

/** Refusal during maintenance or a lock; undefined without. A move or restart would stop what could not start again. */
export function directiveObjection(
  { directives }: Pick<Coordinator, 'directives'>,
  { verb }: ServiceCommand,
): CommandResult | undefined {
  const maintenance = directives.maintenance();
  if (maintenance !== undefined && verb !== 'freeze' && verb !== 'thaw')
    return { code: 'FROZEN', ...messageOf(maintenanceAdvice(maintenance)), owner: null };
  const lock = directives.lock();
  if (lock !== undefined && STARTS.has(verb))
    return { code: 'AGAIN', ...messageOf(lockAdvice(lock)), owner: null };
  return undefined;
}

/** The command with the preferred node as the wanted one, if that can take the service. */
export function withPreferred(
  { services }: Pick<Coordinator, 'services'>,
  command: ServiceCommand,
): ServiceCommand {
  const { prefer, ...rest } = command;
  if (prefer === undefined || command.node !== undefined || command.verb !== 'enable') return rest;
  const rank = services.ranks(serviceId(command.service)).find(({ name }) => name === prefer);
  return rank?.eligible === true && !rank.lastResort ? { ...rest, node: prefer } : rest;
}
