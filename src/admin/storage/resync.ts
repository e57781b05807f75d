/** Follows a DRBD resync until the copy is up to date. */
import { pause } from '#src/base/ports.ts';
import type { SurveyedNode } from './designs/design.ts';
import { type Copy, minorsOf } from './designs/replicas.ts';
import { type Cluster, fail } from './node.ts';
import type { Report } from './plan.ts';
import { progressMeter } from './progress.ts';
import { copyProblem, readCounters, statusOf } from './tools/drbd.ts';

type Meter = ReturnType<typeof progressMeter>;

const STALLED_MS = 180_000;

/** `total` is the number of bytes to resync, and `later` that of the resources that follow. */
export function followResync(
  cluster: Cluster,
  copy: Copy,
  name: string,
  report: Report,
  total: number,
  later = 0,
): Promise<void> {
  return follow(cluster, copy, name, minorsOf(copy), progressMeter(cluster.clock, report, total, later));
}

/** Waits for all copies, for as long as any resync makes progress. */
export async function waitUntilInSync(
  cluster: Cluster,
  nodes: readonly SurveyedNode[],
  name: string,
  minors: readonly number[],
  report: Report,
): Promise<void> {
  for (const node of nodes) {
    let meter: Meter | undefined;
    await follow(cluster, node, name, minors, (remaining) => {
      meter ??= progressMeter(cluster.clock, report, remaining);
      meter(remaining);
    });
  }
}

async function follow(
  { clock }: Cluster,
  copy: SurveyedNode,
  name: string,
  minors: readonly number[],
  meter: Meter,
): Promise<void> {
  let last = { outOfSync: -1, at: clock.now() };
  for (;;) {
    const problem = copyProblem(await statusOf(copy, name));
    if (problem === undefined) return;
    const { outOfSync } = await readCounters(copy, name, minors);
    if (outOfSync !== last.outOfSync) last = { outOfSync, at: clock.now() };
    if (clock.now() - last.at > STALLED_MS)
      fail(
        `DRBD ${name} is ${problem} on ${copy.name}, and the resync is making no progress. Check the replication link, the firewalls, and journalctl -k`,
      );
    if (outOfSync > 0) meter(outOfSync);
    await pause(clock, 2_000);
  }
}
