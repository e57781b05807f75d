/** State that a built-in driver keeps between calls. */
import type { Datagrams } from '#src/base/ports.ts';

/**
 * Creates a store with separate entries for each daemon, which is identified by its Datagrams port. Tests and the
 * simulator run several daemons in one process.
 */
export function perDaemon<T>(fresh: () => T): (datagrams: Datagrams, key: string) => T {
  const stores = new WeakMap<Datagrams, Map<string, T>>();
  return (datagrams, key) => {
    const all = stores.getOrInsertComputed(datagrams, () => new Map<string, T>());
    return all.getOrInsertComputed(key, fresh);
  };
}
