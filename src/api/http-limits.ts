/**
 * The limits that all HTTP servers share, so that no client can exhaust the memory: the number of clients, the requests
 * of one connection, and the responses that clients have not read.
 */
import type { IncomingMessage, OutgoingHttpHeaders, Server, ServerResponse } from 'node:http';
import type { Millis } from '#src/base/ports.ts';

type Socket = IncomingMessage['socket'];

/** The time limit for receiving a request, and for sending a response. */
const TIMEOUT: Millis = 30_000;
const MAX_HEADERS = 100;
export const MAX_UNREAD_BYTES = 64 * 1024 * 1024;

/** The options for `createServer`. */
export const SERVER_OPTIONS = {
  headersTimeout: 10_000,
  requestTimeout: TIMEOUT,
  keepAliveTimeout: 5_000,
  connectionsCheckingInterval: 2_000,
  maxHeaderSize: 16 * 1024,
  // Node.js would otherwise respond to such a request itself, and the limits would not apply.
  requireHostHeader: false,
} as const;

export interface ClientLimits {
  /** At the limit, a new client replaces the one that has been idle longest. A busy client is never dropped for it. */
  readonly maxClients: number;
  /** Called with a new client if all existing clients are busy. By default, the client is disconnected. */
  readonly refuse?: (socket: Socket) => void;
  readonly isTls?: boolean;
}

/** Passes the requests of `server` to `handle`, one at a time for each connection. */
export function serveClients(
  server: Server,
  { maxClients, refuse = (socket) => socket.destroy(), isTls = false }: ClientLimits,
  handle: (request: IncomingMessage, response: ServerResponse) => void,
): void {
  /** Idle clients in the order in which they became idle. */
  const idle = new Set<Socket>();
  /** The incomplete responses of each client. */
  const open = new Map<Socket, ServerResponse[]>();

  function forget(socket: Socket): void {
    idle.delete(socket);
    open.delete(socket);
  }

  function admit(socket: Socket): void {
    if (open.size >= maxClients) {
      const [longest] = idle;
      if (longest === undefined) {
        stopParsing(socket);
        refuse(socket);
        return;
      }
      forget(longest);
      longest.destroy();
    }
    open.set(socket, []);
    idle.add(socket);
    socket.on('close', () => forget(socket));
  }

  function receive(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const responses = open.get(socket);
    // One request may wait, because a client can receive a response before Node.js reports it as complete.
    if (responses === undefined || responses.length > 1) {
      stopParsing(socket);
      socket.destroy();
      return;
    }
    const [previous] = responses;
    responses.push(response);
    idle.delete(socket);
    response.on('error', () => response.destroy());
    response.on('close', () => {
      responses.shift();
      if (responses.length === 0 && open.has(socket)) idle.add(socket);
    });
    const begin = (): void => {
      // Node.js keeps the idle timeout of the previous response if this request was already waiting.
      socket.setTimeout(0);
      if (socket.writable) handle(request, response);
    };
    if (previous === undefined) begin();
    else previous.on('close', begin);
  }

  server.maxHeadersCount = MAX_HEADERS;
  server.on(isTls ? 'secureConnection' : 'connection', admit);
  server.on('request', receive);
  server.on('checkExpectation', receive);
}

/**
 * Node.js builds every request in the data that it has read, even after the socket is destroyed, and 64 KiB can hold
 * thousands. It has no public interface to stop that. The result 2 ends the parser's run, as for a protocol upgrade.
 */
function stopParsing(socket: Socket): void {
  const { parser } = socket as { readonly parser?: { onIncoming: () => number } | null };
  if (parser) parser.onIncoming = () => 2;
}

/** Sends a complete response. */
export function respond(
  response: ServerResponse,
  status: number,
  headers: OutgoingHttpHeaders,
  body: string | Uint8Array,
): void {
  if (response.headersSent || response.destroyed) return;
  const data = typeof body === 'string' ? Buffer.from(body) : body;
  const { complete, headers: sent } = response.req;
  const hasBody = 'transfer-encoding' in sent || Number(sent['content-length']) > 0;
  // The rest of the request will not be read, so the connection cannot be reused.
  if (hasBody && !complete) response.setHeader('connection', 'close');
  response.setTimeout(TIMEOUT, () => response.destroy());
  response.writeHead(status, { ...headers, 'content-length': data.length }).end(data);
  limitUnread(response, data);
}

/** The responses of this thread with unsent data, oldest first, and the body of each that has only one. */
const unread = new Map<ServerResponse, Uint8Array | undefined>();

/** Call this after a write. Above the limit, it disconnects the clients whose data has been waiting longest. */
export function limitUnread(latest: ServerResponse, body?: Uint8Array): void {
  if (!unread.delete(latest)) latest.once('close', () => unread.delete(latest));
  const counted = new Set<object>([body ?? latest]);
  let bytes = latest.writableLength;
  for (const [response, data = response] of [...unread].toReversed()) {
    // Clients that share a body use its memory only once.
    if (response.writableLength === 0 || counted.has(data)) continue;
    bytes += response.writableLength;
    if (bytes > MAX_UNREAD_BYTES) response.destroy();
    else counted.add(data);
  }
  unread.set(latest, body);
}
