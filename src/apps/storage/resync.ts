/** Follows a DRBD resync until the copy is up to date. */
import { pause } from '#src/host/ports.ts';
import { type Copy, minorsOf } from './designs/replicas.ts';
import { type Cluster, fail } from './node.ts';
import type { Report } from './plan.ts';
import { progressMeter } from './progress.ts';
import { copyProblem, readCounters, statusOf } from './tools/drbd.ts';

const STALLED_MS = 180_000;

/** `total` is the number of bytes to resync, and `later` that of the resources that follow. */
export async function followResync(
  { clock }: Cluster,
  copy: Copy,
  name: string,
  report: Report,
  total: number,
  later = 0,
): Promise<void> {
  const meter = progressMeter(clock, report, total, later);
  let last = { outOfSync: -1, at: clock.now() };
  for (;;) {
    const problem = copyProblem(await statusOf(copy, name));
    if (problem === undefined) return;
    const { outOfSync } = await readCounters(copy, name, minorsOf(copy));
    if (outOfSync !== last.outOfSync) last = { outOfSync, at: clock.now() };
    if (clock.now() - last.at > STALLED_MS)
      fail(
        `DRBD ${name} is ${problem} on ${copy.name}, and the resync is making no progress. Check the replication link, the firewalls, and journalctl -k`,
      );
    if (outOfSync > 0) meter(outOfSync);
    await pause(clock, 2_000);
  }
}
