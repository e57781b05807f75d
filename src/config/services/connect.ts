/** Returns a function that maps each item to the representative of the items that the pairs connect it to. */
export function connect<T>(pairs: readonly (readonly [T, T])[]): (item: T) => T {
  const parents = new Map<T, T>();
  const rootOf = (item: T): T => {
    let root = item;
    for (let parent = parents.get(root); parent !== undefined; parent = parents.get(root)) root = parent;
    if (root !== item) parents.set(item, root);
    return root;
  };
  for (const [a, b] of pairs) if (rootOf(a) !== rootOf(b)) parents.set(rootOf(a), rootOf(b));
  return rootOf;
}
