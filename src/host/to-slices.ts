/** Divides a large value for the copy between threads in sliced-copy.ts. */
import { serialize } from 'node:v8';
import type { Slices } from './sliced-copy.ts';

const ITEMS_PER_SLICE = 200;

/** Divides the long lists that can be reached through plain objects. */
export function toSlices(value: unknown): Slices {
  const parts: Slices['parts'][number][] = [];
  function withoutLists(inner: unknown): unknown {
    if (Array.isArray(inner) && inner.length > ITEMS_PER_SLICE) {
      const list: unknown[] = [];
      for (let at = 0; at < inner.length; at += ITEMS_PER_SLICE)
        parts.push({ list, items: serialize(inner.slice(at, at + ITEMS_PER_SLICE)) });
      return list;
    }
    if (typeof inner !== 'object' || inner === null || Object.getPrototypeOf(inner) !== Object.prototype)
      return inner;
    return Object.fromEntries(Object.entries(inner).map(([key, one]) => [key, withoutLists(one)]));
  }
  return { frame: withoutLists(value), parts };
}
