/** The built-in limits of live migrations. */

/**
 * The number of concurrent migrations from one host, and to one host. More would only share the link and converge
 * worse. The second one keeps the link busy while the first begins or ends.
 */
export function concurrentMigrations(maxParallel: number): number {
  return Math.min(2, maxParallel);
}
