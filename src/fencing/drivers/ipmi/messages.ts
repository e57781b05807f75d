/** Explains to an administrator why a BMC could not be used: what was seen, and what that most often is. */
import { meaningfulLines, redact, seconds } from '#src/fencing/drivers/output.ts';
import type { Millis } from '#src/host/ports.ts';
import { hex } from './lan/message.ts';
import type { IpmiSettings } from './settings.ts';

const LONGEST_LINE = 300;

/** Lines that ipmitool prints in any case, or that explain nothing. */
const UNTELLING =
  /^(Error: )?Unable to establish|^Loading IANA|^Close Session command failed|^Could not open socket|VSO Capabilities|Invalid completion code|Discovered IPMB|HPM\.x/;

/** Those that BMCs give for the commands of a fence (IPMI 2.0, table 5-2). */
const COMPLETION_CODES: Readonly<Record<number, string>> = {
  192: 'it is busy',
  193: 'it does not know the command',
  195: 'it ran out of time',
  204: 'it does not take the data',
  209: 'its firmware is being updated',
  210: 'it is starting',
  212: 'the privilege is too low',
  213: 'not in its present state',
};

type Advice = (who: string, settings: IpmiSettings) => string;

const REFUSALS = {
  password: (who, { user }) => `${who} refuses the password of user "${user}"`,
  user: (who, { user }) => `${who} does not know the user "${user}", or does not let it in over the network`,
  key: (who, { kg }) =>
    kg === undefined
      ? `${who} has a key K_g of its own: give it in hexadecimal_kg`
      : `${who} has another key K_g than hexadecimal_kg says`,
  role: (who, { user, privilege }) =>
    `${who} does not let user "${user}" in as ${privilege.toLowerCase()}: privlvl="operator" is enough to switch power`,
  privilege: (who, { user, privilege }) =>
    `${who} does not let user "${user}" switch the power as ${privilege.toLowerCase()}: it needs operator`,
  full: (who) =>
    `${who} has no session to spare: others are open, or it needs a restart (ipmitool mc reset cold)`,
  'only-old': (who) => `${who} only knows IPMI 1.5: lanplus="0"`,
  name: (_, { host }) => `the address ${host} can't be found: give a number, not a name`,
} satisfies Record<string, Advice>;

export type Refusal = keyof typeof REFUSALS;

/** ipmitool's messages, tried in this order. The patterns were seen with ipmi_sim or in its source. */
const SIGNS: readonly (readonly [RegExp, Refusal])[] = [
  [/RAKP 2 HMAC is invalid|Activate Session command failed|Invalid password/i, 'password'],
  [
    /indicates an error : (unauthorized name|invalid name length|illegal parameter)|Invalid user name/,
    'user',
  ],
  [/RAKP 4 message has invalid integrity check value/, 'key'],
  [/(unauthorized role|invalid role)|Set Session Privilege Level to \w+ failed: /, 'role'],
  [/Insufficient privilege level/, 'privilege'],
  [/insufficient resources/, 'full'],
  [/does not support IPMI v2/, 'only-old'],
  [/Address lookup for .* failed/, 'name'],
];

export function explain(what: Refusal, settings: IpmiSettings): string {
  return REFUSALS[what](`the BMC ${settings.host}`, settings);
}

/** Why ipmitool opened no session, or why the BMC refused its command. */
export function refusal(
  stderr: string,
  settings: IpmiSettings,
  secrets: Readonly<Record<string, string>>,
): string {
  const who = `the BMC ${settings.host}`;
  const known = SIGNS.find(([pattern]) => pattern.test(stderr))?.[1];
  if (known !== undefined) return explain(known, settings);
  const last = meaningfulLines(stderr).findLast((line) => !UNTELLING.test(line));
  return `ipmitool could not use ${who}: ${redact(last ?? 'it gave no reason', secrets).slice(0, LONGEST_LINE)}`;
}

export function silence({ host, port }: IpmiSettings, heard: Millis): string {
  const why = 'wrong address, IPMI over LAN switched off, no cable, or the BMC has no power';
  return `no answer from ${host} (UDP ${port}) within ${seconds(heard)}: ${why}`;
}

export function unsent({ host, port }: IpmiSettings, why: string): string {
  return `nothing can be sent to ${host} (UDP ${port}): ${why}`;
}

/** A response that is of no use; with completion code 0 it was too short. */
export function denial({ host }: IpmiSettings, command: string, code: number): string {
  if (code === 0) return `the BMC ${host} answers ${command} with too few bytes`;
  const meaning = COMPLETION_CODES[code];
  return `the BMC ${host} refuses ${command}: completion code ${hex(code)}${meaning === undefined ? '' : ` (${meaning})`}`;
}

export function noSession({ host, user }: IpmiSettings, suites: readonly string[]): string {
  return `the BMC ${host} answers, but does not open a session for user "${user}" with cipher suite ${suites.join(' or ')}`;
}

export function noSuite({ host }: IpmiSettings, suites: readonly string[]): string {
  return `the BMC ${host} does not know cipher suite ${suites.join(' or ')}; set cipher="3", or what its documentation says`;
}

export function stalled({ host }: IpmiSettings, waited: Millis): string {
  return `the BMC ${host} opened a session and did not answer in it within ${seconds(waited)}`;
}
