/** Decides where `picket migrate` moves a guest, and which services of its keep_together group move with it. */
import type { ServiceController } from '#src/cluster/services/controller.ts';
import type { NodeId } from '#src/membership/types.ts';
import { best } from '#src/resources/rules/placement.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';
import type { RefusedTargets } from './refused-targets.ts';

/** The best other node that can run the whole group, or 0. */
export function migrationTarget(
  services: Pick<ServiceController, 'entry' | 'ranks'>,
  id: string,
  refused?: RefusedTargets,
): NodeId {
  const owner = services.entry(id)?.owner;
  const bestOther = (live: boolean): NodeId =>
    best(
      services
        .ranks(id, { withGroup: true, live })
        .filter(({ node }) => node !== owner && !refused?.has(node)),
    );
  // The live ranking avoids nodes to which a migration has failed, but it excludes all nodes during a cleanup.
  return bestOther(true) || bestOther(false);
}

/** The other services of the group that are active, and neither on the target nor migrating to it. */
export function followers(
  { index }: Pick<ServiceController, 'index'>,
  id: string,
  target: NodeId,
): readonly string[] {
  const service = index.find(id);
  const own = index.entry(id);
  if (service === undefined || own?.state !== 'started' || own.owner === target) return [];
  return index.together(service).flatMap((other) => {
    const { owner = 0, migration } = index.entry(other.id) ?? {};
    return owner === 0 || (migration?.to ?? owner) === target ? [] : [other.id];
  });
}

/**
 * Whether the migration must wait for a transition of a follower, or for a pending configuration change, which would
 * otherwise be applied on the wrong node.
 */
export function migrationWaits(
  services: Pick<ServiceController, 'index' | 'isChanging'>,
  id: string,
  target: NodeId,
): boolean {
  const isBusy = (other: string): boolean => {
    const entry = services.index.entry(other);
    return entry !== undefined && !entry.frozen && (isOnItsWay(entry) || services.isChanging(other));
  };
  return services.isChanging(id) || followers(services, id, target).some(isBusy);
}
