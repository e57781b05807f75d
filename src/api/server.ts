/**
 * Serves the HTTP API on a Unix socket, with access control, timeouts and error responses. ClusterControl implements
 * the operations. A slow or unresponsive client only occupies one connection, and an operation continues if its client
 * disconnects.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock, Log, Millis } from '#src/base/ports.ts';
import { createTurns, immediately, type Turns } from '#src/base/time-slices.ts';
import openApi from '../../docs/openapi.json' with { type: 'json' };
import { readBody } from './body.ts';
import { type EventStream, streamEvents } from './event-stream.ts';
import { withForcedOff } from './forced-off.ts';
import { respond, SERVER_OPTIONS, serveClients } from './http-limits.ts';
import { invoke, type Operation } from './operation.ts';
import type { ClusterControl, ReadControl } from './operations.ts';
import { createPendingRequests, type PendingRequest } from './pending-requests.ts';
import { type Problem, ProblemError, problem, refuse } from './problem.ts';
import { METRICS_TYPE } from './replies.ts';
import { match, parseRequest } from './request.ts';
import { sharedQuery } from './shared-query.ts';

export type ControlOptions = Served & ServerOptions;

type Served =
  /** All routes, for root and group picket. */
  | { readonly access: 'write'; readonly control: ClusterControl }
  /** Only the unprivileged routes. */
  | { readonly access: 'read'; readonly control: ReadControl };

interface ServerOptions {
  /** The path that clients connect to, such as /run/picket/control.sock. */
  readonly socketPath: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly sockets: SocketFiles;
}

/** Operations on socket files, implemented by src/host/control-socket.ts. */
export interface SocketFiles {
  /** Returns a private path to bind to. Rejects with HostError if a daemon is already listening at `path`. */
  claim(path: string): Promise<string>;
  /** Gives the bound file its mode and group and moves it to `path`. Rejects with HostError. */
  publish(bound: string, path: string, access: 'read' | 'write'): Promise<void>;
  remove(path: string): Promise<void>;
}

export interface ControlServer {
  /** Stops accepting requests, ends event streams, gives pending responses one second and removes the socket file. */
  close(): Promise<void>;
}

type Context = ControlOptions & {
  readonly streams: Set<EventStream>;
  readonly inTurn: Turns;
  /** These responses are large and have no arguments, so concurrent clients share them. */
  readonly documents: Readonly<Record<'status' | 'metrics', () => Promise<Buffer>>>;
};

const JSON_TYPE = 'application/json';
const CLOSE_GRACE: Millis = 1_000;
const MAX_CONNECTIONS = 256;
/** The maximum number of event streams, which keep their connections open. */
const MAX_STREAMS = 192;

/** Serves until closed. Rejects with HostError or a system error if the socket cannot be created. */
export async function serveControl(options: ControlOptions): Promise<ControlServer> {
  const { socketPath, sockets } = options;
  const streams = new Set<EventStream>();
  // Only control.sock is served by the thread that sends the heartbeats.
  const inTurn = options.access === 'write' ? createTurns(options.clock) : immediately;
  const document = <T>(query: () => T, encode: (found: Awaited<T>) => string): (() => Promise<Buffer>) =>
    sharedQuery(options.clock, async () => {
      const found = await inTurn(query);
      return inTurn(() => Buffer.from(encode(found)));
    });
  const documents = {
    status: document(() => options.control.status(), asJson),
    metrics: document(() => options.control.metrics(), String),
  };
  const context: Context = { ...options, streams, inTurn, documents };
  const newRequest = createPendingRequests();
  const server = createServer(SERVER_OPTIONS);
  const full = problem(
    503,
    `the limit of ${MAX_CONNECTIONS} concurrent requests is reached; try again in a second`,
  );
  serveClients(
    server,
    { maxClients: MAX_CONNECTIONS, refuse: (socket) => sendRawProblem(socket, full) },
    (request, response) => void answer(context, newRequest(), request, response),
  );
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => refuseSocket(error, socket));
  const bound = await sockets.claim(socketPath);
  await listen(server, bound);
  try {
    await sockets.publish(bound, socketPath, options.access);
  } catch (error) {
    server.close();
    throw error;
  }
  return {
    close: async () => {
      await sockets.remove(socketPath);
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const stream of streams) stream.end();
      const cancel = options.clock.after(CLOSE_GRACE, () => server.closeAllConnections());
      await closed;
      cancel();
    },
  };
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // After `listen`, an error only means that one client could not be accepted, for example for lack of memory.
    server.on('error', reject);
    server.listen(path, resolve);
  });
}

