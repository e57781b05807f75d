/** The threshold of `disk.low`, which the daemon and `picket doctor` share. */

/** A runaway log can use this much space in minutes. */
const LOW_BYTES = 512 * 1024 ** 2;
/** A relative threshold, so that a small file system is not always reported as low on space. */
const LOW_PART = 0.1;

export function lowSpace(size: number): number {
  return Math.min(LOW_BYTES, size * LOW_PART);
}
