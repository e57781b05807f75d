/** Parses the settings of the built-in fence_ipmi, which accepts fence_ipmilan's old and new attribute names. */
import { canonicalIp } from '#src/base/address.ts';
import type { Millis } from '#src/base/ports.ts';
import {
  type AttributeReader,
  flag,
  InvalidSetting,
  type Parsed,
  parseSettings,
  whole,
} from '#src/fencing/drivers/settings.ts';

export interface IpmiSettings {
  readonly host: string;
  /** `host` in canonical form; undefined for a host name. */
  readonly address: string | undefined;
  readonly port: number;
  /** IPMI 2.0 (RMCP+) or IPMI 1.5. */
  readonly protocol: 'lanplus' | 'lan';
  /** Whether IPMI 1.5 may be used for an older BMC, because no attribute requires IPMI 2.0. */
  readonly mayFallBack: boolean;
  /** '' is the BMC's anonymous user. */
  readonly user: string;
  readonly password: string;
  /** A shell command that prints the password. It takes precedence over `password`. */
  readonly passwordScript: string | undefined;
  /** The privilege to request, in the format of ipmitool's -L. */
  readonly privilege: string;
  /** Whether operator privilege may be used instead, because privlvl is not set. */
  readonly mayStepDown: boolean;
  /** The cipher suite. If undefined, 17 is tried first and then 3. */
  readonly suite: string | undefined;
  /** The BMC's own key (K_g), if one is set there. */
  readonly kg: string | undefined;
  /** The authentication type, for IPMI 1.5 only. */
  readonly auth: string | undefined;
  /** IPMB address behind the BMC. */
  readonly target: string | undefined;
  /** The response timeout. The BMC is considered unreachable after twice this time. */
  readonly replyTimeout: Millis;
  readonly program: string;
  /** The setting that requires ipmitool; undefined if the built-in client is used. */
  readonly ipmitoolFor: string | undefined;
}

/** Current BMCs use 17, and old ones refuse it immediately. IPMI 2.0 requires every BMC to support 3. */
export const SUITES: readonly string[] = ['17', '3'];
export const IPMI_PORT = 623;
const PRIVILEGES: readonly string[] = ['callback', 'user', 'operator', 'administrator'];
const AUTHS: readonly string[] = ['none', 'password', 'md2', 'md5'];
const KG_BYTES = 20;

/** Never throws. As in fence-agents, `-` is equivalent to `_`, and unknown attributes are ignored. */
export function readSettings(attributes: Readonly<Record<string, string>>): Parsed<IpmiSettings> {
  return parseSettings(attributes, settings);
}

/** Whether a device with these attributes always uses ipmitool, regardless of its BMC. */
export function needsIpmitool(attributes: Readonly<Record<string, string>>): boolean {
  const reading = readSettings(attributes);
  return reading.kind === 'settings' && reading.ipmitoolFor !== undefined;
}

function settings({ given, text }: AttributeReader): IpmiSettings {
  const host = text('ip', 'ipaddr');
  if (host === undefined) throw new InvalidSetting('fence_ipmi requires ip="...", the address of the BMC');
  const lanplus = flag('lanplus', text('lanplus'), true);
  const address = canonicalIp(host);
  const read = {
    host,
    // The IPv6 sockets do not accept IPv4-mapped addresses.
    address: address?.startsWith('::ffff:') === true ? undefined : address,
    port: whole('ipport', text('ipport', 'udpport'), IPMI_PORT, 65_535),
    protocol: lanplus ? 'lanplus' : 'lan',
    user: given('username', 'login') ?? '',
    password: given('password', 'passwd') ?? '',
    passwordScript: text('password_script', 'passwd_script'),
    privilege: choice('privlvl', text('privlvl'), PRIVILEGES, 'administrator').toUpperCase(),
    mayStepDown: text('privlvl') === undefined,
    suite: suite(text('cipher')),
    kg: key(text('hexadecimal_kg')),
    auth: text('auth') === undefined ? undefined : choice('auth', text('auth'), AUTHS, '').toUpperCase(),
    target: text('target'),
    replyTimeout: whole('ipmitool_timeout', text('ipmitool_timeout'), 1, 60) * 1_000,
    program: program(text('ipmitool_path')),
  } as const;
  const ipmitoolFor = text('ipmitool_path') === undefined ? beyondOwnClient(read) : 'ipmitool_path';
  if (ipmitoolFor !== undefined && !fitsEnvironment(read.kg)) {
    const why = `ipmitool is required for ${ipmitoolFor}, and only accepts such a key on its command line, where every user can read it`;
    throw new InvalidSetting(
      `hexadecimal_kg contains non-printable bytes; ${why}. Set a different key in the BMC`,
    );
  }
  const mayFallBack = [text('lanplus'), read.suite, read.kg].every((one) => one === undefined);
  return { ...read, mayFallBack, ipmitoolFor };
}

function beyondOwnClient(read: Omit<IpmiSettings, 'mayFallBack' | 'ipmitoolFor'>): string | undefined {
  if (read.address === undefined) return 'a host name instead of an IP address';
  if (read.target !== undefined) return 'target';
  if (read.protocol === 'lan') return read.auth === 'MD2' ? 'auth="md2"' : undefined;
  return read.suite === undefined || SUITES.includes(read.suite) ? undefined : `cipher suite ${read.suite}`;
}

/** Whether the key can be passed to ipmitool, which only reads text from its environment. */
export function fitsEnvironment(kg: string | undefined): boolean {
  return /^[ -~]*$/.test(kg ?? '');
}

function choice(
  name: string,
  value: string | undefined,
  choices: readonly string[],
  fallback: string,
): string {
  const given = value?.toLowerCase() ?? fallback;
  if (!choices.includes(given) && given !== fallback)
    throw new InvalidSetting(`${name} must be one of ${choices.join(', ')}, not "${value}"`);
  return given;
}

/** Rejects suite 0, which requires no password, so any host that can reach the BMC could power the node off. */
function suite(value: string | undefined): string | undefined {
  if (value === undefined) return undefined;
  if (!/^\d{1,2}$/.test(value))
    throw new InvalidSetting(`cipher must be the number of a cipher suite, such as 17 or 3, not "${value}"`);
  if (Number(value) === 0)
    throw new InvalidSetting(
      'cipher="0" disables authentication; use 17 or 3, and disable suite 0 in the BMC',
    );
  return String(Number(value));
}

/** Returns the key with one character per byte. The BMC pads it to 20 bytes, so trailing zeros are dropped. */
function key(hex: string | undefined): string | undefined {
  if (hex === undefined) return undefined;
  const digits = hex.replace(/^0x/i, '');
  if (!/^([0-9a-f]{2})+$/i.test(digits))
    throw new InvalidSetting('hexadecimal_kg must be an even number of hexadecimal digits');
  const padded = (digits.match(/../g) ?? []).map((pair) => Number.parseInt(pair, 16));
  const bytes = padded.slice(0, padded.findLastIndex((byte) => byte !== 0) + 1);
  if (bytes.length > KG_BYTES) throw new InvalidSetting(`hexadecimal_kg is longer than ${KG_BYTES} bytes`);
  return bytes.length === 0 ? undefined : String.fromCharCode(...bytes);
}

function program(path: string | undefined): string {
  if (path === undefined) return '/usr/bin/ipmitool';
  if (!path.startsWith('/'))
    throw new InvalidSetting(`ipmitool_path must be an absolute path, not "${path}"`);
  return path;
}
