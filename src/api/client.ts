/**
 * The client for picketd's Unix socket, used by the command line and by tests. Every call has a timeout, and every
 * failure is a ControlError whose message can be shown to an operator unchanged.
 */

import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import * as v from 'valibot';
import type { Millis } from '#src/base/ports.ts';
import { type Calls, implement } from './calls.ts';
import { asControlError, ControlError, timeoutError } from './client-error.ts';
import type { Operation } from './operation.ts';
import { OPERATIONS, type Operations } from './operations.ts';
import type { Problem } from './problem.ts';
import type { CommandResult } from './types/commands.ts';
import type { ClusterEvent } from './types/status.ts';

/** Responses are not validated, because the daemon may be older or newer than the client. */
export interface ControlClient extends Calls<Operations> {
  /**
   * Calls `onEvent` for each event, starting with the stored events after `after` if it is set. `connected` is called
   * once the stream is open. Resolves when `signal` aborts, and rejects with ControlError if the daemon disconnects.
   */
  follow(options: FollowOptions, onEvent: (event: ClusterEvent) => void): Promise<void>;
  /** Returns a client whose operations all use this timeout. */
  withTimeout(timeout: Millis): Calls<Operations>;
}

export interface FollowOptions {
  readonly after?: number;
  readonly signal?: AbortSignal;
  readonly connected?: () => void;
}

export const DEFAULT_SOCKET = '/run/picket/control.sock';

/** Queries are served from memory, so a daemon that takes longer than this is hung. */
const QUERY_TIMEOUT: Millis = 10_000;
/** A last resort. The daemon aborts an operation before this limit, unless the operation declares its own. */
const OPERATION_TIMEOUT: Millis = 3_600_000;
/** The event stream times out after three missed keepalive comments. */
const STREAM_TIMEOUT: Millis = 45_000;
export const TOO_OLD =
  'the running daemon is too old for this command. After an update, run: picket restart-daemon';

/**
 * If the user may not open `socketPath`, unprivileged operations fall back to `status.sock` in the same directory.
 * A command that a snapshot's copy prevents is repeated after `wait`, which returns whether it has found the copy.
 */
export function createControlClient(
  socketPath: string,
  wait?: (client: Calls<Operations>, guest: string) => Promise<boolean>,
): ControlClient {
  const readOnlyPath = socketPath.replace(/[^/]*$/, 'status.sock');

  async function call(name: string, args: readonly unknown[], limit?: Millis): Promise<unknown> {
    // The copy may end between a refusal and the wait.
    for (let misses = 0; ;) {
      const result = await callOnce(name, args, limit);
      const guest = (result as Partial<CommandResult> | undefined)?.waitsFor;
      if (guest === undefined || wait === undefined || misses > 1) return result;
      misses = (await wait(withTimeout(), guest)) ? 0 : misses + 1;
    }
  }

  async function callOnce(name: string, args: readonly unknown[], limit?: Millis): Promise<unknown> {
    const route = OPERATIONS.find((one) => one.name === name && (one.accepts?.(...args) ?? true));
    if (route === undefined) throw new Error(`${name} has no route for ${JSON.stringify(args)}`);
    const { method, access, reply } = route;
    const { path, body } = encodeRequest(route, args);
    const timeout =
      limit ?? route.timeout?.(...args) ?? (method === 'GET' ? QUERY_TIMEOUT : OPERATION_TIMEOUT);
    const send = async (socket: string): Promise<unknown> =>
      reply.decode(await exchange(socket, { method, path, timeout }, body));
    try {
      return await send(socketPath);
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      if (error.kind === 'denied' && access === 'everyone')
        return send(readOnlyPath).catch(() => Promise.reject(error));
      const result = error.problem && reply.recover?.({ ...error.problem, detail: error.message } as Problem);
      if (result === undefined) throw error;
      return result;
    }
  }

  const withTimeout = (limit?: Millis): Calls<Operations> =>
    implement(OPERATIONS, (name, args) => call(name, args, limit)) as Calls<Operations>;
  return {
    ...withTimeout(),
    withTimeout,
    metrics: async () => {
      const from = (path: string): Promise<unknown> =>
        exchange(path, { path: '/metrics', timeout: QUERY_TIMEOUT }, undefined, String);
      // The read-only socket is preferred because its thread is not the one that sends heartbeats.
      return (await from(readOnlyPath).catch(() => from(socketPath))) as string;
    },
    follow: (options, onEvent) => follow(socketPath, readOnlyPath, options, onEvent),
  };
}

