/** The command that shows what fills a disk. Pure. */
import type { Step } from './step.ts';

/** `mount`: where the disk is mounted; `large`: MiB from which on a file is worth a look. */
export function largeFiles({ mount, large }: { readonly mount: string; readonly large: number }): Step {
  return { command: ['du', '-xah', `--threshold=${large}M`, mount] };
}
