/**
 * The ledger records of links to the web page. A record never changes. A revocation is stored under a key of its own, so
 * it survives every merge regardless of stamps, even if the coordinator's version does not know these records.
 */
import { type Infer, object, text } from '#src/api/types/schema.ts';
import { ClusterLink, linkFields } from '#src/api/types/web-links.ts';
import type { Millis } from '#src/base/ports.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { ISSUED_LINK, isWebKey, REVOKED_LINK } from '#src/cluster/ledger/reporting-keys.ts';
import type { Ledger } from '#src/membership/types.ts';

export type RevokedLink = Infer<typeof RevokedLink>;
export const RevokedLink = object({ ...linkFields, revokedBy: text() });

/** The limit includes the revoked links that are still recorded. Every write of the ledger contains them all. */
export const MAX_LINKS = 100;

export const issuedKey = (id: string): string => ISSUED_LINK + id;
export const revokedKey = (id: string): string => REVOKED_LINK + id;

/** Returns the links that are neither expired nor revoked, oldest first. */
export function validLinks(ledger: Ledger, now: Millis): readonly ClusterLink[] {
  return [...ledger.values()]
    .flatMap(({ key, value }) => (key.startsWith(ISSUED_LINK) && conforms(ClusterLink, value) ? [value] : []))
    .filter(({ id, expires }) => expires > now && !ledger.has(revokedKey(id)))
    .toSorted((a, b) => a.issued - b.issued);
}

export function recordedLinks(ledger: Ledger): number {
  return new Set([...ledger.keys()].filter(isWebKey).map(idOf)).size;
}

export function revocations(links: readonly ClusterLink[], revokedBy: string): ReadonlyMap<string, unknown> {
  return new Map(
    links.flatMap(({ id, who, right, by, expires }): [string, RevokedLink | null][] => [
      [issuedKey(id), null],
      [revokedKey(id), { id, who, right, by, expires, revokedBy }],
    ]),
  );
}

/**
 * Returns the changes that remove obsolete records. An absent node would bring a link back, so its revocation is kept
 * until the link has expired and all nodes are members. When the ledger is full, one of these conditions is sufficient.
 */
export function removals(ledger: Ledger, now: Millis, isComplete: boolean): ReadonlyMap<string, unknown> {
  const isFull = recordedLinks(ledger) >= MAX_LINKS;
  const isObsolete = (key: string): boolean => {
    const { expires = 0 } = (ledger.get(key)?.value ?? {}) as Partial<ClusterLink>;
    const isRevoked = ledger.has(revokedKey(idOf(key)));
    if (isRevoked && key.startsWith(ISSUED_LINK)) return true;
    return expires <= now ? isComplete || isFull : isRevoked && isComplete && isFull;
  };
  return new Map(
    [...ledger.keys()].filter((key) => isWebKey(key) && isObsolete(key)).map((key) => [key, null]),
  );
}

function idOf(key: string): string {
  return key.slice(key.indexOf(':') + 1);
}
