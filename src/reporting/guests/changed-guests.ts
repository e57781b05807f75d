/** Determines the guests whose start a change of cluster.xml affects. migration-watch.ts previews their migrations. */
import { sameJson } from '#src/base/json.ts';
import { isEligible } from '#src/cluster/guests/standby-rules.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { providedFor } from '#src/preflight/provided.ts';

/** Returns the names of the nodes to check, by guest. A node that the change adds has no daemon yet. */
export function changedGuests(
  active: ClusterConfig,
  next: ClusterConfig,
): ReadonlyMap<string, readonly string[]> {
  const changed = [...guestsOf(next)].flatMap(([guest, kept]) => {
    // A guest with its own definition file does not have to be defined in any libvirt yet.
    if ((kept.resource.attributes['xmlfile'] ?? kept.resource.attributes['path']) !== undefined) return [];
    const storageIn = (config: ClusterConfig): unknown => [
      guestsOf(config).get(guest)?.drbd,
      providedFor(config, guest),
    ];
    const isSame = sameJson(storageIn(active), storageIn(next));
    const nodes = active.nodes.filter(
      ({ id }) =>
        next.nodes.some((one) => one.id === id) &&
        isEligible(next, guest, id) &&
        !(isSame && isEligible(active, guest, id)),
    );
    return nodes.length === 0 ? [] : [[guest, nodes.map(({ name }) => name)] as const];
  });
  return new Map(changed);
}
