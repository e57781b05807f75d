/**
 * `GET /metrics` over TCP, since Prometheus reads no unix socket. Nothing else is served here, and nobody is asked who he
 * is: what it tells, everyone may know who reaches the address.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Address, Clock, Log, Millis } from '#src/host/ports.ts';
import type { ReadControl } from '../operations.ts';
import { limitClients } from '../places.ts';
import { METRICS_TYPE } from './exposition.ts';
import { renderMetrics } from './metrics.ts';

export interface MetricsServerOptions {
  readonly control: Pick<ReadControl, 'status' | 'events'>;
  readonly address: Address;
  readonly clock: Clock;
  readonly log: Log;
}

const PATIENCE: Millis = 30_000;
/** Pause before the next try to get the address: it may come up later than the daemon. */
const AGAIN: Millis = 5_000;
const MAX_CONNECTIONS = 32;

/** Returns at once. An address that can't be had is logged, and tried again until `close`. */
export function serveMetrics({ control, address, clock, log }: MetricsServerOptions): { close(): void } {
  const { host, port } = address;
  const server = createServer({ headersTimeout: 10_000, requestTimeout: PATIENCE }, (request, response) => {
    places.busy(request.socket, response);
    response.on(
      'close',
      clock.after(PATIENCE, () => response.destroy()),
    );
    response.on('error', () => response.destroy());
    void answer(control, request, response);
  });
  const places = limitClients(server, MAX_CONNECTIONS, (socket) => socket.destroy());
  let cancel = (): void => {};
  let told = false;
  server.on('error', (error) => {
    if (server.listening) return;
    if (!told) log.warn({ error }, `metrics are not served at ${host} port ${port} yet: trying again`);
    told = true;
    cancel = clock.after(AGAIN, listen);
  });
  const listen = (): void => void server.listen({ host, port });
  listen();
  return {
    close() {
      cancel();
      end(server);
    },
  };
}

async function answer(
  control: MetricsServerOptions['control'],
  { method, url = '/' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (url.split('?')[0] !== '/metrics') return send(response, 404, 'only /metrics is here\n');
  if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    return send(response, 405, 'metrics can only be read\n');
  }
  try {
    send(response, 200, await renderMetrics(control), METRICS_TYPE);
  } catch {
    // Too many questions at once, or the daemon ends.
    send(response, 503, 'the daemon does not answer: try again\n');
  }
}

function send(response: ServerResponse, status: number, text: string, type = 'text/plain'): void {
  if (response.destroyed) return;
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text) });
  response.end(text);
}

function end(server: Server): void {
  server.close();
  server.closeAllConnections();
}
