/** Graph algorithms for turning relations into services. */

export { connect } from '#src/config/services/connect.ts';

/** Sorts the items so that each follows those that `before` returns. `cycle` lists items for which that is impossible. */
export function sortAfter<T>(
  items: readonly T[],
  before: (item: T) => readonly T[],
): { readonly sorted: readonly T[]; readonly cycle: readonly T[] } {
  const sorted = new Set<T>();
  const path = new Set<T>();
  let cycle: readonly T[] = [];
  for (const first of items) {
    // A long chain would overflow the call stack.
    const stack = [{ item: first, waiting: before(first).values() }];
    path.add(first);
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const { value: next, done } = top.waiting.next();
      if (done) {
        sorted.add(top.item);
        path.delete(top.item);
        stack.pop();
      } else if (path.has(next)) cycle = cycle.length > 0 ? cycle : [...path].slice([...path].indexOf(next));
      else if (!sorted.has(next)) {
        path.add(next);
        stack.push({ item: next, waiting: before(next).values() });
      }
    }
  }
  return { sorted: [...sorted], cycle };
}

/** Returns the items, and all that can be reached from them. */
export function reachable<T>(items: Iterable<T>, next: (item: T) => readonly T[]): ReadonlySet<T> {
  const found = new Set(items);
  for (const item of found) for (const other of next(item)) found.add(other);
  return found;
}