async function answer(
  context: Context,
  pending: PendingRequest,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    await dispatch(context, pending, request, response);
  } catch (error) {
    if (error instanceof ProblemError) {
      sendProblem(response, error.problem);
    } else if (!request.readableAborted && !response.destroyed) {
      context.log.error({ err: error, url: request.url }, 'internal error in an API request');
      sendProblem(response, problem(500, 'internal error; see the log of picketd for details'));
    }
  } finally {
    pending.end();
  }
}

async function dispatch(
  context: Context,
  pending: PendingRequest,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { control, streams, inTurn, documents } = context;
  const method = request.method ?? 'GET';
  const [pathname = '/', search = ''] = splitOnce(request.url ?? '/');
  const found = match(method, pathname);
  if (found.kind === 'none') {
    refuse(404, `no route matches ${pathname.slice(0, 100)}; see /v1/openapi.json`);
  }
  if (found.kind === 'wrong-method') {
    response.setHeader('allow', found.allowed.join(', '));
    refuse(405, `${pathname} accepts ${found.allowed.join(' or ')}, not ${method}`);
  }
  const { route, path } = found;
  if (context.access === 'read' && route.access !== 'everyone') refuse(403, deniedMessage(route));
  const body = await readBody(request, { limit: route.bodyLimit, admitLarge: pending.admitLarge, inTurn });
  const refusal = pending.admit(`${route.method} ${route.path}`);
  if (refusal !== undefined) throw refusal;
  const fields = await inTurn(() => parseRequest(route, path, new URLSearchParams(search), body));
  const send = (type: string, data: () => string | Buffer): Promise<void> =>
    inTurn(() => {
      if (!response.destroyed) respond(response, 200, headersFor(type), data());
    });
  const sendJson = (value: unknown): Promise<void> => send(JSON_TYPE, () => asJson(value));
  switch (route.name) {
    case 'stream': {
      if (response.destroyed) return;
      if (streams.size >= MAX_STREAMS)
        refuse(503, `the limit of ${MAX_STREAMS} event streams is reached; close some of them`);
      const after = (fields['after'] as number | undefined) ?? lastEventId(request);
      const stream = streamEvents(response, context, after);
      streams.add(stream);
      response.on('close', () => streams.delete(stream));
      return stream.caughtUp;
    }
    case 'status':
    case 'metrics': {
      const data = await documents[route.name]();
      return send(route.name === 'status' ? JSON_TYPE : METRICS_TYPE, () => data);
    }
    case 'openApi':
      return sendJson(openApi);
    default: {
      const { name } = route;
      const call = (): unknown => invoke(control, name, route.toArgs(fields));
      const result = await inTurn(() => (method === 'GET' ? call() : withForcedOff(control, call)));
      return sendJson(route.reply.encode(result, fields));
    }
  }
}

function deniedMessage({ method }: Operation): string {
  return method === 'GET'
    ? 'this request requires operator access; send it to control.sock'
    : 'this socket is read-only; send commands to control.sock';
}

function splitOnce(url: string): readonly string[] {
  const at = url.indexOf('?');
  return at < 0 ? [url] : [url.slice(0, at), url.slice(at + 1)];
}

/** A browser's EventSource sends this header when it reconnects. */
function lastEventId(request: IncomingMessage): number | undefined {
  const text = request.headers['last-event-id'];
  return typeof text === 'string' && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function sendProblem(response: ServerResponse, document: Problem): void {
  respond(response, document.status, headersFor('application/problem+json'), asJson(document));
}

function asJson(value: unknown): string {
  return `${JSON.stringify(value)}\n`;
}

function headersFor(type: string): Record<string, string> {
  return { 'content-type': type, 'cache-control': 'no-store' };
}

/** Responds directly on the socket to a malformed or timed-out request, and closes the socket. */
function refuseSocket(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const document =
    error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
      ? problem(408, 'timed out waiting for the request')
      : problem(400, 'this is not an HTTP/1.1 request');
  sendRawProblem(socket, document);
}

function sendRawProblem(socket: Duplex, document: Problem): void {
  const data = `${JSON.stringify(document)}\n`;
  const head = `HTTP/1.1 ${document.status} ${document.title}\r\nconnection: close\r\n`;
  const type = 'content-type: application/problem+json\r\n';
  socket.end(`${head}${type}content-length: ${Buffer.byteLength(data)}\r\n\r\n${data}`);
  socket.on('finish', () => socket.destroy());
}
