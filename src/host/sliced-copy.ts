/** Copies a large value from another thread in slices, so that the receiving thread can send heartbeats in between. */
import { deserialize, serialize } from 'node:v8';
import { type Clock, pause } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';

export interface Slices {
  /** The value with its long lists empty. */
  readonly frame: unknown;
  /** The items of those lists. Each `list` is the same object as in `frame`, which a message between threads preserves. */
  readonly parts: readonly { readonly list: unknown[]; readonly items: Uint8Array }[];
}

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

export async function joinSlices(clock: Clock, { frame, parts }: Slices): Promise<unknown> {
  await mapInSlices(clock, parts, ({ list, items }) => list.push(...(deserialize(items) as unknown[])));
  await pause(clock, 0);
  return frame;
}
