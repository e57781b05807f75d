/** Lists the services that may be running on a node before it is fenced or confirmed down. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { firstOf } from '#src/conditions/format.ts';

const MOST_NAMES = 5;

/** The warning that `picket fence` shows before it asks for confirmation. */
export function fenceWarning(status: StatusDocument, node: string, action: 'off' | 'reboot'): string {
  const what = action === 'off' ? 'powered off' : 'powered off and on again';
  return `${node} will be ${what}. ${atStake(status, node)}`;
}

/** The warning that `picket confirm-down` shows before it asks for confirmation. */
export function confirmDownWarning(status: StatusDocument, node: string): string {
  return (
    `Continue only if you have verified that ${node} is powered off or unplugged.\n` +
    (status.view?.quorate === true
      ? ''
      : `This node has no quorum, so ${node} must also stay disconnected from power until it can rejoin this node.\n`) +
    `If it is still running, its services will run twice and their disks will be destroyed. ${atStake(status, node)}`
  );
}

/** The warning that `picket drbd use-data` shows. `cost` is the daemon's description of the consequences. */
export function useDataWarning(cost: string): string {
  return `${cost}.\nAny writes that reached only the other copy are lost. Picket will not use that copy again until it has been resynced.`;
}

/** Describes the affected services. A node without quorum can only report their last known state. */
export function atStake({ services }: Pick<StatusDocument, 'services'>, node: string): string {
  const isBlind = services.some(({ lastKnown }) => lastKnown !== undefined);
  const known = services.filter(({ lastKnown }) => lastKnown?.owner === node);
  if (isBlind)
    return `This node cannot determine what is running there. Last known services: ${names(known) || 'none'}.`;
  const owned = services.filter(({ owner }) => owner === node);
  // A migrating guest may already be on the target. A service in error, or in a state that only a newer version
  // defines, may be running on any node.
  const maybe = services.filter(
    ({ owner, state, migration }) =>
      owner !== node && (migration?.to === node || state === 'error' || state === 'unknown'),
  );
  const owns = `It owns ${names(owned) || 'no services'}.`;
  return maybe.length === 0 ? owns : `${owns} It may also be running ${names(maybe)}.`;
}

function names(services: readonly ServiceStatus[]): string {
  return firstOf(
    services.map(({ id }) => id),
    MOST_NAMES,
  );
}
