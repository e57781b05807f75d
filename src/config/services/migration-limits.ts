/** The built-in limits of live migrations. */
import type { Millis } from '#src/base/ports.ts';

/**
 * A last resort for the requests and operations that last as long as a migration or a drain. A migration normally ends
 * earlier, because it is canceled when it stops making progress.
 */
export const LONGEST_MIGRATION_MS: Millis = 7 * 86_400_000;

/**
 * The number of concurrent migrations from one host, and to one host. More would only share the link and converge
 * worse. The second one keeps the link busy while the first begins or ends.
 */
export function concurrentMigrations(maxParallel: number): number {
  return Math.min(2, maxParallel);
}

/** The default time limit for each step of a reboot or a drill. Servers with a lot of memory can take ten minutes to boot. */
export const STEP_TIMEOUT_MS: Millis = 30 * 60_000;

/** A default limit restarts after each migration, but an operator's own does not. */
export function isFixedLimit(command: {
  readonly timeout?: Millis | undefined;
  readonly excludeMigrations?: boolean | undefined;
}): boolean {
  return command.timeout !== undefined && command.excludeMigrations !== true;
}
