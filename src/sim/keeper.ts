/** Runs the real keeper on a simulated host. */
import type { KeptLease } from '#src/base/ports.ts';
import { runLeaseKeeper } from '#src/cluster/quorum/lease-keeper.ts';
import { createClock } from './clock.ts';
import type { WorldParts } from './daemon-run.ts';
import { createDatagrams } from './datagrams.ts';
import type { Life } from './life.ts';
import { createDice } from './random.ts';

export function runKeeper(
  { self, timeline, wires, witness }: WorldParts,
  life: Life,
  lease: KeptLease,
): Promise<void> {
  // The keeper's datagrams are not heartbeats, so they are no contact between daemons.
  const datagrams = createDatagrams({ ...wires, sent: () => () => {} }, self.id, life);
  return runLeaseKeeper({
    lease,
    clock: createClock(timeline, () => 0, life),
    datagrams: witness.reachedBy(self.id, life, datagrams),
    random: createDice(Math.round(timeline.now) + self.id),
  });
}
