/**
 * Parses the output of one ipmitool run. An "off" lets services start elsewhere, so it is only accepted as ipmitool's
 * exact message, without other output and with exit code 0.
 */
import { type IpmiCommand, OFF, STATUS } from './ipmitool-call.ts';

/** The exit code and output of a program. */
export interface SessionOutput {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Why a call failed. In the first five cases no session was opened, so no command was sent. */
export type SessionFailure =
  /** The BMC did not respond. */
  | 'silent'
  /** The BMC does not support this cipher suite. */
  | 'suite'
  /** The BMC responds but ignores the login, as some do for an unknown suite or user. */
  | 'no-session'
  /** The BMC did not advertise IPMI 2.0, or it was restarting and answered only the IPMI 1.5 request that followed. */
  | 'only-old'
  /** Any other refusal of the session, or an error before the login. */
  | 'refused'
  /** A session was opened, and then a response timed out. A command may have been executed. */
  | 'stalled'
  /** A session was opened, but the command was refused. */
  | 'denied';

export type Session =
  | { readonly kind: 'power'; readonly on: boolean }
  /** The BMC accepted the command. `on` is the reading that followed in the same session, if there was one. */
  | { readonly kind: 'taken'; readonly on: boolean | undefined }
  | { readonly kind: 'hindered'; readonly by: SessionFailure };

const PROMPT = 'ipmitool> ';
const POWER = /^Chassis Power is (on|off)$/;
const TAKEN: Readonly<Record<Exclude<IpmiCommand, 'status'>, string>> = {
  off: 'Chassis Power Control: Down/Off',
  on: 'Chassis Power Control: Up/On',
  cycle: 'Chassis Power Control: Cycle',
};

export function readSession(output: SessionOutput, order: IpmiCommand): Session {
  const parts = inParts(output.stdout);
  if (order === 'status') {
    const on = output.code === 0 ? power(parts.get('') ?? []) : undefined;
    return on === undefined ? { kind: 'hindered', by: hindrance(output) } : { kind: 'power', on };
  }
  const answer = parts.get(OFF) ?? parts.get('') ?? [];
  if (answer.length !== 1 || answer[0] !== TAKEN[order]) return { kind: 'hindered', by: hindrance(output) };
  return { kind: 'taken', on: output.code === 0 ? power(parts.get(STATUS) ?? []) : undefined };
}

/** Groups the output by the commands that ipmitool's shell echoes. Without the shell, all lines are under ''. */
function inParts(stdout: string): ReadonlyMap<string, readonly string[]> {
  const parts = new Map<string, string[]>();
  let part = '';
  for (const line of stdout.split('\n').map((one) => one.trimEnd())) {
    if (line.startsWith(PROMPT)) part = line.slice(PROMPT.length);
    else if (line !== '') parts.getOrInsert(part, []).push(line);
  }
  return parts;
}

function power(lines: readonly string[]): boolean | undefined {
  const output = lines.length === 1 ? POWER.exec(lines[0] ?? '')?.[1] : undefined;
  return output === undefined ? undefined : output === 'on';
}

/**
 * Messages of ipmitool 1.8.18 and 1.8.19, src/plugins/lanplus/lanplus.c and lan.c; recorded in
 * test/fencing/agents/ipmi.
 */
const PATTERNS: readonly (readonly [RegExp, SessionFailure])[] = [
  [/^Set Chassis Power Control to .* failed: |^Get Chassis Power Status failed: /m, 'denied'],
  [/^Unable to set Chassis Power Control|^Unable to get Chassis Power Status/m, 'stalled'],
  [
    /open session response message : (invalid (authentication|integrity|confidentiality) algorithm|no (cipher suite match|matching (cipher suite|(authentication|integrity) payload)))/,
    'suite',
  ],
  [/^Set Session Privilege Level to \w+ failed$/m, 'no-session'],
  [/does not support IPMI v2/, 'only-old'],
  [/^Get Auth Capabilities (error|command failed)$/m, 'silent'],
];

export function hindrance({ stderr }: SessionOutput): SessionFailure {
  return PATTERNS.find(([pattern]) => pattern.test(stderr))?.[1] ?? 'refused';
}

/** Whether ipmitool had opened a session before it was killed. It only queries these capabilities in a session. */
export function openedBefore(stderr: string): boolean {
  return /Get VSO Capabilities|HPM\.x Capabilities|Discovered IPMB|Chassis Power/.test(stderr);
}
