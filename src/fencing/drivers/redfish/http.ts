/** Sends single requests to a BMC. Redirects and links are followed only on the same host and port. */
import { parseJson } from '#src/base/json.ts';
import type { HttpRequest, HttpsConnection, HttpsFailure, Millis } from '#src/base/ports.ts';
import { type AgentPorts, CALLED_OFF, failed, OUT_OF_TURN } from '#src/fencing/drivers/driver.ts';
import type { Held, Learned } from './memory.ts';
import { bmc, CallFailure, invalid, type Reply, showPath, untrusted } from './messages.ts';
import type { RedfishSettings } from './settings.ts';

export interface Channel {
  readonly ports: AgentPorts;
  readonly settings: RedfishSettings;
  readonly learned: Learned;
  readonly held: Held;
  readonly stop: AbortSignal | undefined;
}

export interface Request extends Pick<HttpRequest, 'method' | 'path'> {
  readonly body?: object;
  /** A power command is subject to the fence race. */
  readonly isCommand?: true;
}

const HEADERS = { Accept: 'application/json', 'OData-Version': '4.0', 'User-Agent': 'picket' };
const MAX_REDIRECTS = 3;
/** A connection that has been idle for this long may have been dropped without notice. */
const IDLE_AFTER: Millis = 500;
/** The least time to wait on an idle connection before a request is repeated on a new one. */
const IDLE_TIMEOUT = { query: 1_000, change: 3_000 } as const;

/** Ensures that the channel holds a verified connection for its next request. */
export async function connect({ ports, settings, learned, held, stop }: Channel): Promise<HttpsConnection> {
  if (held.connection?.isOpen() === true) return held.connection;
  held.connection?.close();
  const began = ports.clock.now();
  const result = await ports.https.connect(settings, stop);
  if (result.kind === 'untrusted') throw new CallFailure(untrusted(settings, result));
  if (result.kind !== 'connected') throw notConnected(settings, result);
  learned.handshakeMs = ports.clock.now() - began;
  learned.address = result.address;
  [held.connection, held.usedAt] = [result, undefined];
  return result;
}

function notConnected(settings: RedfishSettings, { kind, reason }: HttpsFailure): CallFailure {
  if (kind === 'cancelled') return new CallFailure(CALLED_OFF);
  if (kind === 'unusable')
    return new CallFailure(failed('refused', `cannot load the CA certificates: ${reason}`));
  const remedy = {
    unreachable: 'check the address, the port and the cable',
    stalled: 'reset the BMC or, if it is only slow, increase login_timeout',
    broken: 'check that ipport is its HTTPS port and that it supports TLS 1.2',
  }[kind];
  return new CallFailure(failed('silent', `${bmc(settings)} is unreachable: ${reason}; ${remedy}`));
}

/** Sends the request, and repeats it with a trailing slash after a 404. */
export async function send(
  channel: Channel,
  request: Request,
  credentials: HttpRequest['headers'] = {},
): Promise<Reply> {
  const { slashed } = channel.learned;
  const { path } = request;
  const withSlash = `${path}/`;
  let reply = await follow(channel, { ...request, path: slashed.has(path) ? withSlash : path }, credentials);
  if (reply.status === 404 && !/\/$|\?/.test(path) && !slashed.delete(path))
    reply = await follow(channel, { ...request, path: withSlash }, credentials);
  // Each session has a new path, which is not worth remembering.
  if (reply.path === withSlash && reply.status !== 404 && request.method !== 'DELETE') slashed.add(path);
  return reply;
}

async function follow(
  channel: Channel,
  request: Request,
  credentials: HttpRequest['headers'],
): Promise<Reply> {
  const redirects = request.method === 'GET' ? [301, 302, 303, 307, 308] : [307, 308];
  let { path } = request;
  for (let count = 0; count <= MAX_REDIRECTS; count += 1) {
    const reply = await exchange(channel, { ...request, path }, credentials);
    const { location } = reply.headers;
    if (location === undefined || !redirects.includes(reply.status)) return reply;
    path = localPath(channel, location, path);
  }
  throw invalid(channel.settings, `redirects ${showPath(request.path)} more than ${MAX_REDIRECTS} times`);
}

