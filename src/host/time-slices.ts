/** Divides a long computation, so that the heartbeats can be sent in between. */
import { type Clock, type Millis, pause } from './ports.ts';

const SLICE_MS: Millis = 5;

/** Like `map`, but other events may be handled between two items. */
export async function mapInSlices<Item, Result>(
  clock: Clock,
  items: Iterable<Item>,
  work: (item: Item) => Result,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  let began = clock.now();
  for (const item of items) {
    results.push(work(item));
    if (clock.now() - began < SLICE_MS) continue;
    await pause(clock, 1);
    began = clock.now();
  }
  return results;
}
