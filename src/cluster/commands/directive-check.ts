/** Checks service commands against the active directives, and resolves the `prefer` option to a node. */

import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { lockAdvice, maintenanceAdvice } from '#src/cluster/ledger/directives.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { serviceId } from '#src/config/services/no-service.ts';

const STARTS: ReadonlySet<ServiceVerb> = new Set<ServiceVerb>(['enable', 'restart', 'relocate', 'migrate']);

/**
 * Refuses a command that a shutdown, maintenance, a cluster lock, the lack of quorum or a spared node forbids.
 * Moves and restarts are treated as starts, because they would stop a service that could not be started again.
 */
export function directiveObjection(
  { directives, shutdown, quorum, spared }: Coordinator,
  { verb }: ServiceCommand,
): CommandResult | undefined {
  if (shutdown.current() !== undefined && STARTS.has(verb)) {
    const advice = advise`the cluster is shutting down. Repeat this command after the next start, or cancel the shutdown with: ${picket('shutdown', '--cancel')}`;
    return result('AGAIN', advice);
  }
  const maintenance = directives.maintenance();
  if (maintenance !== undefined && verb !== 'freeze' && verb !== 'thaw')
    return result('FROZEN', maintenanceAdvice(maintenance));
  const lock = directives.lock();
  if (lock !== undefined && STARTS.has(verb)) return result('AGAIN', lockAdvice(lock));
  const { quorate, reason } = quorum();
  if (!quorate && STARTS.has(verb)) {
    const advice = advise`no service can be started or moved without quorum (${reason}). For details, run: ${picket('status')}`;
    return result('QUORUM', advice);
  }
  const node = STARTS.has(verb) ? spared() : undefined;
  if (node === undefined) return undefined;
  const advice = advise`no service can be started or moved until ${node} rejoins. To reset ${node} and restart its services elsewhere instead, run: ${picket('fence', node)}`;
  return result('AGAIN', advice);
}

/** Makes the preferred node the target of the command, if that node can run the service. */
export function withPreferred(
  { services }: Pick<Coordinator, 'services'>,
  command: ServiceCommand,
): ServiceCommand {
  const { prefer, ...rest } = command;
  if (prefer === undefined || command.node !== undefined || command.verb !== 'enable') return rest;
  const rank = services.ranks(serviceId(command.service)).find(({ name }) => name === prefer);
  return rank?.eligible === true && !rank.lastResort ? { ...rest, node: prefer } : rest;
}
