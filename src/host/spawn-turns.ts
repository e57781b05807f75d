/**
 * Lets one process be created in each turn of the event loop. Creating one holds this thread until the child has been given a
 * processor. Where the end of each program begins the next, libuv would see to nothing else, and no heartbeat would leave.
 */

/** Resolves when the caller may create a process: never before what is under way in this turn is done, such as a datagram to a BMC. */
export const spawnTurn: () => Promise<void> = createTurns();

function createTurns(): () => Promise<void> {
  const waiting: (() => void)[] = [];
  let taken = false;

  function serve(): void {
    const next = waiting.shift();
    taken = next !== undefined;
    if (taken) setImmediate(serve);
    next?.();
  }

  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (!taken) setImmediate(serve);
      taken = true;
    });
}
