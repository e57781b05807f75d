/** Reads the settings of a BMC for the built-in fence_ipmi, by the old and new names of fence_ipmilan's attributes. */
import { canonicalIp } from '#src/config/address.ts';
import type { Millis } from '#src/host/ports.ts';

export interface IpmiSettings {
  readonly host: string;
  /** `host` as the kernel writes it; undefined for a name. */
  readonly address: string | undefined;
  readonly port: number;
  /** IPMI 2.0 (RMCP+), or the old protocol of IPMI 1.5. */
  readonly protocol: 'lanplus' | 'lan';
  /** Whether IPMI 1.5 will do for a BMC that knows no other: nothing in the attributes asks for IPMI 2.0. */
  readonly mayFallBack: boolean;
  /** '' is the BMC's anonymous user. */
  readonly user: string;
  readonly password: string;
  /** Shell command that prints the password; takes precedence over `password`. */
  readonly passwordScript: string | undefined;
  /** Privilege to ask for, as ipmitool's -L takes it. */
  readonly privilege: string;
  /** Cipher suite; undefined: 17, and 3 where that is refused. */
  readonly suite: string | undefined;
  /** The BMC's own key (K_g), if one is set there. */
  readonly kg: string | undefined;
  /** Kind of login; IPMI 1.5 only. */
  readonly auth: string | undefined;
  /** IPMB address behind the BMC. */
  readonly target: string | undefined;
  /** Half the silence after which the BMC counts as not there. */
  readonly patience: Millis;
  readonly program: string;
  /** What in the attributes only ipmitool can do; undefined where Picket speaks to the BMC itself. */
  readonly ipmitoolFor: string | undefined;
}

export type IpmiReading =
  | ({ readonly kind: 'settings' } & IpmiSettings)
  /** For an administrator; names the attribute, holds no secret. */
  | { readonly kind: 'unfit'; readonly reason: string };

/** The suite of today's BMCs first: an old one refuses it at once, and 3 is the one that IPMI 2.0 demands of all. */
export const SUITES: readonly string[] = ['17', '3'];
const IPMI_PORT = 623;
const PRIVILEGES: readonly string[] = ['callback', 'user', 'operator', 'administrator'];
const AUTHS: readonly string[] = ['none', 'password', 'md2', 'md5'];
const YES: readonly string[] = ['1', 'yes', 'on', 'true'];
const NO: readonly string[] = ['0', 'no', 'off', 'false'];
const KG_BYTES = 20;

class Unfit extends Error {}

/** Reads a device's attributes; never throws. As in fence-agents, `-` counts as `_`, and unknown ones are ignored. */
export function readSettings(attributes: Readonly<Record<string, string>>): IpmiReading {
  const spelled = Object.entries(attributes).map(([name, value]) => [name.replaceAll('-', '_'), value]);
  try {
    return { kind: 'settings', ...settings(Object.fromEntries(spelled)) };
  } catch (error) {
    if (error instanceof Unfit) return { kind: 'unfit', reason: error.message };
    throw error;
  }
}

/** Whether a device with these attributes goes through ipmitool, whatever its BMC is like. */
export function needsIpmitool(attributes: Readonly<Record<string, string>>): boolean {
  const reading = readSettings(attributes);
  return reading.kind === 'settings' && reading.ipmitoolFor !== undefined;
}

