import type { World } from './world-type.ts';

const POLL_MS = 50;

/** Creates the method `until` of a world. `withContext` completes the message of a timeout. */
export function untilOf(
  world: Pick<World, 'now' | 'run'>,
  withContext = (text: string): string => text,
): World['until'] {
  return async (what, predicate, within = 60_000, interval = POLL_MS) => {
    const end = world.now + within;
    while (!predicate()) {
      if (world.now >= end) throw new Error(withContext(`${what}: timed out after ${within} ms`));
      await world.run(interval);
    }
  };
}
