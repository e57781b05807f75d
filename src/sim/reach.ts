/** Tracks which nodes can reach the ping target or the witness, independently of the heartbeat links. */

export interface Reach {
  /** Sets reachability from `node`, or by default from all nodes. */
  setUp(up: boolean, node?: number): void;
  includes(node: number): boolean;
}

/** Initially, the target is reachable from all nodes. */
export function createReach(): Reach {
  const cutOff = new Set<number>();
  let isUp = true;
  return {
    setUp(up, node) {
      if (node === undefined) isUp = up;
      if (node === undefined && up) cutOff.clear();
      if (node !== undefined && up) cutOff.delete(node);
      if (node !== undefined && !up) cutOff.add(node);
    },
    includes: (node) => isUp && !cutOff.has(node),
  };
}
