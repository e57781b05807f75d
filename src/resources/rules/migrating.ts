/** Interprets the migrations in a service's entry, for the limits that wait for them. */
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** The source cancels an attempt that makes no progress, so this number of attempts takes a bounded time. */
const AWAITED_ATTEMPTS = 3;

/** A frozen service is excluded, because it stays in this state for as long as its location is unclear. */
export function isMigrating(
  entry: ServiceEntry | undefined,
): entry is ServiceEntry & { readonly state: 'migrating' } {
  return entry?.state === 'migrating' && !entry.frozen;
}

/** Whether a migration of the service has failed, and no operator has asked for another attempt since. */
export function hasFailedToMigrate(entry: ServiceEntry | undefined): boolean {
  return entry?.notTo?.some(({ worthATry }) => worthATry !== true) === true;
}

/** Whether so many migrations of the service have failed that a time limit no longer waits for another attempt. */
export function keepsFailingToMigrate({ notTo = [] }: ServiceEntry): boolean {
  return notTo.filter(({ worthATry }) => worthATry !== true).length >= AWAITED_ATTEMPTS;
}
