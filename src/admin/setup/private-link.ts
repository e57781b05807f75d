/** Selects the link that is best suited for replication. */
import type { LinkUse } from '#src/preflight/link-use.ts';

export interface LinkCandidate {
  readonly name: string;
  /** One entry for each host that could be inspected. */
  readonly uses: readonly LinkUse[];
  readonly hasBmc?: boolean;
}

/**
 * Selects the link for replication, or returns undefined if every link is on a bridge. A link without the default route
 * is preferred, then the faster one, then one without BMCs, and then the later one in the list.
 */
export function privateLink(links: readonly LinkCandidate[]): string | undefined {
  const isRouted = ({ uses }: LinkCandidate): number => Number(uses.some((use) => use.hasDefaultRoute));
  const speed = ({ uses }: LinkCandidate): number => Math.min(...uses.map((use) => use.speed ?? 0));
  return links
    .filter(({ uses }) => uses.every(({ bridge }) => bridge === undefined))
    .toReversed()
    .toSorted(
      (a, b) =>
        isRouted(a) - isRouted(b) ||
        speed(b) - speed(a) ||
        Number(a.hasBmc === true) - Number(b.hasBmc === true),
    )[0]?.name;
}
