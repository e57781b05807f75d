/** The response timeouts of fence_ipmi. */
import type { Millis } from '#src/base/ports.ts';
import type { Learned } from './memory.ts';
import type { IpmiSettings } from './settings.ts';

/** A response timeout in ipmitool's terms. The first try waits `seconds`, and each further try one second longer. */
export interface Listening {
  readonly seconds: number;
  readonly tries: number;
}

/** For a BMC that recently timed out or is known to be slow: 9 s per response. */
export const ATTENTIVE: Listening = { seconds: 4, tries: 2 };
/** For a BMC that responds, but is slow to open a session. */
export const UNHURRIED: Listening = { seconds: 4, tries: 1 };
/** For a BMC that has opened a session: 25 s per response. */
export const LONG_WAIT: Listening = { seconds: 12, tries: 2 };

/** Returns the timeout for the first attempt of a call. */
export function initialTimeout({ replyTimeout }: IpmiSettings, { slow, repeatAfter }: Learned): Listening {
  if (slow || repeatAfter > 2 * replyTimeout) return ATTENTIVE;
  return { seconds: replyTimeout / 1_000, tries: 1 };
}

export function responseTimeout({ seconds, tries }: Listening): Millis {
  return 1_000 * (tries * seconds + (tries * (tries - 1)) / 2);
}

/** The timeout for the first response covers two requests. The second is for BMCs without IPMI 2.0. */
export function firstResponseTimeout(listening: Listening): Millis {
  return 2 * responseTimeout(listening);
}
