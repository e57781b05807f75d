/** Interprets the node that a service returns to after a standby. */
import type { Failure, ServiceEntry } from '#src/resources/service-entry.ts';

/** A host that has just booted may refuse the first migration, but a guest that never converges must be left alone. */
const RETURN_ATTEMPTS = 3;

/** The node that the service has yet to return to, if any. */
export function awayFrom({ home, owner, targetBy }: ServiceEntry): number | undefined {
  // `targetBy` also covers moves outside Picket, and moves under an older coordinator, which keeps `home` unchanged.
  return home === undefined || home.node === owner || targetBy === 'operator' ? undefined : home.node;
}

/** The last failed migration, once Picket has stopped trying to return the service. */
export function abandonedReturn({ home, notTo = [] }: ServiceEntry): Failure | undefined {
  const failures = notTo.filter(({ node }) => node === home?.node);
  return failures.length < RETURN_ATTEMPTS ? undefined : failures.at(-1);
}
