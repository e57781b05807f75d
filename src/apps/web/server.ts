/**
 * The web server. The page's static files are public; everything else requires a link. Requests without a token cause
 * no query to picketd, and browsers never connect to picketd directly.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { readBody } from '#src/api/body.ts';
import { ControlError } from '#src/api/client-error.ts';
import { respond, SERVER_OPTIONS, serveClients } from '#src/api/http-limits.ts';
import { type Problem, ProblemError, problem, refuse } from '#src/api/problem.ts';
import { onlyFields, textField } from '#src/api/request.ts';
import { type Address, type Clock, HostError, type Log, type Millis } from '#src/base/ports.ts';
import { dayAndTime } from '#src/conditions/times.ts';
import { limitHandshakes } from '#src/host/handshakes.ts';
import type { DoctorView, SessionView, WhatIfView } from '#src/views/web/model.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import type { Pass } from './access.ts';
import { objection, type Place } from './guard.ts';
import type { LiveStreams } from './live-streams.ts';
import type { CommandHandler } from './orders/handler.ts';
import type { PageFile } from './page-files.ts';
import type { Sessions } from './sessions.ts';

export interface WebOptions {
  readonly place: Place;
  /** Port 0 selects any free port. */
  readonly address: Address;
  /** Certificate and key in PEM format, for `https` only. */
  readonly tls?: { readonly cert: string; readonly key: string };
  readonly page: ReadonlyMap<string, PageFile>;
  readonly sessions: Sessions;
  /** Called with the line of each command that starts. */
  readonly started: (pass: Pass, line: string) => void;
  readonly audience: LiveStreams;
  readonly commandHandler: CommandHandler;
  /** The GET routes that any valid link may use, by path. */
  readonly queries: Readonly<
    Record<string, (parameters: Readonly<Record<string, string>>) => object | Promise<object>>
  >;
  /** Returns the findings of `picket doctor`. */
  readonly doctor: () => Promise<DoctorView>;
  /** Returns the results of `picket simulate --all`. */
  readonly whatIf: () => Promise<WhatIfView>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface WebServer {
  readonly port: number;
  close(): void;
}

const MAX_CLIENTS = 256;
/** Maximum number of live streams. Additional browsers are asked to retry. */
const MAX_STREAMS = 100;
/** The maximum size of a request body in bytes. Only a command may be larger, because it can name many services. */
const BODY_LIMIT = 4_096;
const COMMAND_LIMIT = 256 * 1024;
/** The page selects its view from these paths. */
const VIEWS = /^\/(?:(?:services|nodes)(?:\/[^/]+)?|storage|fencing|events|what-if)$/;
const HANDSHAKE_TIMEOUT: Millis = 10_000;

/** The page may load files from this server only, cannot be framed, and sends no referrer. */
const HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

/** Serves until closed. Rejects with HostError if the address cannot be bound. */
export async function serveWeb(options: WebOptions): Promise<WebServer> {
  const { tls, address } = options;
  const secure = tls && createTlsServer({ ...SERVER_OPTIONS, ...tls, handshakeTimeout: HANDSHAKE_TIMEOUT });
  if (secure !== undefined) limitHandshakes(secure);
  const server: Server = secure ?? createServer(SERVER_OPTIONS);
  serveClients(
    server,
    { maxClients: MAX_CLIENTS, isTls: secure !== undefined },
    (request, response) => void answer(options, request, response),
  );
  server.on('clientError', (_error, socket) => socket.destroy());
  await listen(server, address);
  const bound = server.address();
  return {
    port: typeof bound === 'object' && bound !== null ? bound.port : address.port,
    close() {
      server.close();
      options.audience.close();
      server.closeAllConnections();
    },
  };
}

function listen(server: Server, { host, port }: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    server.on('error', (error: NodeJS.ErrnoException) =>
      reject(new HostError(error.code ?? 'EIO', `cannot listen on ${host}:${port}: ${error.message}`)),
    );
    server.listen(port, host, resolve);
  });
}

async function answer(
  options: WebOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
  try {
    await dispatch(options, request, response);
  } catch (error) {
    if (response.headersSent || response.destroyed || request.readableAborted) return;
    const document = problemOf(error);
    if (document === undefined) {
      // The URL is not logged because it is untrusted input.
      options.log.error({ err: error }, 'internal error while handling a browser request');
    }
    sendProblem(response, document ?? problem(500, 'internal error in picket-web; see its log for details'));
  }
}

