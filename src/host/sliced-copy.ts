/** Copies a large value from another thread in slices, so that the receiving thread can send heartbeats in between. */
import { deserialize } from 'node:v8';
import { type Clock, pause } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';

export interface Slices {
  /** The value with its long lists empty. */
  readonly frame: unknown;
  /** The items of those lists. Each `list` is the same object as in `frame`, which a message between threads preserves. */
  readonly parts: readonly { readonly list: unknown[]; readonly items: Uint8Array }[];
}

export async function joinSlices(clock: Clock, { frame, parts }: Slices): Promise<unknown> {
  await mapInSlices(clock, parts, ({ list, items }) => list.push(...(deserialize(items) as unknown[])));
  await pause(clock, 0);
  return frame;
}
