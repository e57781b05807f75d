/** Caches DRBD's state for all calls, so that thirty resources that lose their peer cost only one query per second. */
import type { Clock, Drbd, DrbdResource, Millis } from '#src/base/ports.ts';

export interface DrbdStatusCache {
  /** The resource's state, at most CACHE_MS old, or why it is unavailable. Undefined if the resource does not exist. */
  of(resource: string): Promise<DrbdResource | { readonly problem: string } | undefined>;
  /** Invalidates the cache. Must be called after any change to DRBD. */
  forget(): void;
}

const CACHE_MS: Millis = 1_000;

export function createDrbdStatusCache(drbd: Drbd | undefined, clock: Clock): DrbdStatusCache {
  let last: { readonly at: Millis; readonly answer: ReturnType<Drbd['query']> } | undefined;
  return {
    async of(resource) {
      if (drbd === undefined) return { problem: 'DRBD is not available to this daemon' };
      // The age is measured from the request, because a slow response may already be stale.
      if (last === undefined || clock.now() - last.at >= CACHE_MS)
        last = { at: clock.now(), answer: drbd.query() };
      const seen = await last.answer;
      return 'problem' in seen ? seen : seen.find(({ name }) => name === resource);
    },
    forget: () => {
      last = undefined;
    },
  };
}
