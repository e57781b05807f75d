/** Finds the nodes that would refuse a guest only after a move has stopped it. */
import type { ServiceCommand } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { deviceObstacles } from '#src/cluster/services/device-obstacles.ts';
import type { GuestQueryDeps } from '#src/cluster/services/only-copies.ts';
import { guestsOf } from '#src/config/guests.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import type { NodeId } from '#src/membership/types.ts';

/** The reason for each node. */
export type RefusedTargets = ReadonlyMap<NodeId, string>;

const SYNC_MS: Millis = 3_000;

/** The service, and those that stop or move with it. */
export function movingWith(
  services: Coordinator['services'],
  service: string,
  isMove: boolean,
): readonly string[] {
  const moving = new Set([service]);
  for (const id of moving) {
    const dependents = services.index.dependents(id).filter(({ dependMode }) => dependMode === 'hard');
    for (const other of [...(isMove ? services.companions(id) : []), ...dependents.map((one) => one.id)])
      moving.add(other);
  }
  return [...moving];
}

export async function refusedTargets(
  deps: GuestQueryDeps,
  { services, view }: Pick<Coordinator, 'services' | 'view'>,
  { service, node }: Pick<ServiceCommand, 'service' | 'node'>,
): Promise<RefusedTargets> {
  const nameOf = (id: NodeId): string => nameOfNode(deps.config().nodes, id);
  const targets = view.members.map(({ id }) => id).filter((id) => node === undefined || nameOf(id) === node);
  const moving = movingWith(services, serviceId(service), true);
  // The owner records the new size of a block device only in its next round.
  const rounds = [...guestsOf(deps.config())].map(async ([guest, { service: id }]) => {
    const { owner = 0 } = (moving.includes(id) && services.entry(id)) || {};
    if (
      owner !== 0 &&
      usageRecord(deps.ledger(), guest)?.devices?.some(({ fingerprint }) => fingerprint.size)
    )
      await deps.rpc().ask(owner, 'guest-sync', { guest }, SYNC_MS);
  });
  await Promise.all(rounds);
  const obstacles = await deviceObstacles(deps, moving, targets);
  return new Map(
    obstacles
      .filter(({ prevents }) => prevents === 'start')
      .map(({ service: id, to, cause, fix }) => [
        to,
        `${id} cannot start on ${nameOf(to)}: ${cause}. To fix this, ${fix}`,
      ]),
  );
}
