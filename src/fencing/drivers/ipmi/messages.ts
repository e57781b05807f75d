/** The error messages of fence_ipmi, with the most likely causes. */
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { abridged } from '#src/base/safe-text.ts';
import { meaningfulLines, redact } from '#src/fencing/drivers/output.ts';
import { hex } from './lan/message.ts';
import { type IpmiSettings, SUITES } from './settings.ts';

const LONGEST_LINE = 300;

/** Lines that ipmitool always prints, or that explain nothing. */
const NOISE =
  /^(Error: )?Unable to establish|^Loading IANA|^Close Session command failed|^Could not open socket|VSO Capabilities|Invalid completion code|Discovered IPMB|HPM\.x/;

/** The completion codes that BMCs return for fencing commands (IPMI 2.0, table 5-2). */
const COMPLETION_CODES: Readonly<Record<number, string>> = {
  192: 'busy',
  193: 'invalid command',
  195: 'timeout while processing the command',
  204: 'invalid data in the request',
  209: 'firmware update in progress',
  210: 'initialization in progress',
  212: 'insufficient privilege',
  213: 'not supported in the present state',
};

type Advice = (bmc: string, settings: IpmiSettings) => string;

const REFUSALS = {
  password: (bmc, { user }) => `${bmc} rejected the password of user "${user}"`,
  user: (bmc, { user }) =>
    `${bmc} has no user "${user}", or does not allow that user to log in over the network`,
  key: (bmc, { kg }) =>
    kg === undefined
      ? `${bmc} requires a K_g key; set it in hexadecimal_kg`
      : `${bmc} has a K_g key that does not match hexadecimal_kg`,
  role: (bmc, { user, privilege, mayStepDown }) =>
    `${bmc} denied ${privilege.toLowerCase()} privilege to user "${user}"; ${
      privilege === 'ADMINISTRATOR' && !mayStepDown
        ? 'privlvl="operator" is sufficient for fencing'
        : 'grant that user at least operator privilege in the BMC'
    }`,
  handshake: (bmc, { suite }) =>
    `${bmc} refused the login with cipher suite ${suite ?? SUITES.join(' or ')}; set cipher to a suite that is enabled in the BMC`,
  privilege: (bmc, { user, privilege }) =>
    `${bmc} does not allow user "${user}" to switch the power with ${privilege.toLowerCase()} privilege; operator privilege is required`,
  full: (bmc) =>
    `${bmc} has no free session; close other sessions or restart the BMC (ipmitool mc reset cold)`,
  'only-old': (bmc) => `${bmc} only supports IPMI 1.5; set lanplus="0"`,
  name: (_, { host }) => `cannot resolve ${host}; use an IP address instead of a host name`,
} satisfies Record<string, Advice>;

export type Refusal = keyof typeof REFUSALS;

/** ipmitool's messages, matched in this order. The patterns come from runs against ipmi_sim and from its source. */
const SIGNS: readonly (readonly [RegExp, Refusal])[] = [
  [/RAKP 2 HMAC is invalid|Activate Session command failed|Invalid password/i, 'password'],
  [
    /indicates an error : (unauthorized name|invalid name length|illegal parameter)|Invalid user name/,
    'user',
  ],
  [/RAKP 4 message has invalid integrity check value/, 'key'],
  [
    /(unauthorized role|invalid role)|Requested privilege level exceeds limit|Set Session Privilege Level to \w+ failed: /,
    'role',
  ],
  [/Insufficient privilege level/, 'privilege'],
  [/insufficient resources/, 'full'],
  [/does not support IPMI v2/, 'only-old'],
  [/Address lookup for .* failed/, 'name'],
  [/Error in open session response message/, 'handshake'],
];

export function refusalIn(stderr: string): Refusal | undefined {
  return SIGNS.find(([pattern]) => pattern.test(stderr))?.[1];
}

export function explain(what: Refusal, settings: IpmiSettings): string {
  return REFUSALS[what](`the BMC ${settings.host}`, settings);
}

/** Explains why ipmitool could not open a session, or why the BMC refused its command. */
export function refusal(
  stderr: string,
  settings: IpmiSettings,
  secrets: Readonly<Record<string, string>>,
): string {
  const bmc = `the BMC ${settings.host}`;
  const known = refusalIn(stderr);
  if (known !== undefined) return explain(known, settings);
  const last = meaningfulLines(stderr).findLast((line) => !NOISE.test(line));
  return `ipmitool could not use ${bmc}: ${abridged(redact(last ?? 'no error message', secrets), LONGEST_LINE)}`;
}

export function silence({ host, port }: IpmiSettings, elapsed: Millis): string {
  const why = 'check the address, the cable, the power to the BMC, and that IPMI over LAN is enabled';
  return `no answer from ${host} (UDP ${port}) within ${durationText(elapsed)}; ${why}`;
}

export function unsent({ host, port }: IpmiSettings, why: string): string {
  return `cannot send to ${host} (UDP ${port}): ${why}`;
}

/** Describes an unusable response. Completion code 0 means that the response was too short. */
export function denial({ host }: IpmiSettings, command: string, code: number): string {
  if (code === 0) return `the BMC ${host} sent a truncated response to ${command}`;
  const meaning = COMPLETION_CODES[code];
  return `the BMC ${host} refused ${command} with completion code ${hex(code)}${meaning === undefined ? '' : ` (${meaning})`}`;
}

export function noSession({ host, user }: IpmiSettings, suites: readonly string[]): string {
  return `the BMC ${host} responds, but did not open a session for user "${user}" with cipher suite ${suites.join(' or ')}; check the user name`;
}

export function noSuite({ host }: IpmiSettings, suites: readonly string[]): string {
  return `the BMC ${host} does not support cipher suite ${suites.join(' or ')}; set cipher="3" or the suite listed in its documentation`;
}

export function stalled({ host }: IpmiSettings, waited: Millis): string {
  return `the BMC ${host} opened a session, but then did not respond within ${durationText(waited)}`;
}
