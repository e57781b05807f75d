/** Remembers, per daemon, how each BMC is reached fastest and which ones need more patience. */

import type { Datagrams, Millis } from '#src/host/ports.ts';
import { type IpmiSettings, SUITES } from './settings.ts';

export interface Learned {
  /** The cipher suite that opened a session. */
  suite: string | undefined;
  /**
   * When the BMC was silent to a reading and to an order, if nothing was heard of it since; monotonic ms. Two times, as
   * the device of a node that falls silent is checked: a silence met then must not delay the shot that follows.
   */
  silentAt: { reading?: Millis; order?: Millis };
  /** The BMC only answered when it was given more time. */
  slow: boolean;
  /** This host's ipmitool has no shell to give two commands to. */
  noShell: boolean;
  /** Protocol of the last session that Picket has opened itself. */
  spoken: IpmiSettings['protocol'] | undefined;
  /** Picket could not log in itself, and ipmitool could. */
  foreign: boolean;
}

/** A store for each daemon, by its Datagrams: two daemons in one process (tests, the simulator) share nothing. */
export function perDaemon<T>(fresh: () => T): (datagrams: Datagrams, key: string) => T {
  const stores = new WeakMap<Datagrams, Map<string, T>>();
  return (datagrams, key) => {
    const all = stores.get(datagrams) ?? new Map<string, T>();
    stores.set(datagrams, all);
    const one = all.get(key) ?? fresh();
    all.set(key, one);
    return one;
  };
}

const learned = perDaemon(
  (): Learned => ({
    suite: undefined,
    silentAt: {},
    slow: false,
    noShell: false,
    spoken: undefined,
    foreign: false,
  }),
);

export function recall(datagrams: Datagrams, { host, port, protocol, user }: IpmiSettings): Learned {
  return learned(datagrams, JSON.stringify([host, port, protocol, user]));
}

/** Cipher suites to try: the configured one and no other; else the one that worked before, the others after it. */
export function suitesFor({ suite, protocol }: IpmiSettings, known: Learned): readonly string[] {
  if (suite !== undefined) return [suite];
  if (protocol === 'lan') return SUITES.slice(0, 1); // IPMI 1.5 has none
  return known.suite === undefined ? SUITES : [known.suite, ...SUITES.filter((one) => one !== known.suite)];
}