async function exchange(
  channel: Channel,
  request: Request,
  credentials: HttpRequest['headers'],
): Promise<Reply> {
  const { ports, settings, learned, held, stop } = channel;
  const { method, path, body, isCommand } = request;
  const hasIdled = (): boolean =>
    held.connection?.isOpen() === true && ports.clock.now() - (held.usedAt ?? Infinity) >= IDLE_AFTER;
  // A slow command must not be mistaken for a dropped connection and sent twice, so a query tests the connection first.
  if (isCommand && hasIdled()) await exchange(channel, { method: 'GET', path: settings.root }, {});
  const isIdle = !isCommand && hasIdled();
  const connection = await connect(channel);
  if (isCommand) {
    await ports.confirmed?.();
    if (ports.isInTurn?.() === false) throw new CallFailure(OUT_OF_TURN);
  }
  const headers = { ...HEADERS, ...credentials, ...(body && { 'Content-Type': 'application/json' }) };
  const sent = { method, path, headers, ...(body && { body: JSON.stringify(body) }) };
  const began = ports.clock.now();
  const idleTimeout = Math.max(
    method === 'GET' ? IDLE_TIMEOUT.query : IDLE_TIMEOUT.change,
    3 * learned.responseMs,
  );
  const timeout = Math.min(settings.responseTimeout, isIdle ? idleTimeout : Infinity);
  // A canceled call must neither keep this connection nor close it normally, which would still deliver the request.
  held.connection = undefined;
  const result = await connection.request(sent, timeout, stop);
  if (result.kind === 'response') {
    if (stop?.aborted === true) connection.close();
    [held.connection, held.usedAt] = [connection, ports.clock.now()];
    if (method === 'GET') learned.responseMs = held.usedAt - began;
    learned.closesConnections = !connection.isOpen();
    return { ...result, path, body: parseJson(result.body) };
  }
  if (result.kind === 'cancelled') throw new CallFailure(CALLED_OFF);
  // Only a new connection shows whether the BMC has failed. The commands are idempotent, so they can be repeated too.
  if (result.kind === 'stalled' ? isIdle : result.wasClosed && held.usedAt !== undefined)
    return exchange(channel, request, credentials);
  const what = `did not complete ${method} ${showPath(path)}: ${result.reason}`;
  if (result.kind !== 'stalled') throw invalid(settings, what);
  const remedy = 'reset the BMC or, if it is only slow, increase shell_timeout';
  throw new CallFailure(failed(isCommand ? 'timeout' : 'silent', `${bmc(settings)} ${what}; ${remedy}`));
}

/** Resolves a link or a redirect to a path on the BMC. Returns undefined if it leads elsewhere. */
export function resolveLink(
  { settings, learned }: Pick<Channel, 'settings'> & { readonly learned: Pick<Learned, 'address'> },
  reference: string,
  base = '/',
): string | undefined {
  const origins = [settings.host, learned.address ?? settings.host].map((host) => {
    const name = host.includes(':') ? `[${host.replace(/%.*/, '')}]` : host;
    return URL.parse(`https://${name}:${settings.port}`)?.origin;
  });
  const url = URL.parse(reference, `${origins[0]}${base}`);
  return url !== null && origins.includes(url.origin) ? `${url.pathname}${url.search}` : undefined;
}

export function localPath(channel: Channel, reference: string, base?: string): string {
  const path = resolveLink(channel, reference, base);
  if (path !== undefined) return path;
  const target = showPath(URL.parse(reference, 'https://invalid')?.origin ?? 'an invalid URL');
  throw invalid(
    channel.settings,
    `refers to another host or port (${target}), which is not followed; check ip and ipport`,
  );
}
