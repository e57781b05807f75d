/** Formats the expected duration of migrations, for plans and for the status. */
import { duration } from '#src/base/elapsed-time.ts';
import { memoryText } from './format.ts';

interface Estimate {
  readonly duration: number;
  readonly memoryMiB: number;
  readonly bandwidthMiBps: number;
  readonly assumedLinkMbps?: number | undefined;
}

/** `about 11 min (64 GiB at 101 MiB/s)`, with the assumption if there is one. */
export function estimateText(estimate: Estimate): string {
  const { memoryMiB, bandwidthMiBps, assumedLinkMbps } = estimate;
  const assumption =
    assumedLinkMbps === undefined
      ? ''
      : `; the link's speed is unknown, so ${assumedLinkMbps / 1_000} Gbit/s is assumed`;
  return `about ${duration(estimate.duration)} (${memoryText(memoryMiB)} at ${bandwidthMiBps} MiB/s${assumption})`;
}
