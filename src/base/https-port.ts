/** The port for HTTPS requests to fence devices. Connecting is a separate step, because a handshake can take seconds. */

export interface Https {
  /** Opens a direct connection, without a proxy, and verifies the certificate. Sends no data and never rejects. */
  connect(target: HttpsTarget, cancel?: AbortSignal): Promise<HttpsConnection | HttpsFailure | Untrusted>;
}

export interface HttpsTarget {
  readonly host: string;
  readonly port: number;
  readonly trust: CertificateTrust;
  /** The timeout of the TCP connection, in ms. */
  readonly connectTimeout: number;
  /** The timeout of the TLS handshake that follows, in ms. */
  readonly handshakeTimeout: number;
}

export type CertificateTrust =
  /** Only the certificate with this SHA-256 fingerprint, regardless of its names and dates. */
  | { readonly kind: 'pinned'; readonly fingerprint: string }
  /** A current certificate for the host, issued by a CA in `file` or, without a file, by a CA of the system. */
  | { readonly kind: 'ca'; readonly file?: string }
  | { readonly kind: 'any' };

/** A connection carries one request at a time. */
export interface HttpsConnection {
  readonly kind: 'connected';
  /** The IP address of the server. */
  readonly address: string;
  /** The SHA-256 fingerprint of the certificate, as colon-separated uppercase hex. */
  readonly fingerprint: string;
  isOpen(): boolean;
  /**
   * Sends the request immediately, and closes the connection if it fails. Does not follow redirects. Never rejects,
   * and settles within `timeout` ms.
   */
  request(request: HttpRequest, timeout: number, cancel?: AbortSignal): Promise<HttpResponse | HttpsFailure>;
  close(): void;
}

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface HttpResponse {
  readonly kind: 'response';
  readonly status: number;
  /** The names are in lowercase. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface HttpsFailure {
  /**
   * `unreachable`: there is no TCP connection. `stalled`: the handshake or the response timed out. `broken`: the
   * handshake failed, or the response is invalid, truncated or too large. `unusable`: the CA file cannot be used.
   */
  readonly kind: 'unreachable' | 'stalled' | 'broken' | 'unusable' | 'cancelled';
  readonly reason: string;
  /** The server closed the connection before any response, as it may at any time with an idle connection. */
  readonly wasClosed?: true;
}

export interface Untrusted {
  readonly kind: 'untrusted';
  readonly fingerprint: string;
  /** The error code of the verification, such as CERT_HAS_EXPIRED. It is empty for a pinned certificate. */
  readonly code: string;
}
