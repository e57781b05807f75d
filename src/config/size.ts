/** The size limit for reading, checking, pushing or comparing a cluster.xml. */

/**
 * The maximum size in bytes of UTF-8. The file is sent between nodes as JSON in one frame (FRAME_LIMIT), where escaping
 * can double its size. 10,000 services with three resources each take 2.4 MB, or 5 MB with long options.
 */
export const LONGEST_CONFIG = 7 * 1024 * 1024;

const MIB = 1024 * 1024;
export const TOO_LONG_HINT =
  'shorten the comments, or move common resource attributes to <resource-defaults>';

/** Returns the error for a file that is too large, or undefined. */
export function tooLong(bytes: number): string | undefined {
  if (bytes <= LONGEST_CONFIG) return undefined;
  const size = bytes < 10 * MIB ? (Math.ceil((bytes / MIB) * 100) / 100).toFixed(2) : Math.round(bytes / MIB);
  return `the file is ${size} MiB; the limit for cluster.xml is ${LONGEST_CONFIG / MIB} MiB`;
}
