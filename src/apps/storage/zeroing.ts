/** Overwrites logical volumes with zeros, because their extents contain the data of removed volumes. */
import type { Clock, Millis } from '#src/host/ports.ts';
import { type Node, UNLIMITED } from './node.ts';
import type { Report } from './plan.ts';
import { progressMeter } from './progress.ts';
import { volumeSize } from './tools/lvm.ts';
import { MIB } from './values.ts';

export interface Zeroing {
  /** In bytes. The default is the whole volume. */
  readonly start?: number;
  readonly end?: number;
  readonly report?: Report;
  /** Throws if the range may no longer be written. */
  readonly beforeChunk?: () => Promise<void>;
}

const FIRST_CHUNK = 1024 * MIB;
/** A chunk that takes less time is followed by a larger one. */
const QUICK_MS: Millis = 2_000;

export async function zeroVolume(
  clock: Clock,
  node: Node,
  id: string,
  { start = 0, end, report = () => {}, beforeChunk }: Zeroing = {},
): Promise<void> {
  const limit = end ?? (await volumeSize(node, id));
  const meter = progressMeter(clock, report, limit - start);
  let chunk = FIRST_CHUNK;
  for (let offset = start; offset < limit; ) {
    meter(limit - offset);
    await beforeChunk?.();
    const [began, length] = [clock.now(), Math.min(chunk, limit - offset)];
    const range = ['--offset', String(offset), '--length', String(length)];
    // Each step is one system call, which cannot be interrupted.
    await node.run(
      ['blkdiscard', '--force', '--zeroout', '--step', '256MiB', ...range, `/dev/${id}`],
      UNLIMITED,
    );
    offset += length;
    if (clock.now() - began < QUICK_MS) chunk *= 4;
  }
  await node.run(['sync', `/dev/${id}`], UNLIMITED);
}
