/** The HTTP layer of the Redfish test server: requests, replies, and their framing or damage on the wire. */
import { type IncomingHttpHeaders, type ServerResponse, STATUS_CODES } from 'node:http';
import { isIP } from 'node:net';
import type { Damage, Quirks, Scope } from './quirks.ts';

export interface RedfishRequest {
  readonly method: string;
  /** As the client sent it. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Reply {
  readonly status: number;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

const MOVED = '/moved';

/** The path without a trailing slash and without the prefix that a redirect added. */
export function canonical(path: string): string {
  return (path.startsWith(MOVED) ? path.slice(MOVED.length) : path).replace(/\/$/, '');
}

/** The quirk, if it is set and applies to the request. */
export function applying<T extends Scope>(
  quirk: T | undefined,
  { method, path }: RedfishRequest,
): T | undefined {
  const matches = (quirk?.method ?? method) === method && canonical(quirk?.path ?? path) === canonical(path);
  return matches ? quirk : undefined;
}

/** An error response with a message from the Base registry (DSP0266, "Error responses"). */
export function problem(status: number, message: string): Reply {
  const info = { MessageId: `Base.1.8.${message}`, Message: message.replaceAll(/\B(?=[A-Z])/g, ' ') };
  const error = {
    code: 'Base.1.8.GeneralError',
    message: 'See ExtendedInfo.',
    '@Message.ExtendedInfo': [info],
  };
  return { status, body: { error } };
}

export function jsonBody({ body }: RedfishRequest): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}

/** The reply of a web server that does not pass the request on to the Redfish service. */
export function intercept(quirks: Quirks, request: RedfishRequest): Reply | undefined {
  const { path, headers } = request;
  const host = (headers.host ?? '').replace(/:\d+$/, '').replace(/^\[(.*)]$/, '$1');
  if (quirks.hostCheck && isIP(host) === 0) return { status: 400 };
  const rejected = quirks.strictHeaders ? headerStatus(request) : undefined;
  if (rejected !== undefined) return problem(rejected, 'HeaderInvalid');
  const redirect = applying(quirks.redirect, request);
  if (redirect !== undefined && !path.startsWith(MOVED)) {
    const location = redirect.loop ? path : (redirect.origin ?? MOVED) + path;
    return { status: redirect.status, headers: { Location: location } };
  }
  if (quirks.trailingSlash !== undefined && !path.endsWith('/')) {
    if (quirks.trailingSlash === 'required') return problem(404, 'ResourceMissingAtURI');
    return { status: 308, headers: { Location: `https://${headers.host}${path}/` } };
  }
  const fail = applying(quirks.fail, request);
  if (fail === undefined || fail.times <= 0) return undefined;
  fail.times -= 1;
  return problem(fail.status, 'InternalError');
}

function headerStatus({ method, headers }: RedfishRequest): number | undefined {
  if (!headers.accept?.includes('application/json')) return 406;
  if (headers['odata-version'] !== '4.0' || headers['if-match'] !== undefined) return 412;
  if (method !== 'POST') return undefined;
  if (headers['content-length'] === undefined) return 411;
  return headers['content-type']?.startsWith('application/json') ? undefined : 415;
}

export function send(response: ServerResponse, reply: Reply, framing: Quirks['framing']): void {
  const text = reply.body === undefined ? '' : JSON.stringify(reply.body);
  const headers = { 'Content-Type': 'application/json', 'OData-Version': '4.0', ...reply.headers };
  if (framing === 'close') {
    const lines = Object.entries({ ...headers, Connection: 'close' }).map((pair) => `${pair.join(': ')}\r\n`);
    response.socket?.end(
      `HTTP/1.1 ${reply.status} ${STATUS_CODES[reply.status]}\r\n${lines.join('')}\r\n${text}`,
    );
    return;
  }
  const hasLength = framing === undefined && reply.status !== 204;
  response.writeHead(reply.status, {
    ...headers,
    ...(hasLength && { 'Content-Length': Buffer.byteLength(text) }),
  });
  const bytes = Buffer.from(text);
  if (framing === 'chunked') response.write(bytes.subarray(0, bytes.length / 2));
  response.end(framing === 'chunked' ? bytes.subarray(bytes.length / 2) : bytes);
}

const SPACES = Buffer.alloc(65_536, ' ');
const OVERSIZED_BLOCKS = 1_024;

export function sendDamaged(response: ServerResponse, reply: Reply, damage: Damage): void {
  const text = JSON.stringify(reply.body ?? {});
  const { socket } = response;
  const start = (extraBytes?: number): void => {
    const length = extraBytes === undefined ? {} : { 'Content-Length': Buffer.byteLength(text) + extraBytes };
    const headers = { 'Content-Type': 'application/json', ...reply.headers, ...length };
    // Status 204 cannot have a body.
    response.writeHead(reply.status === 204 ? 200 : reply.status, headers);
  };
  const pad = (blocks: number): void => {
    if (blocks === 0) response.end();
    else response.write(SPACES, (error) => error || response.destroyed || setImmediate(pad, blocks - 1));
  };
  const senders: Record<Damage, () => unknown> = {
    oversized() {
      start(OVERSIZED_BLOCKS * SPACES.length);
      response.write(text);
      pad(OVERSIZED_BLOCKS);
    },
    truncated() {
      start(100);
      response.write(text, () => socket?.end());
    },
    'truncated-chunks'() {
      start();
      response.write(text, () => socket?.end());
    },
    'truncated-json'() {
      start();
      response.end(text.slice(0, text.length / 2));
    },
    endless() {
      start();
      response.write(text);
      pad(Number.POSITIVE_INFINITY);
    },
    trickle() {
      start();
      response.write(text);
      const timer = setInterval(() => (socket?.writable ? response.write(' ') : clearInterval(timer)), 20);
    },
    html: () =>
      response.writeHead(200, { 'Content-Type': 'text/html' }).end('<html><body>Log in</body></html>'),
    'not-http': () => socket?.end('PowerState Off\r\n\r\n'),
    'hang-up': () => socket?.destroy(),
  };
  senders[damage]();
}
