/** How long fence_ipmi waits for the answers of a BMC. */
import type { Millis } from '#src/host/ports.ts';
import type { IpmiSettings } from './settings.ts';

/** The wait for each answer as ipmitool takes it: `seconds`, and a second more for each of the further `tries`. */
export interface Listening {
  readonly seconds: number;
  readonly tries: number;
}

/** For a BMC that was silent a moment ago, or is known to be slow: 9 s for each answer. */
export const ATTENTIVE: Listening = { seconds: 4, tries: 2 };
/** For a BMC that answers, but does not open a session at once. */
export const UNHURRIED: Listening = { seconds: 4, tries: 1 };
/** For a BMC that has opened a session: 25 s for each answer. */
export const PATIENT: Listening = { seconds: 12, tries: 2 };

export function quick({ patience }: IpmiSettings): Listening {
  return { seconds: patience / 1_000, tries: 1 };
}

export function eachAnswer({ seconds, tries }: Listening): Millis {
  return 1_000 * (tries * seconds + (tries * (tries - 1)) / 2);
}

/** The wait for a sign of life: two questions are asked, the second for BMCs that know no IPMI 2.0. */
export function firstAnswers(listening: Listening): Millis {
  return 2 * eachAnswer(listening);
}
