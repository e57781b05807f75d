/**
 * The web server: the page's files for everybody, all else for who has a link. It asks picketd nothing for a stranger, and no
 * browser ever reaches picketd.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { ControlError } from '#src/api/client-error.ts';
import { limitClients } from '#src/api/places.ts';
import { type Problem, ProblemError, problem } from '#src/api/problem.ts';
import { onlyFields, readBody, textField } from '#src/api/request.ts';
import { type Address, type Clock, HostError, type Log, type Millis } from '#src/host/ports.ts';
import { clockTime } from '#src/views/times.ts';
import type { AboutView, EventView, ExamView, SessionView, WhatIfView } from '#src/views/web/model.ts';
import type { Access, Pass } from './access.ts';
import type { Audience } from './audience.ts';
import { cookieOf, objection, type Place } from './guard.ts';
import type { Desk } from './orders/desk.ts';
import type { PageFile } from './page-files.ts';

export interface WebOptions {
  readonly place: Place;
  /** Port 0: any that is free. */
  readonly address: Address;
  /** Certificate and key in PEM; only `https` has them. */
  readonly tls?: { readonly cert: string; readonly key: string };
  readonly page: ReadonlyMap<string, PageFile>;
  readonly access: Access;
  readonly audience: Audience;
  readonly desk: Desk;
  readonly about: (name: string) => Promise<AboutView>;
  /** What happened in the failover with this id. */
  readonly story: (failover: string) => readonly EventView[];
  /** What `picket doctor` finds. */
  readonly exam: () => Promise<ExamView>;
  /** What `picket simulate --all` finds. */
  readonly whatIf: () => Promise<WhatIfView>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface WebServer {
  readonly port: number;
  /** Ends what browsers follow: who still has a good link comes back by itself. */
  dismiss(): void;
  close(): void;
}

const MAX_CLIENTS = 256;
/** Most browsers that follow what happens; the others are told to come again. */
const MAX_STREAMS = 100;
/** Bytes of the longest request body: a command line. */
const BODY_LIMIT = 4_096;
const SECOND: Millis = 1_000;
/** An answer must have been taken within this time. */
const TAKEN_WITHIN: Millis = 30 * SECOND;

/** A request must have arrived within this time. */
const PATIENCE = {
  headersTimeout: 10 * SECOND,
  requestTimeout: 20 * SECOND,
  keepAliveTimeout: 5 * SECOND,
  connectionsCheckingInterval: 2 * SECOND,
  maxHeaderSize: 16 * 1024,
};

/** Only files of this server; no frames around it, and no word of where a user comes from. */
const HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

