/** Copies or compares a disk image with qemu-img, and reports the progress. */
import type { Clock } from '#src/base/ports.ts';
import type { RunOptions } from '#src/base/remote-port.ts';
import { fail, type Node, UNLIMITED } from '../node.ts';
import type { Report } from '../plan.ts';
import { progressMeter } from '../progress.ts';

export interface Conversion {
  readonly source: string;
  readonly target: string;
  /** The format of the source. The target is raw. */
  readonly format: string;
  /** The size of the disk in the source, in bytes. */
  readonly size: number;
}

interface ConversionOptions {
  /** The options of qemu-img for the zeros of the source. By default, the target must already contain only zeros. */
  readonly zeros?: readonly string[];
  readonly onProgress?: (fraction: number) => void;
}

export async function convertImage(
  clock: Clock,
  node: Node,
  { source, target, format, size }: Conversion,
  report: Report,
  { zeros = ['--target-is-zero'], onProgress }: ConversionOptions = {},
): Promise<void> {
  const options = ['-n', ...zeros, '-t', 'none', '-f', format, '-O', 'raw'];
  await node.run(
    ['qemu-img', 'convert', '-p', ...options, source, target],
    withProgress(clock, report, size, onProgress),
  );
}

/** A larger target is identical if the rest of it contains only zeros. */
export async function compareImage(
  clock: Clock,
  node: Node,
  { source, target, format, size }: Conversion,
  report: Report,
): Promise<void> {
  const argv = ['qemu-img', 'compare', '-p', '-f', format, '-F', 'raw', source, target];
  const { code, stdout, stderr } = await node.attempt(argv, withProgress(clock, report, size));
  if (code === 0) return;
  const offset = /mismatch at offset (\d+)/.exec(stdout)?.[1];
  fail(
    offset === undefined
      ? `cannot compare ${target} with ${source} on ${node.name}: ${stderr.trim() || `exit code ${code}`}`
      : `${target} differs from ${source} at byte ${offset}. Verify that nothing writes to the original, and check the kernel log for I/O errors`,
  );
}

function withProgress(
  clock: Clock,
  report: Report,
  size: number,
  onProgress?: ConversionOptions['onProgress'],
): RunOptions {
  const meter = progressMeter(clock, report, size);
  return {
    ...UNLIMITED,
    onProgress(line) {
      const percent = /\(([\d.]+)\/100%\)/.exec(line)?.[1];
      if (percent === undefined) return;
      meter(size * (1 - Number(percent) / 100));
      onProgress?.(Number(percent) / 100);
    },
  };
}
