/** Copies a disk image with qemu-img, and reports the progress. */
import type { Clock } from '#src/host/ports.ts';
import { type Node, UNLIMITED } from '../node.ts';
import type { Report } from '../plan.ts';
import { progressMeter } from '../progress.ts';

export interface Conversion {
  readonly source: string;
  readonly target: string;
  /** The options of `qemu-img convert`, such as the formats. */
  readonly options: readonly string[];
  /** The size of the disk in the source, in bytes. */
  readonly size: number;
}

export async function convertImage(
  clock: Clock,
  node: Node,
  { source, target, options, size }: Conversion,
  report: Report,
): Promise<void> {
  const meter = progressMeter(clock, report, size);
  await node.run(['qemu-img', 'convert', '-p', ...options, source, target], {
    ...UNLIMITED,
    onProgress(line) {
      const percent = /\(([\d.]+)\/100%\)/.exec(line)?.[1];
      if (percent !== undefined) meter(size * (1 - Number(percent) / 100));
    },
  });
}