/** Serves until closed. Rejects with HostError when the address can't be used. */
export async function serveWeb(options: WebOptions): Promise<WebServer> {
  const { tls, address } = options;
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    places.busy(request.socket, response);
    void answer(options, request, response);
  };
  const server: Server =
    tls === undefined
      ? createServer(PATIENCE, listener)
      : createTlsServer({ ...PATIENCE, ...tls, handshakeTimeout: 10 * SECOND }, listener);
  const places = limitClients(
    server,
    MAX_CLIENTS,
    (socket) => socket.destroy(),
    tls === undefined ? 'connection' : 'secureConnection',
  );
  server.on('clientError', (_error, socket) => socket.destroy());
  await listen(server, address);
  const bound = server.address();
  return {
    port: typeof bound === 'object' && bound !== null ? bound.port : address.port,
    dismiss: () => options.audience.close(),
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
  response.on('error', () => response.destroy());
  for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
  try {
    await dispatch(options, request, response);
  } catch (error) {
    if (response.headersSent || response.destroyed || request.readableAborted) return;
    // The rest of the request won't be read, so the connection can't carry another one.
    if (!request.complete) response.setHeader('connection', 'close');
    const document = problemOf(error);
    if (document === undefined) {
      // Not the address: whatever stands in it was written by a stranger.
      options.log.error({ err: error }, 'a request of a browser failed for a reason of our own');
    }
    sendProblem(response, document ?? problem(500, 'picket-web made a mistake; its log has the details'));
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
  const { page, audience, place, desk } = options;
  const { method = 'GET', headers, url = '/' } = request;
  const why = objection(method, headers, place);
  if (why !== undefined) throw new ProblemError(problem(403, why));
  const [path = '/', search = ''] = url.split('?', 2);
  const file = page.get(path);
  if (file !== undefined) return sendFile(request, response, file);

  switch (`${method} ${path}`) {
    case 'POST /session':
      return openSession(options, request, response);
    case 'GET /session':
      return send(response, sessionOf(passOf(options, request), options.clock));
    case 'GET /live': {
      const { expires } = passOf(options, request);
      if (audience.size() >= MAX_STREAMS)
        throw new ProblemError(problem(503, `${MAX_STREAMS} browsers look already: close some of them`));
      return audience.join(response, expires);
    }
    case 'GET /about': {
      passOf(options, request);
      return send(response, await options.about(new URLSearchParams(search).get('name') ?? ''));
    }
    case 'GET /story': {
      passOf(options, request);
      return send(response, { events: options.story(new URLSearchParams(search).get('id') ?? '') });
    }
    case 'POST /exam':
      operatorOf(options, request);
      return send(response, await options.exam());
    case 'POST /what-if':
      operatorOf(options, request);
      return send(response, await options.whatIf());
    case 'POST /orders': {
      const { who } = operatorOf(options, request);
      const body = await readBody(request, BODY_LIMIT);
      onlyFields(body, ['words', 'answer']);
      const question = await desk.give(wordsIn(body['words']), textField(body, 'answer'), who);
      return send(response, { question: question ?? null });
    }
    default:
      passOf(options, request);
      throw new ProblemError(problem(404, 'nothing is there'));
  }
}

/** Throws ProblemError for whoever may only look, or has no link. */
function operatorOf(options: WebOptions, request: IncomingMessage): Pass {
  const pass = passOf(options, request);
  if (pass.right === 'command') return pass;
  throw new ProblemError(problem(403, 'this link is for looking only; for commands: picket web'));
}

/** Throws ProblemError 401 for whoever has no link. */
function passOf({ access }: WebOptions, { headers }: IncomingMessage): Pass {
  const pass = access.check(cookieOf(headers, access.cookie) ?? '');
  if (pass === undefined)
    throw new ProblemError(problem(401, 'this needs a link: type picket web on this host'));
  return pass;
}

/** The link's token becomes a cookie, which no script reads and no other site sends. */
async function openSession(
  { access, place, clock }: WebOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const body = await readBody(request, BODY_LIMIT);
  onlyFields(body, ['token']);
  const token = textField(body, 'token') ?? '';
  const pass = access.check(token);
  if (pass === undefined)
    throw new ProblemError(problem(401, 'this link has expired: for a new one type picket web on this host'));
  const age = Math.max(1, Math.floor((pass.expires - clock.wall()) / SECOND));
  const secure = place.scheme === 'https' ? '; Secure' : '';
  response.setHeader(
    'set-cookie',
    `${access.cookie}=${token}; Path=/; Max-Age=${age}; HttpOnly; SameSite=Strict${secure}`,
  );
  send(response, sessionOf(pass, clock));
}

function sessionOf({ right, who, expires }: Pass, clock: Clock): SessionView {
  return { right, who, until: clockTime(expires, clock.wall()) };
}

function wordsIn(value: unknown): readonly string[] {
  const isLine =
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((word) => typeof word === 'string' && word !== '');
  if (!isLine) throw new ProblemError(problem(400, 'words must be a list of texts: a command as typed'));
  return value as readonly string[];
}

function sendFile(request: IncomingMessage, response: ServerResponse, { type, data, tag }: PageFile): void {
  response.setTimeout(TAKEN_WITHIN, () => response.destroy());
  response.setHeader('etag', tag);
  response.setHeader('cache-control', 'no-cache');
  if (request.headers['if-none-match'] === tag) response.writeHead(304).end();
  else
    response
      .writeHead(200, { 'content-type': type, 'content-length': data.length })
      .end(request.method === 'HEAD' ? undefined : data);
}

function send(response: ServerResponse, document: object): void {
  write(response, 200, 'application/json', document);
}

function sendProblem(response: ServerResponse, document: Problem): void {
  write(response, document.status, 'application/problem+json', document);
}

function write(response: ServerResponse, status: number, type: string, document: object): void {
  const data = Buffer.from(JSON.stringify(document));
  response.setTimeout(TAKEN_WITHIN, () => response.destroy());
  response
    .writeHead(status, { 'content-type': type, 'content-length': data.length, 'cache-control': 'no-store' })
    .end(data);
}
