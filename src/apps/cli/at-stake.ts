/** Names the services that may run on a node, before it is switched off or confirmed down. Pure. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { firstOf } from '#src/conditions/words.ts';

const MOST_NAMES = 5;

/** What `picket fence` says before it asks for the node's name. */
export function fenceWarning(status: StatusDocument, node: string, action: 'off' | 'reboot'): string {
  const what = action === 'off' ? 'powered off' : 'powered off and on again';
  return `${node} will be ${what}. ${atStake(status, node)}`;
}

/** What `picket confirm-down` says before it asks for the node's name. */
export function confirmDownWarning(status: StatusDocument, node: string): string {
  return (
    `Confirm only what you have seen: ${node} is powered off, or its power is unplugged.\n` +
    `If it still runs, its services will run twice and their disks will be destroyed. ${atStake(status, node)}`
  );
}

/** What `picket drbd use-data` says before that; `cost`: the daemon's words. */
export function useDataWarning(cost: string): string {
  return `${cost}.\nAnything written to the other copy after that is lost. Picket will not use that copy again until it has been resynced.`;
}

/** The text, in sentences. A node without a view knows only what it had in its records, and says so. */
export function atStake({ services }: Pick<StatusDocument, 'services'>, node: string): string {
  const isBlind = services.some(({ lastKnown }) => lastKnown !== undefined);
  const known = services.filter(({ lastKnown }) => lastKnown?.owner === node);
  if (isBlind) return `What runs there is not known here; last known there: ${names(known) || 'nothing'}.`;
  const owned = services.filter(({ owner }) => owner === node);
  // A guest that migrates may be there already. A service in error, or in a state of a later version, may run on any
  // node.
  const maybe = services.filter(
    ({ owner, state, migration }) =>
      owner !== node && (migration?.to === node || state === 'error' || state === 'unknown'),
  );
  const owns = `It owns ${names(owned) || 'no services'}.`;
  return maybe.length === 0 ? owns : `${owns} It may also run ${names(maybe)}.`;
}

function names(services: readonly ServiceStatus[]): string {
  return firstOf(
    services.map(({ id }) => id),
    MOST_NAMES,
  );
}
