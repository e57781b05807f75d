/** Follows a DRBD resync until the copy is up to date. */
import { pause } from '#src/base/ports.ts';
import { isWaiting, resyncDone } from '#src/drbd/condition.ts';
import type { SurveyedNode } from './designs/design.ts';
import { type Cluster, fail } from './node.ts';
import type { Report } from './plan.ts';
import { progressMeter } from './progress.ts';
import { copyProblem, readCounters, readResources } from './tools/drbd.ts';

const STALLED_MS = 180_000;

interface Resync {
  /** The number of bytes to resync. Defaults to what DRBD reports first. */
  readonly total?: number;
  /** The number of bytes of the resources that follow. */
  readonly later?: number;
}

/** Waits for as long as the resync makes progress, or the resyncs that it waits for do. */
export async function followResync(
  { clock }: Cluster,
  copy: SurveyedNode,
  name: string,
  minors: readonly number[],
  report: Report,
  { total, later }: Resync = {},
): Promise<void> {
  let meter: ReturnType<typeof progressMeter> | undefined;
  let last = { mark: '', at: clock.now() };
  for (;;) {
    const resources = await readResources(copy);
    const status = resources.find((one) => one.name === name);
    const problem = copyProblem(status);
    if (problem === undefined) return;
    const { outOfSync } = await readCounters(copy, name, minors);
    const mark = String(status && isWaiting(status) ? resources.map(resyncDone) : outOfSync);
    if (mark !== last.mark) last = { mark, at: clock.now() };
    if (clock.now() - last.at > STALLED_MS)
      fail(
        `DRBD ${name} is ${problem} on ${copy.name}, and the resync is making no progress. Check the replication link, the firewalls, and journalctl -k`,
      );
    if (outOfSync > 0) {
      meter ??= progressMeter(clock, report, total ?? outOfSync, later);
      meter(outOfSync);
    }
    await pause(clock, 2_000);
  }
}
