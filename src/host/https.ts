/**
 * The real Https. Every connection makes a full handshake, because a resumed TLS session presents no certificate. No CA
 * certificates are loaded until a device needs them.
 */
import { constants } from 'node:crypto';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createConnection, isIP, isIPv6, type Socket } from 'node:net';
import { connect, createSecureContext, DEFAULT_CIPHERS, type SecureContext, type TLSSocket } from 'node:tls';
import {
  type CertificateTrust,
  errorMessage,
  type Files,
  type HttpRequest,
  type HttpResponse,
  type Https,
  type HttpsConnection,
  type HttpsFailure,
  type HttpsTarget,
  type Millis,
  type Untrusted,
} from '#src/base/ports.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';

/** The CA bundles of Debian and Red Hat. Node's own access to them blocks the thread. */
export const SYSTEM_BUNDLES: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
];

/** The largest response body, in MiB. Parsing a much larger one would delay the heartbeats. */
const BODY_LIMIT_MIB = 1;
/** Old BMCs lack secure renegotiation, and may drop the large ClientHello of a post-quantum key exchange. */
const COMPATIBLE = {
  minVersion: 'TLSv1.2',
  ecdhCurve: 'X25519:P-256:P-384:P-521',
  secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
} as const;
/** Factory certificates may have short keys, and old firmware signs its handshake with SHA-1. */
const LEGACY = {
  ciphers: `${DEFAULT_CIPHERS}:@SECLEVEL=0`,
  sigalgs: ['SHA256', 'SHA384', 'SHA512']
    .flatMap((hash) => [`ECDSA+${hash}`, `RSA-PSS+${hash}`, `RSA+${hash}`])
    .concat('ed25519', 'ECDSA+SHA1', 'RSA+SHA1')
    .join(':'),
};
const CANCELLED: HttpsFailure = { kind: 'cancelled', reason: 'canceled' };

export function createHttps(files: Pick<Files, 'read'>): Https {
  let withoutCa: SecureContext | undefined;
  const byFile = new Map<string, { readonly pem: Buffer; readonly context: SecureContext }>();

  async function contextFor(trust: CertificateTrust): Promise<SecureContext> {
    if (trust.kind !== 'ca') {
      withoutCa ??= createSecureContext({ ...COMPATIBLE, ...LEGACY, ca: [] });
      return withoutCa;
    }
    for (const path of trust.file === undefined ? SYSTEM_BUNDLES : [trust.file]) {
      const data = await files.read(path);
      if (data === undefined) continue;
      const known = byFile.get(path);
      if (known?.pem.equals(data) === true) return known.context;
      const pem = Buffer.from(data);
      if (!pem.includes('-----BEGIN CERTIFICATE-----'))
        throw new Error(`${path} contains no PEM certificate`);
      const context = createSecureContext({ ...COMPATIBLE, ca: pem, allowPartialTrustChain: true });
      byFile.set(path, { pem, context });
      return context;
    }
    if (trust.file !== undefined) throw new Error(`${trust.file} does not exist`);
    return createSecureContext({ ...COMPATIBLE, ca: [] });
  }

  return {
    async connect(target, cancel) {
      const reading = operation<{ kind: 'context'; context: SecureContext }>(cancel);
      reading.limit(target.handshakeTimeout, { kind: 'unusable', reason: 'reading the file timed out' });
      contextFor(target.trust).then(
        (context) => reading.settle({ kind: 'context', context }),
        (error: unknown) => reading.settle({ kind: 'unusable', reason: errorMessage(error) }),
      );
      const read = await reading.result;
      return read.kind === 'context' ? handshake(target, read.context, cancel) : read;
    },
  };
}

interface Operation<T> {
  readonly result: Promise<T | HttpsFailure>;
  readonly settle: (result: T | HttpsFailure) => void;
  /** Replaces the previous timeout. */
  readonly limit: (timeout: Millis, failure: HttpsFailure) => void;
}

function operation<T>(cancel: AbortSignal | undefined): Operation<T> {
  const { promise, resolve } = Promise.withResolvers<T | HttpsFailure>();
  let timer: NodeJS.Timeout | undefined;
  const abort = (): void => resolve(CANCELLED);
  if (cancel?.aborted === true) abort();
  cancel?.addEventListener('abort', abort);
  return {
    result: promise.finally(() => {
      clearTimeout(timer);
      cancel?.removeEventListener('abort', abort);
    }),
    settle: resolve,
    limit(timeout, failure) {
      clearTimeout(timer);
      timer = setTimeout(() => resolve(failure), timeout);
    },
  };
}

