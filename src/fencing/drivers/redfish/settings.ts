/** Parses the settings of the built-in Redfish driver, which accepts the attribute names of fence_redfish. */
import { canonicalIp } from '#src/base/address.ts';
import type { CertificateTrust, HttpsTarget, Millis } from '#src/base/ports.ts';
import {
  type AttributeReader,
  flag,
  InvalidSetting,
  type Parsed,
  parseSettings,
  whole,
} from '#src/fencing/drivers/settings.ts';

export const REDFISH_AGENT = 'fence_redfish_builtin';
export const HTTPS_PORT = 443;

export interface RedfishSettings extends HttpsTarget {
  readonly user: string;
  readonly password: string;
  /** A shell command that prints the password. It takes precedence over `password`. */
  readonly passwordScript: string | undefined;
  /** The path of the service root, with a trailing slash. */
  readonly root: string;
  /** The path of the system. If undefined, the system is discovered. */
  readonly system: string | undefined;
  /** Whether the system's power state alone is accepted. */
  readonly ignoresChassis: boolean;
  readonly responseTimeout: Millis;
}

/** The BMC's kernel accepts a connection immediately, even under load. This allows for one lost packet. */
const CONNECT_TIMEOUT: Millis = 2_500;

export function readSettings(attributes: Readonly<Record<string, string>>): Parsed<RedfishSettings> {
  return parseSettings(attributes, (reader) => {
    const { given, text } = reader;
    return {
      host: host(text('ip', 'ipaddr')),
      port: whole('ipport', text('ipport'), HTTPS_PORT, 65_535),
      trust: trust(reader),
      user: given('username', 'login') ?? '',
      password: given('password', 'passwd') ?? '',
      passwordScript: text('password_script', 'passwd_script'),
      root: path('redfish_uri', text('redfish_uri'))?.replace(/\/?$/, '/') ?? '/redfish/v1/',
      system: path('systems_uri', text('systems_uri')),
      ignoresChassis: flag('ignore_chassis', text('ignore_chassis'), false),
      connectTimeout: CONNECT_TIMEOUT,
      handshakeTimeout: whole('login_timeout', text('login_timeout'), 5, 600) * 1_000,
      responseTimeout: whole('shell_timeout', text('shell_timeout'), 15, 600) * 1_000,
    };
  });
}

function host(value: string | undefined): string {
  if (value === undefined)
    throw new InvalidSetting(`${REDFISH_AGENT} requires ip="...", the address of the BMC`);
  // fence_redfish requires brackets around an IPv6 address.
  const address = canonicalIp(value.replace(/^\[(.*)\]$/, '$1'));
  if (address !== undefined) return address;
  if (/^[\w.-]+$/.test(value) && URL.canParse(`https://${value}`)) return value;
  throw new InvalidSetting('ip must be an IP address or a host name, without https:// or a port');
}

function path(name: string, value: string | undefined): string | undefined {
  if (value === undefined || /^\/(?!\/)[!-~]*$/.test(value)) return value;
  throw new InvalidSetting(`${name} must be a path that begins with a slash, without a host name or spaces`);
}

/** `ssl_insecure` never weakens a fingerprint or a CA file. */
function trust({ text }: AttributeReader): CertificateTrust {
  const [pinned, file] = [text('ssl_fingerprint'), text('ssl_ca_file')];
  const isInsecure = flag('ssl_insecure', text('ssl_insecure'), false);
  if (pinned !== undefined && file !== undefined)
    throw new InvalidSetting('ssl_fingerprint and ssl_ca_file cannot be combined; remove one of them');
  if (pinned !== undefined) return { kind: 'pinned', fingerprint: fingerprint(pinned) };
  if (file === undefined) return { kind: isInsecure ? 'any' : 'ca' };
  if (!file.startsWith('/')) throw new InvalidSetting(`ssl_ca_file must be an absolute path, not "${file}"`);
  return { kind: 'ca', file };
}

/** Accepts the formats of browsers and of `openssl x509 -fingerprint`. */
function fingerprint(value: string): string {
  const digits = value.replace(/^sha-?256(?: fingerprint)?[=:]/i, '').replaceAll(/[\s:-]/g, '');
  if (!/^[0-9a-f]{64}$/i.test(digits))
    throw new InvalidSetting(
      'ssl_fingerprint must be a SHA-256 fingerprint, which has 64 hexadecimal digits',
    );
  return digits.toUpperCase().replaceAll(/..(?!$)/g, '$&:');
}
