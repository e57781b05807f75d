/**
 * The ways in which the Redfish test server can differ from a well-behaved one. A test may change them at any time. Temporary
 * quirks count requests instead of time, and the server decrements them.
 */

/** Restricts a quirk to some requests. A trailing slash in `path` is ignored. */
export interface Scope {
  readonly method?: 'GET' | 'POST' | 'DELETE';
  readonly path?: string;
}

/**
 * - `oversized`: valid JSON of 64 MiB.
 * - `truncated`: the whole JSON text, but fewer bytes than Content-Length announces.
 * - `truncated-chunks`: the whole JSON text, but no final chunk.
 * - `truncated-json`: half of the JSON text, in a correct HTTP message.
 * - `endless`: the JSON text, followed by spaces as fast as the client reads them.
 * - `trickle`: the JSON text, followed by a space every 20 ms.
 * - `html`: a login page with status 200.
 * - `not-http`: a line of text without a status line.
 * - `hang-up`: the connection closes without a response.
 */
export type Damage =
  | 'oversized'
  | 'truncated'
  | 'truncated-chunks'
  | 'truncated-json'
  | 'endless'
  | 'trickle'
  | 'html'
  | 'not-http'
  | 'hang-up';

interface AllQuirks {
  /** `unadvertised` accepts Basic authentication but sends no challenge. `disabled` accepts only sessions. */
  basic: 'unadvertised' | 'disabled';
  /** The number of concurrent sessions. Further logins get status 503. */
  sessionLimit: number;
  /** A session expires after this time without a request. */
  sessionIdleMs: number;
  /** After this many consecutive failed logins, the correct password is rejected too, until the quirk is removed. */
  lockoutAfter: number;
  /** A login succeeds, but every resource returns 403 with the message PasswordChangeRequired. */
  passwordChangeRequired: boolean;
  /** Power commands return 403. */
  readOnly: boolean;

  /** Redirects to the same path at `origin` (`https://127.0.0.1:4443`), or by default below /moved on this server. */
  redirect: Scope & {
    readonly status: 301 | 302 | 307 | 308;
    readonly origin?: string;
    readonly loop?: boolean;
  };
  /** A path without a trailing slash returns 404 or 308. */
  trailingSlash: 'required' | 'redirected';
  /** Returns 400 unless the Host header is an IP address. */
  hostCheck: boolean;
  /** Requires Accept and OData-Version, requires Content-Type and Content-Length for POST, and rejects If-Match. */
  strictHeaders: boolean;
  /** How the end of a body is marked. The default is Content-Length. */
  framing: 'chunked' | 'close';
  /**
   * The time until a response, for the first request of a connection and for each further one. The difference delays the TLS
   * handshake. A request takes effect after its delay.
   */
  latency: { readonly connectionMs: number; readonly requestMs: number };
  /** Delays responses. The request itself takes effect immediately. */
  slow: Scope & { readonly ms: number };
  /** The next requests return this status and have no effect. */
  fail: Scope & { readonly status: number; times: number };
  /** Damages responses. The request itself takes effect. */
  damage: Scope & { readonly kind: Damage };

  /** The status for a command that requests the current power state. The default is 204. */
  redundantCommand: 400 | 409;
  /** The next power commands are rejected, as if they came too soon after another one. */
  tooSoon: { readonly status: 400 | 409; times: number };
  /** The number of On commands that are rejected with 409. */
  refuseOn: number;
  /** The number of On commands that are acknowledged and discarded. */
  dropOn: number;
  /** After each power command, this many readings of the system still return the previous state. */
  cachedReadings: number;
  /** After each power command, this many readings return PoweringOff or PoweringOn. The power changes with the last of them. */
  transitionalReadings: number;
  /** Replaces the system's PowerState. `missing` removes the property. */
  powerState: string | null;
  /** Replaces the PowerState of the system's chassis. */
  chassisPowerState: string | null;
}

export type Quirks = { [Name in keyof AllQuirks]?: AllQuirks[Name] | undefined };