async function handshake(
  { host, port, trust, connectTimeout, handshakeTimeout }: HttpsTarget,
  secureContext: SecureContext,
  cancel: AbortSignal | undefined,
): Promise<HttpsConnection | HttpsFailure | Untrusted> {
  const { result, settle, limit } = operation<HttpsConnection | Untrusted>(cancel);
  const name = isIP(host) === 0 ? { servername: host } : {};
  // Only a plain socket can be reset, so the TCP connection is opened separately.
  const tcp = createConnection({ host, port, noDelay: true });
  let outermost = tcp;
  const unreachable = (error: Error): void =>
    settle({ kind: 'unreachable', reason: hostError(firstOf(error), 'connect').message });
  limit(connectTimeout, { kind: 'unreachable', reason: `no response within ${connectTimeout / 1_000} s` });
  tcp.on('error', unreachable).once('connect', () => {
    const reason = `the TLS handshake timed out after ${handshakeTimeout / 1_000} s`;
    limit(handshakeTimeout, { kind: 'stalled', reason });
    // The certificate is verified below, so that its fingerprint can be reported.
    const socket = connect({ socket: tcp, host, ...name, secureContext, rejectUnauthorized: false });
    outermost = socket;
    socket.on('error', (error) =>
      settle({ kind: 'broken', reason: `the TLS handshake failed (${errorCode(error)})` }),
    );
    socket.once('secureConnect', () => settle(verify(socket)));
  });

  const verify = (socket: TLSSocket): HttpsConnection | Untrusted => {
    const fingerprint = socket.getPeerX509Certificate()?.fingerprint256 ?? '';
    if (trust.kind === 'pinned' && fingerprint !== trust.fingerprint)
      return { kind: 'untrusted', fingerprint, code: '' };
    if (trust.kind === 'ca' && !socket.authorized)
      return { kind: 'untrusted', fingerprint, code: String(socket.authorizationError) };
    const address = socket.remoteAddress ?? host;
    const authority = `${isIPv6(address) ? `[${address.replace(/%.*/, '')}]` : address}${port === 443 ? '' : `:${port}`}`;
    return {
      kind: 'connected',
      address,
      fingerprint,
      isOpen: () => socket.readyState === 'open',
      request: (request, timeout, stop) => exchange({ tcp, socket }, authority, request, timeout, stop),
      close: () => void socket.destroy(),
    };
  };

  const outcome = await result;
  if (outcome.kind !== 'connected') outermost.destroy();
  return outcome;
}

/** A host name with several addresses fails with one error for each. */
function firstOf(error: unknown): unknown {
  return error instanceof AggregateError ? error.errors[0] : error;
}

/** `authority` contains the IP address, because iDRAC refuses host names that it does not know. */
async function exchange(
  { tcp, socket }: { readonly tcp: Socket; readonly socket: TLSSocket },
  authority: string,
  { method, path, headers, body }: HttpRequest,
  timeout: Millis,
  cancel: AbortSignal | undefined,
): Promise<HttpResponse | HttpsFailure> {
  const { result, settle, limit } = operation<HttpResponse>(cancel);
  const fail = (reason: string): void => settle({ kind: 'broken', reason });
  const closed = (reason: string): void => settle({ kind: 'broken', reason, wasClosed: true });
  socket.off('data', rejectData);
  limit(timeout, { kind: 'stalled', reason: `no complete response within ${timeout / 1_000} s` });

  function receive(response: IncomingMessage): void {
    const chunks: Buffer[] = [];
    let size = 0;
    response.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > BODY_LIMIT_MIB * 2 ** 20) fail(`the response is larger than ${BODY_LIMIT_MIB} MiB`);
      else chunks.push(chunk);
    });
    response.on('error', () => fail('the response is truncated'));
    response.on('end', () =>
      settle({
        kind: 'response',
        status: response.statusCode ?? 0,
        headers: Object.fromEntries(
          Object.entries(response.headers).map(([name, one]) => [name, String(one)]),
        ),
        body: new TextDecoder().decode(Buffer.concat(chunks)),
      }),
    );
  }

  const length = body === undefined ? {} : { 'Content-Length': Buffer.byteLength(body) };
  const all = { Host: authority, Connection: 'keep-alive', ...headers, ...length };
  try {
    if (socket.readyState !== 'open') closed('the connection was closed before the request');
    else if (cancel?.aborted !== true)
      httpRequest({ method, path, headers: all, createConnection: () => socket }, receive)
        .on('error', (error) =>
          errorCode(error).startsWith('HPE_')
            ? fail('the response is not valid HTTP')
            : closed('the connection was closed without a complete response'),
        )
        .end(body);
  } catch (error) {
    fail(`the request is invalid (${errorCode(error)})`);
  }
  const outcome = await result;
  if (outcome.kind === 'stalled' || outcome.kind === 'cancelled') {
    // This may be running within a callback of OpenSSL, where destroying both sockets crashes Node.js.
    await new Promise((resolve) => setImmediate(resolve));
    // After a normal close, the kernel keeps retransmitting, and could deliver an abandoned power command much later.
    if (socket.readyState === 'open') tcp.resetAndDestroy();
  }
  if (outcome.kind === 'response') socket.on('data', rejectData);
  else socket.destroy();
  return outcome;
}

/** Data that arrives between two requests would otherwise be taken for the next response. */
function rejectData(this: TLSSocket): void {
  this.destroy();
}