function settings(attributes: Readonly<Record<string, string>>): IpmiSettings {
  /** Value given under one of these names; the last counts, as with fence-agents. */
  const given = (...names: readonly string[]): string | undefined =>
    Object.entries(attributes).findLast(([name, value]) => names.includes(name) && value.trim() !== '')?.[1];
  const text = (...names: readonly string[]): string | undefined => given(...names)?.trim();
  const host = text('ip', 'ipaddr');
  if (host === undefined) throw new Unfit('fence_ipmi needs ip="...", the address of the BMC');
  const lanplus = flag('lanplus', text('lanplus'), true);
  const address = canonicalIp(host);
  const read = {
    host,
    // Sockets of IPv6 take no address of IPv4 in disguise.
    address: address?.startsWith('::ffff:') === true ? undefined : address,
    port: whole('ipport', text('ipport', 'udpport'), IPMI_PORT, 65_535),
    protocol: lanplus ? 'lanplus' : 'lan',
    user: given('username', 'login') ?? '',
    password: given('password', 'passwd') ?? '',
    passwordScript: text('password_script', 'passwd_script'),
    privilege: word('privlvl', text('privlvl'), PRIVILEGES, 'administrator').toUpperCase(),
    suite: suite(text('cipher')),
    kg: key(text('hexadecimal_kg')),
    auth: text('auth') === undefined ? undefined : word('auth', text('auth'), AUTHS, '').toUpperCase(),
    target: text('target'),
    patience: whole('ipmitool_timeout', text('ipmitool_timeout'), 1, 60) * 1_000,
    program: program(text('ipmitool_path')),
  } as const;
  const ipmitoolFor = text('ipmitool_path') === undefined ? beyondOwnClient(read) : 'ipmitool_path';
  if (ipmitoolFor !== undefined && !fitsEnvironment(read.kg)) {
    const why = `ipmitool, which is needed for ${ipmitoolFor}, only takes it on its command line, where every user sees it`;
    throw new Unfit(
      `hexadecimal_kg holds bytes that are no printable characters: ${why}; set another key in the BMC`,
    );
  }
  const mayFallBack = [text('lanplus'), read.suite, read.kg].every((one) => one === undefined);
  return { ...read, mayFallBack, ipmitoolFor };
}

function beyondOwnClient(read: Omit<IpmiSettings, 'mayFallBack' | 'ipmitoolFor'>): string | undefined {
  if (read.address === undefined) return 'a name in place of an address';
  if (read.target !== undefined) return 'target';
  if (read.protocol === 'lan') return read.auth === 'MD2' ? 'auth="md2"' : undefined;
  return read.suite === undefined || SUITES.includes(read.suite) ? undefined : `cipher suite ${read.suite}`;
}

/** Whether ipmitool can be given the key: from its environment it takes text only. */
export function fitsEnvironment(kg: string | undefined): boolean {
  return /^[ -~]*$/.test(kg ?? '');
}

function flag(name: string, value: string | undefined, fallback: boolean): boolean {
  const given = value?.toLowerCase();
  if (given === undefined) return fallback;
  if (YES.includes(given)) return true;
  if (NO.includes(given)) return false;
  throw new Unfit(`${name} must be 1 or 0, not "${value}"`);
}

function whole(name: string, value: string | undefined, fallback: number, most: number): number {
  if (value === undefined) return fallback;
  const number = /^\d{1,6}$/.test(value) ? Number(value) : 0;
  if (number < 1 || number > most)
    throw new Unfit(`${name} must be a number from 1 to ${most}, not "${value}"`);
  return number;
}

function word(name: string, value: string | undefined, words: readonly string[], fallback: string): string {
  const given = value?.toLowerCase() ?? fallback;
  if (!words.includes(given) && given !== fallback)
    throw new Unfit(`${name} must be one of ${words.join(', ')}, not "${value}"`);
  return given;
}

/** Reads the cipher suite. Suite 0 needs no password: whoever can send a datagram could switch the node off. */
function suite(value: string | undefined): string | undefined {
  if (value === undefined) return undefined;
  if (!/^\d{1,2}$/.test(value))
    throw new Unfit(`cipher must be the number of a cipher suite, such as 17 or 3, not "${value}"`);
  if (Number(value) === 0)
    throw new Unfit('cipher="0" asks for no password; use 17 or 3, and switch suite 0 off in the BMC');
  return String(Number(value));
}

/** The key, a character for each byte. The BMC pads it with zeros to 20 bytes, so zeros at the end mean nothing. */
function key(hex: string | undefined): string | undefined {
  if (hex === undefined) return undefined;
  const digits = hex.replace(/^0x/i, '');
  if (!/^([0-9a-f]{2})+$/i.test(digits))
    throw new Unfit('hexadecimal_kg must be an even number of hexadecimal digits');
  const padded = (digits.match(/../g) ?? []).map((pair) => Number.parseInt(pair, 16));
  const bytes = padded.slice(0, padded.findLastIndex((byte) => byte !== 0) + 1);
  if (bytes.length > KG_BYTES) throw new Unfit(`hexadecimal_kg is longer than ${KG_BYTES} bytes`);
  return bytes.length === 0 ? undefined : String.fromCharCode(...bytes);
}

function program(path: string | undefined): string {
  if (path === undefined) return '/usr/bin/ipmitool';
  if (!path.startsWith('/')) throw new Unfit(`ipmitool_path must be an absolute path, not "${path}"`);
  return path;
}
