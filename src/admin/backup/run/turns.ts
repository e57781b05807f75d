/** Lets each node save one guest at a time. A waiting guest is assigned to a node only when its turn comes, because it may move. */

export interface Turn extends Disposable {
  readonly node: string;
}

/** `nodeOf` returns the node that would save the guest now. */
export type TakeTurn = (nodeOf: () => string, place: 'first' | 'last') => Promise<Turn>;

/** `refresh` updates the facts that `nodeOf` uses, and must not reject. */
export function createTurns(refresh: () => Promise<void>): TakeTurn {
  const waiting: { readonly nodeOf: () => string; readonly grant: (turn: Turn) => void }[] = [];
  const busy = new Set<string>();
  let isAssigning = false;

  async function assign(): Promise<void> {
    if (isAssigning || waiting.length === 0) return;
    isAssigning = true;
    await refresh();
    isAssigning = false;
    for (const one of waiting.splice(0)) {
      const node = one.nodeOf();
      if (busy.has(node)) waiting.push(one);
      else one.grant(turnOn(node));
    }
  }

  function turnOn(node: string): Turn {
    busy.add(node);
    return {
      node,
      [Symbol.dispose]() {
        busy.delete(node);
        void assign();
      },
    };
  }

  return (nodeOf, place) =>
    new Promise((grant) => {
      waiting[place === 'first' ? 'unshift' : 'push']({ nodeOf, grant });
      void assign();
    });
}