function encodeRequest(
  route: Operation,
  args: readonly unknown[],
): { path: string; body: string | undefined } {
  const { fields } = route;
  const values = route.toRequest(...args) as Readonly<Record<string, string | undefined>>;
  const query = new URLSearchParams();
  const body: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(values)) {
    if (value === undefined || name in fields.path) continue;
    const schema = fields.body[name];
    if (name in fields.query) query.set(name, value);
    // The default of a text field may be the empty string, which the server does not accept as a value.
    else if (schema === undefined || value !== v.getDefault(schema)) body[name] = value;
  }
  const path = route.path.replaceAll(/{(\w+)}/g, (_, name: string) => encodeURIComponent(values[name] ?? ''));
  return {
    path: query.size === 0 ? path : `${path}?${query}`,
    body: route.method === 'GET' ? undefined : JSON.stringify(body),
  };
}

/**
 * Sends a request and parses the response, as JSON by default. Any error or problem document becomes a ControlError.
 */
async function exchange(
  socketPath: string,
  options: RequestOptions,
  body?: string,
  parse: (text: string) => unknown = JSON.parse,
): Promise<unknown> {
  try {
    const response = await connect(socketPath, options, body);
    const text = await readAll(response);
    if (response.statusCode === 200) return parse(text);
    throw refusal(response.statusCode ?? 0, text);
  } catch (error) {
    throw asControlError(error, socketPath);
  }
}

export function connect(
  socketPath: string,
  options: RequestOptions,
  body?: string,
  timedOut = timeoutError,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/json' };
    const sent = request({ ...options, socketPath, agent: false, headers }, resolve);
    sent.on('timeout', () => sent.destroy(timedOut(options.timeout ?? 0)));
    sent.on('error', reject);
    sent.end(body);
  });
}

export async function readAll(response: IncomingMessage): Promise<string> {
  return Buffer.concat(await response.toArray()).toString('utf8');
}

function refusal(status: number, text: string): ControlError {
  try {
    const document = JSON.parse(text) as Readonly<Record<string, unknown>>;
    const detail = typeof document['detail'] === 'string' ? document['detail'] : `HTTP status ${status}`;
    // Every release refers to its OpenAPI document when it does not have the route.
    const isOld = status === 404 && detail.endsWith('/v1/openapi.json');
    return new ControlError('refused', isOld ? TOO_OLD : detail, document);
  } catch {
    return new ControlError('protocol', `picketd returned HTTP status ${status} without an explanation`);
  }
}

async function follow(
  socketPath: string,
  readOnlyPath: string,
  { after, signal, connected }: FollowOptions,
  onEvent: (event: ClusterEvent) => void,
): Promise<void> {
  const path = after === undefined ? '/v1/events/stream' : `/v1/events/stream?after=${after}`;
  const options: RequestOptions = { path, timeout: STREAM_TIMEOUT, ...(signal && { signal }) };
  try {
    const response = await connect(socketPath, options).catch((error: unknown) => {
      if (asControlError(error, socketPath).kind !== 'denied') throw error;
      return connect(readOnlyPath, options).catch(() => Promise.reject(error));
    });
    if (response.statusCode !== 200) throw refusal(response.statusCode ?? 0, await readAll(response));
    connected?.();
    await readEvents(response, onEvent);
  } catch (error) {
    if (signal?.aborted === true) return;
    throw asControlError(error, socketPath);
  }
  if (signal?.aborted !== true)
    throw new ControlError('gone', `picketd closed the event stream at ${socketPath}`);
}

/** No event from picketd is longer than this. */
const LINE_LIMIT = 4 * 1024 * 1024;

/** Resolves at the end of the stream, and rejects with any error from the stream or JSON.parse. */
async function readEvents(
  stream: AsyncIterable<Uint8Array>,
  onEvent: (event: ClusterEvent) => void,
): Promise<void> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_LIMIT) throw new Error('an event exceeds the size limit');
    for (const line of lines) {
      if (line.startsWith('data: ')) onEvent(JSON.parse(line.slice('data: '.length)) as ClusterEvent);
    }
  }
}
