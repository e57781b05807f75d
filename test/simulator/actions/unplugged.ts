/** An operator who keeps the promise of a waiver: a confirmed host stays off until it can rejoin the survivors. */
import { witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Without `includesPair`, the waiver of a pair's witness is exempt, because its safeguards are tested with broken promises. */
export function keepUnplugged(world: World, node: number, includesPair: boolean): void {
  world.host(node).keepOffUntil(() =>
    world.hosts.every(({ id, disk, daemon, still }) => {
      const { survivors, unplugged } = witnessRole(toLedger(readLedger(disk)?.records ?? []));
      const hasWaived = survivors?.includes(id) === true || (includesPair && unplugged === node);
      if (id === node || !hasWaived) return true;
      const isLinked = world.network.passes(id, node, 0) && world.network.passes(node, id, 0);
      return daemon !== undefined && !still && isLinked;
    }),
  );
}
