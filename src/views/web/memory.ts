/** The memory that the guests on a node need now, and after the failure of another node. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { memoryText } from '#src/conditions/format.ts';
import type { MemoryView } from './model.ts';

/** In MiB; 0 if unknown. Until a guest has run, only the node on which it was defined knows its size. */
export function guestMemory({ nodes }: StatusDocument, service: string): number {
  return Math.max(0, ...nodes.map(({ memory }) => memory?.needs[service] ?? 0));
}

export function memoryOf({ name, memory }: NodeStatus, status: StatusDocument): MemoryView | undefined {
  if (memory?.capacityMiB === undefined) return undefined;
  const sum = (ids: Iterable<string>): number =>
    [...ids].reduce((all, id) => all + guestMemory(status, id), 0);
  const present = status.services
    .filter(({ owner, migration }) => owner === name || migration?.to === name)
    .map(({ id }) => id);
  const failures = (status.readiness?.nodes ?? [])
    .filter(({ node }) => node !== name)
    .map(({ node, moves = [], causes }) => {
      const arriving = moves.flatMap((move) => (move.node === name ? move.service : []));
      // Guests that do not fit are included, so that the bar shows the shortage.
      const refused = causes.flatMap((one) =>
        one.kind === 'memory' && one.node === name ? one.services : [],
      );
      return { node, needed: sum(new Set([...present, ...arriving, ...refused])) };
    });
  const used = sum(present);
  const [worst] = failures.filter(({ needed }) => needed > used).sort((a, b) => b.needed - a.needed);
  const capacity = memory.capacityMiB + (memory.hugePagesMiB ?? 0);
  return {
    capacity,
    used,
    afterFailover: worst?.needed ?? used,
    text: `${memoryText(used)} of ${memoryText(capacity)}`,
    afterText: worst === undefined ? '' : `${memoryText(worst.needed)} if ${worst.node} fails`,
  };
}
