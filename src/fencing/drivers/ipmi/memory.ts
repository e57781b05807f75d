/** Remembers, per daemon, the fastest way to reach each BMC and which BMCs need longer timeouts. */
import type { Datagrams, Millis } from '#src/base/ports.ts';
import { perDaemon } from '#src/fencing/drivers/per-daemon.ts';
import { type IpmiSettings, SUITES } from './settings.ts';

export interface Learned {
  /** The cipher suite that opened a session. */
  suite: string | undefined;
  /** The privilege level that the BMC granted to a device without privlvl. */
  privilege: string | undefined;
  /** The delay before a request is repeated, as measured during the last login. */
  repeatAfter: Millis;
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

const learned = perDaemon(
  (): Learned => ({
    suite: undefined,
    privilege: undefined,
    repeatAfter: 0,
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

/** Returns only the configured privilege level if there is one. Otherwise, the level that last worked comes first. */
export function privilegesFor({ privilege, mayStepDown }: IpmiSettings, known: Learned): readonly string[] {
  if (!mayStepDown) return [privilege];
  return known.privilege === 'OPERATOR' ? ['OPERATOR', privilege] : [privilege, 'OPERATOR'];
}
