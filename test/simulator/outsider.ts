/** Controls the reachability of a witness or ping target in a scenario. */

/** A host outside the cluster that nodes query. */
export interface Outsider {
  /** Sets reachability from `node`, or by default from all nodes. Returns true if that changed anything. */
  setUp(up: boolean, node?: number): boolean;
}

/** Tracks which nodes are cut off, in order to report whether a call changed anything. */
export function outsider(exists: boolean, setUp: (up: boolean, node?: number) => void): Outsider {
  const down = new Set<number | 'all'>();
  return {
    setUp(up, node) {
      setUp(up, node);
      const before = down.size;
      if (!up) down.add(node ?? 'all');
      else if (node === undefined) down.clear();
      else down.delete(node);
      return exists && before !== down.size;
    },
  };
}
