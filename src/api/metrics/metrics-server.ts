/**
 * Serves `GET /metrics` over TCP, because Prometheus cannot scrape a Unix socket. Nothing else is served. There is no
 * authentication, so every client that can reach the address can read the metrics.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { respond, SERVER_OPTIONS, serveClients } from '#src/api/http-limits.ts';
import { METRICS_TYPE } from '#src/api/replies.ts';
import type { Address, Clock, Log, Millis } from '#src/base/ports.ts';
import type { ReadControl } from '../operations.ts';

export interface MetricsServerOptions {
  readonly control: Pick<ReadControl, 'metrics'>;
  readonly address: Address;
  readonly clock: Clock;
  readonly log: Log;
}

/** Binding is retried because the address may come up after the daemon. */
const BIND_RETRY: Millis = 5_000;
const MAX_CONNECTIONS = 32;

/** Returns immediately. A failure to bind is logged, and retried until `close`. */
export function serveMetrics({ control, address, clock, log }: MetricsServerOptions): { close(): void } {
  const { host, port } = address;
  const server = createServer(SERVER_OPTIONS);
  serveClients(server, { maxClients: MAX_CONNECTIONS }, (request, response) => {
    response.on(
      'close',
      clock.after(SERVER_OPTIONS.requestTimeout, () => response.destroy()),
    );
    void answer(control, request, response);
  });
  let cancel = (): void => {};
  let isLogged = false;
  server.on('error', (error) => {
    if (server.listening) return;
    if (!isLogged) log.warn({ error }, `cannot serve metrics at ${host} port ${port}; retrying`);
    isLogged = true;
    cancel = clock.after(BIND_RETRY, listen);
  });
  const listen = (): void => void server.listen({ host, port });
  listen();
  return {
    close() {
      cancel();
      server.close();
      server.closeAllConnections();
    },
  };
}

async function answer(
  control: MetricsServerOptions['control'],
  { method, url = '/' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (url.split('?')[0] !== '/metrics') return send(response, 404, 'not found; only /metrics is served\n');
  if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    return send(response, 405, 'method not allowed; use GET or HEAD\n');
  }
  try {
    send(response, 200, await control.metrics(), METRICS_TYPE);
  } catch {
    // There are too many concurrent requests, the metrics part has failed, or the daemon is shutting down.
    send(response, 503, 'the daemon is not responding; try again\n');
  }
}

function send(response: ServerResponse, status: number, text: string, type = 'text/plain'): void {
  respond(response, status, { 'content-type': type }, text);
}
