/**
 * Allows one process creation per event loop turn. Creating a process blocks this thread until the child is scheduled
 * on a CPU. If each exit started the next program, libuv would handle nothing else, and no heartbeats would be sent.
 */

/** Resolves when the caller may spawn, after the current turn's work, such as sending a datagram to a BMC, is done. */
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