function problemOf(error: unknown): Problem | undefined {
  if (error instanceof ProblemError) return error.problem;
  if (error instanceof ControlError) return problem(error.kind === 'refused' ? 409 : 503, error.message);
  return undefined;
}

async function dispatch(
  options: WebOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { page, audience, place, commandHandler, sessions } = options;
  const { method = 'GET', headers, url = '/' } = request;
  const why = objection(method, headers, place);
  if (why !== undefined) refuse(403, why);
  const [path = '/', search = ''] = url.split('?', 2);
  const isRead = method === 'GET' || method === 'HEAD';
  const file = page.get(VIEWS.test(path) ? '/' : path);
  if (isRead && file !== undefined) return sendFile(request, response, file);
  const query = Object.hasOwn(options.queries, path) ? options.queries[path] : undefined;
  if (isRead && query !== undefined) {
    await sessions.reader(headers);
    return send(response, await query(Object.fromEntries(new URLSearchParams(search))));
  }

  switch (`${method} ${path}`) {
    case 'POST /session':
      return openSession(options, request, response);
    case 'GET /session':
      return send(response, sessionOf(await sessions.reader(headers), request, options.clock));
    case 'GET /live': {
      await sessions.reader(headers);
      if (audience.size() >= MAX_STREAMS)
        refuse(503, `${MAX_STREAMS} browsers are already connected: close some of them`);
      return audience.join(response, () => sessions.check(headers));
    }
    case 'POST /exam':
      await sessions.operator(headers);
      return send(response, await options.doctor());
    case 'POST /what-if':
      await sessions.operator(headers);
      return send(response, await options.whatIf());
    case 'POST /orders': {
      const pass = await sessions.operator(headers);
      const body = await readBody(request, { limit: COMMAND_LIMIT });
      onlyFields(body, ['words', 'services', 'answer', 'digest']);
      const question = await commandHandler.give({
        args: listField(body, 'words'),
        services: 'services' in body ? listField(body, 'services') : undefined,
        answer: textField(body, 'answer'),
        digest: textField(body, 'digest'),
        who: pass.who,
        started: (line) => options.started(pass, line),
      });
      return send(response, { question: question ?? null });
    }
    case 'POST /orders/cancel': {
      await sessions.operator(headers);
      const body = await readBody(request, { limit: BODY_LIMIT });
      onlyFields(body, ['id']);
      commandHandler.cancel(Number(textField(body, 'id')));
      return send(response, {});
    }
    default:
      await sessions.reader(headers);
      refuse(404, 'not found');
  }
}

async function openSession(
  { sessions, clock }: WebOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const body = await readBody(request, { limit: BODY_LIMIT });
  onlyFields(body, ['token']);
  const { pass, cookies } = await sessions.open(textField(body, 'token') ?? '', request.headers);
  response.setHeader('set-cookie', cookies);
  send(response, sessionOf(pass, request, clock));
}

function sessionOf(
  { right, who, expires, node }: Pass,
  { socket }: IncomingMessage,
  clock: Clock,
): SessionView {
  return {
    right,
    who,
    until: dayAndTime(expires, clock.wall()),
    local: node === undefined,
    port: socket.localPort ?? 0,
  };
}

function listField(body: Readonly<Record<string, unknown>>, name: string): readonly string[] {
  const value = body[name];
  const isList =
    Array.isArray(value) && value.length > 0 && value.every((arg) => typeof arg === 'string' && arg !== '');
  if (!isList) refuse(400, `"${name}" must be a list of one or more strings`);
  return value as readonly string[];
}

function sendFile(request: IncomingMessage, response: ServerResponse, { type, data, tag }: PageFile): void {
  response.setHeader('etag', tag);
  response.setHeader('cache-control', 'no-cache');
  if (request.headers['if-none-match'] === tag) response.writeHead(304).end();
  else respond(response, 200, { 'content-type': type }, data);
}

function send(response: ServerResponse, document: object): void {
  write(response, 200, 'application/json', document);
}

function sendProblem(response: ServerResponse, document: Problem): void {
  write(response, document.status, 'application/problem+json', {
    ...document,
    text: richTextOf(document.detail, document.steps),
  });
}

function write(response: ServerResponse, status: number, type: string, document: object): void {
  respond(response, status, { 'content-type': type, 'cache-control': 'no-store' }, JSON.stringify(document));
}
