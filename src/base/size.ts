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

/** A change stores all of its new services in one batch, and a larger batch would delay the heartbeats. */
export const MOST_ADDED_SERVICES = 500;

/** Defaults and references repeat a value in many services, and each copy between threads or nodes spells it out. */
const LONGEST_EXPANSION = 64 * MIB;
const ENTRY_BYTES = 8;

/** Returns the error for services that are too large once their defaults and references are resolved, or undefined. */
export function tooLongExpanded(services: readonly object[]): string | undefined {
  let left = LONGEST_EXPANSION;
  function fits(value: unknown): boolean {
    left -= typeof value === 'string' ? value.length : ENTRY_BYTES;
    return left >= 0 && (typeof value !== 'object' || value === null || Object.values(value).every(fits));
  }
  if (fits(services)) return undefined;
  return `with their defaults and references, the services exceed ${LONGEST_EXPANSION / MIB} MiB`;
}
