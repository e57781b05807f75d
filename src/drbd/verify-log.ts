/** DRBD's online verification. Only the kernel log shows whether one has completed, and which blocks it found to differ. */

/** In bytes. */
export interface BlockRange {
  readonly offset: number;
  readonly length: number;
}

export interface VerifyLog {
  /** The offset at which the verification began. Undefined if the log has overflowed, so that `ranges` may be incomplete. */
  readonly start: number | undefined;
  /** The number of peers with which it has completed. A lost connection ends it too. */
  readonly completed: number;
  /** Whether it began after the start of the device, or stopped before its end. */
  readonly isPartial: boolean;
  /** The line that reports its completion, or that of a later resync. The timestamp makes the line unique. */
  readonly ending: string | undefined;
  readonly ranges: readonly BlockRange[];
  /** The number of blocks that DRBD 9 has skipped because they were being written. */
  readonly skipped: number;
}

export const SECTOR = 512;

/** Parses the last verification of the device. Its source and its target both log the differences. */
export function parseVerifyLog(lines: readonly string[], minor: number): VerifyLog {
  const own = lines.filter((line) => Number(/ drbd(\d+)(?: \S+)?: /.exec(line)?.[1]) === minor);
  const began = /Online Verify (?:from sector|start sector:) (\d+)/;
  const log = own
    .slice(
      Math.max(
        0,
        own.findLastIndex((line) => began.test(line) || /-> Verify[ST] /.test(line)),
      ),
    )
    .join('\n');
  const start = began.exec(log)?.[1];
  return {
    start: start === undefined ? undefined : Number(start) * SECTOR,
    completed: log.match(/Online verify +done/g)?.length ?? 0,
    isPartial: Number(start) > 0 || log.includes('Online Verify reached sector'),
    ending: log.match(/^.*: (?:Online verify|Resync) +done.*/gm)?.at(-1),
    ranges: [...log.matchAll(/Out of sync: start=(\d+), size=(\d+)/g)].map(([, first, sectors]) => ({
      offset: Number(first) * SECTOR,
      length: Number(sectors) * SECTOR,
    })),
    skipped: Number(/done but (\d+) \w+ blocks skipped/.exec(log)?.[1] ?? 0),
  };
}
