/**
 * The HTTP API on a unix socket: who may ask what, how long a request may take to arrive, and how errors are answered.
 * ClusterControl does the work. A slow, silent or vanished client costs one connection and nothing else; an operation
 * goes on when the client that asked for it goes away.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock, Log, Millis } from '#src/host/ports.ts';
import openApi from '../../docs/openapi.json' with { type: 'json' };
import { streamEvents } from './event-stream.ts';
import { METRICS_TYPE } from './metrics/exposition.ts';
import { renderMetrics } from './metrics/metrics.ts';
import { invoke, type Operation } from './operation.ts';
import type { ClusterControl, ReadControl } from './operations.ts';
import { limitClients } from './places.ts';
import { type Problem, ProblemError, problem, refuse } from './problem.ts';
import { match, parseRequest, readBody } from './request.ts';

export type ControlOptions = Served & ServerOptions;

type Served =
  /** All routes, for root and group picket. */
  | { readonly access: 'write'; readonly control: ClusterControl }
  /** Only the routes for everyone. */
  | { readonly access: 'read'; readonly control: ReadControl };

interface ServerOptions {
  /** Path where clients find the socket, e.g. /run/picket/control.sock. */
  readonly socketPath: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly sockets: SocketFiles;
}

/** Operations on socket files, implemented by src/host/control-socket.ts. */
export interface SocketFiles {
  /** Returns a path to bind to, where nobody can connect yet. Rejects with HostError if a daemon answers at `path`. */
  claim(path: string): Promise<string>;
  /** Gives the bound file its mode and group and moves it to `path`. Rejects with HostError. */
  publish(bound: string, path: string, access: 'read' | 'write'): Promise<void>;
  remove(path: string): Promise<void>;
}

export interface ControlServer {
  /** Takes no more requests, ends event streams, gives held answers one second, removes the socket file. */
  close(): Promise<void>;
}

/** A request must have arrived within this time; an answer must have been taken within it. */
const PATIENCE: Millis = 30_000;
const CLOSE_GRACE: Millis = 1_000;
const MAX_CONNECTIONS = 256;
/** Most connections that follow events, and so stay open. */
const MAX_STREAMS = 192;

/** Serves until closed. Rejects with HostError (or the system's error) when the socket can't be made. */
export async function serveControl(options: ControlOptions): Promise<ControlServer> {
  const { socketPath, sockets } = options;
  const streams = new Set<() => void>();
  const server = createServer(
    {
      headersTimeout: 10_000,
      requestTimeout: PATIENCE,
      keepAliveTimeout: 5_000,
      connectionsCheckingInterval: 2_000,
    },
    (request, response) => {
      places.busy(request.socket, response);
      void answer(options, streams, request, response);
    },
  );
  const places = limitClients(server, MAX_CONNECTIONS, (socket) => {
    tell(socket, problem(503, `${MAX_CONNECTIONS} clients are being answered: try again in a second`));
  });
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
      for (const end of streams) end();
      const cancel = options.clock.after(CLOSE_GRACE, () => server.closeAllConnections());
      await closed;
      cancel();
    },
  };
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // After `listen` an error means that a client could not be taken, for lack of memory for example. The next one may
    // be.
    server.on('error', reject);
    server.listen(path, resolve);
  });
}

async function answer(
  options: ControlOptions,
  streams: Set<() => void>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  response.on('error', () => response.destroy());
  try {
    await dispatch(options, streams, request, response);
  } catch (error) {
    if (error instanceof ProblemError) {
      sendProblem(request, response, error.problem);
    } else if (!request.readableAborted && !response.destroyed) {
      options.log.error({ err: error, url: request.url }, 'a control request failed for a reason of our own');
      sendProblem(request, response, problem(500, 'Picket made a mistake; its log has the details'));
    }
  }
}

async function dispatch(
  options: ControlOptions,
  streams: Set<() => void>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const method = request.method ?? 'GET';
  const [pathname = '/', search = ''] = splitOnce(request.url ?? '/');
  const found = match(method, pathname);
  if (found.kind === 'none') {
    refuse(404, `nothing is at ${pathname.slice(0, 100)}; see /v1/openapi.json`);
  }
  if (found.kind === 'wrong-method') {
    response.setHeader('allow', found.allowed.join(', '));
    refuse(405, `${pathname} takes ${found.allowed.join(' or ')}, not ${method}`);
  }
  const { route, path } = found;
  if (options.access === 'read' && route.access !== 'everyone') refuse(403, notHere(route));
  const fields = parseRequest(
    route,
    path,
    new URLSearchParams(search),
    await readBody(request, route.bodyLimit),
  );
  const { control } = options;
  switch (route.name) {
    case 'stream': {
      if (streams.size >= MAX_STREAMS)
        refuse(503, `${MAX_STREAMS} clients follow the events already: end some of them`);
      const after = (fields['after'] as number | undefined) ?? lastEventId(request);
      const end = streamEvents(response, control, options.clock, after);
      streams.add(end);
      response.on('close', () => streams.delete(end));
      return;
    }
    case 'metrics':
      return send(response, 200, METRICS_TYPE, await renderMetrics(control));
    case 'openApi':
      return sendJson(response, openApi);
    default:
      return sendJson(
        response,
        route.reply.encode(await invoke(control, route.name, route.toArgs(fields)), fields),
      );
  }
}

function notHere({ method }: Operation): string {
  return method === 'GET'
    ? 'this is not for everyone on the host: ask at control.sock'
    : 'this socket is for reading only; commands go to control.sock';
}

function splitOnce(url: string): readonly string[] {
  const at = url.indexOf('?');
  return at < 0 ? [url] : [url.slice(0, at), url.slice(at + 1)];
}

/** The header that a browser's EventSource sends when it connects again. */
function lastEventId(request: IncomingMessage): number | undefined {
  const text = request.headers['last-event-id'];
  return typeof text === 'string' && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function sendProblem(request: IncomingMessage, response: ServerResponse, document: Problem): void {
  if (response.headersSent || response.destroyed) return;
  // The rest of the request won't be read, so the connection can't carry another one.
  if (!request.complete) response.setHeader('connection', 'close');
  send(response, document.status, 'application/problem+json', `${JSON.stringify(document)}\n`);
}

function sendJson(response: ServerResponse, value: unknown): void {
  send(response, 200, 'application/json', `${JSON.stringify(value)}\n`);
}

function send(response: ServerResponse, status: number, type: string, text: string): void {
  if (response.destroyed) return;
  const data = Buffer.from(text);
  response.setTimeout(PATIENCE, () => response.destroy());
  response.writeHead(status, {
    'content-type': type,
    'content-length': data.length,
    'cache-control': 'no-store',
  });
  response.end(data);
}

/** Answers a request that isn't HTTP, or didn't arrive in time, on the bare socket, and closes that. */
function refuseSocket(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const document =
    error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
      ? problem(408, 'the request did not arrive in time')
      : problem(400, 'this is not an HTTP/1.1 request');
  tell(socket, document);
}

function tell(socket: Duplex, document: Problem): void {
  const data = `${JSON.stringify(document)}\n`;
  const head = `HTTP/1.1 ${document.status} ${document.title}\r\nconnection: close\r\n`;
  const type = 'content-type: application/problem+json\r\n';
  socket.end(`${head}${type}content-length: ${Buffer.byteLength(data)}\r\n\r\n${data}`);
  socket.on('finish', () => socket.destroy());
}
