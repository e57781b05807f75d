/** The error messages of the built-in Redfish driver. They contain no secrets and no unfiltered text from the BMC. */
import type { Untrusted } from '#src/base/ports.ts';
import { shortened } from '#src/base/safe-text.ts';
import { type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { messageNames } from './resources.ts';
import { HTTPS_PORT, type RedfishSettings } from './settings.ts';

/** Ends a call. `withCall` turns it into the result. */
export class CallFailure extends Error {
  readonly failed: Failed;
  constructor(result: Failed) {
    super(result.reason);
    this.failed = result;
  }
}

export interface Reply {
  /** The path that produced the response, after redirects. */
  readonly path: string;
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Undefined if the body is not JSON. */
  readonly body: unknown;
}

export function bmc({ host, port }: RedfishSettings): string {
  return `the BMC ${host}${port === HTTPS_PORT ? '' : ` port ${port}`}`;
}

export function showPath(path: string): string {
  return shortened(path, 120);
}

export function invalid(settings: RedfishSettings, what: string): CallFailure {
  return new CallFailure(failed('garbage', `${bmc(settings)} ${what}`));
}

export function untrusted(settings: RedfishSettings, { fingerprint, code }: Untrusted): Failed {
  const { trust } = settings;
  const pin = `ssl_fingerprint="${fingerprint}"`;
  const remedy = (change: string): string =>
    `The password was not sent. If the BMC shows the same fingerprint, ${change} with \`picket config edit\` (on a node that is waiting alone at startup, edit cluster.xml, increase config_version, and run \`picket restart-daemon\`)`;
  const certificate = `the certificate of ${bmc(settings)}`;
  const refuse = (reason: string): Failed => ({ ...failed('login', reason), notPassword: true });
  if (trust.kind !== 'ca')
    return refuse(`${certificate} does not match ssl_fingerprint. ${remedy(`set ${pin}`)}`);
  const change = trust.file === undefined ? `set ${pin}` : `replace ssl_ca_file with ${pin}`;
  return refuse(`${certificate} is not trusted (${code}). ${remedy(change)}`);
}

export function mustChangePassword({ body }: Reply): boolean {
  return messageNames(body).includes('PasswordChangeRequired');
}

export function rejectedLogin(settings: RedfishSettings, reply: Reply): string {
  const user = `user "${settings.user}"`;
  const what = mustChangePassword(reply)
    ? `requires a password change for ${user}; change the password in the BMC and in cluster.xml`
    : `rejected the password of ${user}; check the user name and password, and that the account is not locked`;
  return `${bmc(settings)} ${what}`;
}

/** Describes an error status. `request` completes "refused ...". */
export function refusal(settings: RedfishSettings, request: string, { status, body }: Reply): CallFailure {
  const names = messageNames(body);
  const code = [`HTTP ${status}`, ...names.slice(0, 1)].join(', ');
  return new CallFailure(
    failed('refused', `${bmc(settings)} refused ${request} (${code})${hint(settings, status, names)}`),
  );
}

function hint({ user }: RedfishSettings, status: number, names: readonly string[]): string {
  if (names.some((name) => /licen[cs]e/i.test(name)))
    return '; Redfish requires a license on this BMC, so install one or use fence_ipmi';
  if (names.includes('SessionLimitExceeded'))
    return '; close unused sessions in the BMC, or enable Basic authentication';
  if (status === 403) return `; give user "${user}" the Operator role or the privilege to control the power`;
  return status === 404 ? '; check ipport, redfish_uri and systems_uri' : '';
}
