/**
 * Asks other members to compare a guest's devices now, because their published findings may be outdated. A member that
 * does not reply is assumed to have no obstacle.
 */
import type { DeviceObstacle } from '#src/cluster/base/call-schemas.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { GuestQueryDeps } from './only-copies.ts';

export interface MoveObstacle extends DeviceObstacle {
  readonly service: string;
  readonly to: NodeId;
}

/** What prevents the running guests of these services from moving to these nodes. Never rejects. */
export async function deviceObstacles(
  { config, ledger, rpc }: GuestQueryDeps,
  services: readonly string[],
  targets: readonly NodeId[],
): Promise<readonly MoveObstacle[]> {
  const requests = [...guestsOf(config())].flatMap(([guest, { service }]) => {
    const entry = services.includes(service) ? serviceEntry(ledger(), service) : undefined;
    if (entry?.state !== 'started' || !usageRecord(ledger(), guest)?.devices?.length) return [];
    return targets
      .filter((to) => to !== entry.owner)
      .map(async (to): Promise<readonly MoveObstacle[]> => {
        const reply = await rpc().ask(to, 'guest-obstacle', { guest });
        return reply instanceof Error || !reply.obstacle ? [] : [{ ...reply.obstacle, service, to }];
      });
  });
  return (await Promise.all(requests)).flat();
}
