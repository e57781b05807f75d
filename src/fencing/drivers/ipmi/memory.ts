/** Remembers, per daemon, the fastest way to reach each BMC and which BMCs need longer timeouts. */

import type { Datagrams, Millis } from '#src/host/ports.ts';
import { type IpmiSettings, SUITES } from './settings.ts';

export interface Learned {
  /** The cipher suite that opened a session. */
  suite: string | undefined;
  /**
   * When a reading and a command last timed out (monotonic ms), unless the BMC has responded since. They are separate
   * because the device of a late node is checked first, and a timeout in that check must not delay the fence.
   */
  silentAt: { reading?: Millis; order?: Millis };
  /** The BMC only responded with a longer timeout. */
  slow: boolean;
  /** This host's ipmitool has no shell, so it cannot run two commands in one session. */
  noShell: boolean;
  /** The protocol of the last session that the built-in client opened. */
  spoken: IpmiSettings['protocol'] | undefined;
  /** The built-in client could not log in, but ipmitool could. */
  foreign: boolean;
}

/**
 * Creates a store with separate entries for each daemon, which is identified by its Datagrams port. Tests and the
 * simulator run several daemons in one process.
 */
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

/** This daemon's current use of a BMC, under any account. */
interface Activity {
  /** The number of calls in progress. */
  calls: number;
  /** Stops the reading of sensors and closes its session. */
  interrupt: (() => void) | undefined;
}

const activities = perDaemon((): Activity => ({ calls: 0, interrupt: undefined }));

export function activityOf(datagrams: Datagrams, { host, port }: IpmiSettings): Activity {
  return activities(datagrams, JSON.stringify([host, port]));
}

/** Returns only the configured cipher suite if there is one. Otherwise, the suite that last worked comes first. */
export function suitesFor({ suite, protocol }: IpmiSettings, known: Learned): readonly string[] {
  if (suite !== undefined) return [suite];
  if (protocol === 'lan') return SUITES.slice(0, 1); // IPMI 1.5 has no cipher suites.
  return known.suite === undefined ? SUITES : [known.suite, ...SUITES.filter((one) => one !== known.suite)];
}
