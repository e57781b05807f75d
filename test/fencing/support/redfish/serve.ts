/** A Redfish service (DMTF DSP0266) over TLS. It loads nothing from src, so that it starts quickly as a lab BMC. */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Chassis } from '#test/lab/small-bmc/chassis.ts';
import {
  type Certificate,
  CONTROLLER_PASSWORD,
  CONTROLLER_USER,
  type Controller,
  listen,
  type Machine,
} from '../management.ts';
import {
  applying,
  canonical,
  intercept,
  problem,
  type RedfishRequest,
  type Reply,
  send,
  sendDamaged,
} from './http.ts';
import { type Account, Logins } from './logins.ts';
import type { Quirks } from './quirks.ts';
import { Systems } from './systems.ts';
import { at, SERVICE_ROOT, smallTree, type Tree } from './trees.ts';

export interface RedfishOptions {
  /** Default: `smallTree()`. */
  readonly tree?: Tree;
  readonly quirks?: Quirks;
  /** Default: CONTROLLER_USER and CONTROLLER_PASSWORD. */
  readonly account?: Account;
  /** Default: a free port of 127.0.0.1. */
  readonly address?: { readonly host: string; readonly port: number };
  /** The real power of a lab host, in place of `machine.power`. */
  readonly mains?: Chassis;
  /** The clock on which sessions expire. */
  readonly now?: () => number;
}

export interface RedfishService extends Omit<Controller, 'fence'> {
  /** Changes apply from the next request on. */
  readonly quirks: Quirks;
  /** Changes apply from the next request on. The server replaces PowerState. */
  readonly tree: Tree;
  /** The URI of the system that `machine` represents, which is the first one with a reset action. */
  readonly system: string;
  /** The URIs of the other systems that a client has powered off. */
  readonly othersOff: ReadonlySet<string>;
  /** Every request, oldest first. */
  readonly requests: RedfishRequest[];
  /** Whether any request contained an Authorization header, a session token, or a password. */
  readonly sawCredentials: () => boolean;
  /** The number of TLS handshakes so far. */
  readonly handshakes: () => number;
  /** Closes the idle connections, as a BMC does after some seconds. */
  readonly closeIdle: () => void;
  readonly openSessions: () => number;
  readonly locked: () => boolean;
  /** The SHA-256 fingerprint of the current certificate. */
  readonly fingerprint: () => string;
  /** Replaces the certificate and closes all connections, as a restart of the BMC's web server does. */
  readonly setCertificate: (tls: Certificate) => void;
}

export function fingerprintOf({ cert }: Certificate): string {
  return new X509Certificate(cert).fingerprint256;
}

function delayHandshakes(server: Server, quirks: Quirks): void {
  const handlers = server.listeners('connection');
  server.removeAllListeners('connection').on('connection', (socket) => {
    const accept = (): void => {
      for (const handler of socket.destroyed ? [] : handlers) handler.call(server, socket);
    };
    const { latency } = quirks;
    socket.on('error', () => undefined);
    if (latency === undefined) accept();
    else setTimeout(accept, latency.connectionMs - latency.requestMs).unref();
  });
}

export async function serveRedfish(tls: Certificate, options: RedfishOptions = {}): Promise<RedfishService> {
  const { tree = smallTree(), account = { user: CONTROLLER_USER, password: CONTROLLER_PASSWORD } } = options;
  const quirks = structuredClone(options.quirks ?? {});
  const machine: Machine = { power: 'on', mood: 'obeys', orders: [], refusals: 0 };
  const logins = new Logins(account, quirks, machine, options.now ?? Date.now);
  const systems = new Systems(tree, quirks, machine, options.mains);
  const requests: RedfishRequest[] = [];
  let certificate = tls;

  const route = async (request: RedfishRequest): Promise<Reply> => {
    const [method, uri] = [request.method, canonical(request.path)];
    const sessions = at(tree[SERVICE_ROOT], 'Links', 'Sessions', '@odata.id');
    // Only the service root and the login need no authentication.
    if (method === 'GET' && `${uri}/` === SERVICE_ROOT) return systems.get(uri);
    if (method === 'POST' && uri === sessions) return logins.open(request);
    const rejection = logins.reject(request);
    if (rejection !== undefined) return rejection;
    if (method === 'GET') return systems.get(uri);
    if (method === 'POST') return systems.post(request);
    return method === 'DELETE' ? logins.close(uri) : problem(405, 'OperationNotAllowed');
  };
  const handle = async (message: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = '', url: path = '', headers } = message;
    const body = await text(message).catch(() => undefined);
    const request = { method, path, headers, body: body ?? '' };
    requests.push(request);
    if (body === undefined || machine.mood === 'silent') return;
    if (quirks.latency !== undefined) await delay(quirks.latency.requestMs, undefined, { ref: false });
    const reply = intercept(quirks, request) ?? (await route(request));
    const [slow, damage] = [applying(quirks.slow, request), applying(quirks.damage, request)];
    if (slow !== undefined) await delay(slow.ms, undefined, { ref: false });
    if (damage === undefined) send(response, reply, quirks.framing);
    else sendDamaged(response, reply, damage.kind);
  };
  const server = createServer(tls, (message, response) => void handle(message, response));
  delayHandshakes(server, quirks);
  let handshakes = 0;
  server.on('secureConnection', () => {
    handshakes += 1;
  });
  return {
    ...(await listen(server, options.address)),
    machine,
    quirks,
    tree,
    system: systems.own,
    othersOff: systems.othersOff,
    requests,
    sawCredentials: () =>
      requests.some(
        ({ headers, body }) =>
          'authorization' in headers || 'x-auth-token' in headers || body.includes('Password'),
      ),
    handshakes: () => handshakes,
    closeIdle: () => server.closeIdleConnections(),
    openSessions: () => logins.sessions.size,
    locked: () => logins.locked,
    fingerprint: () => fingerprintOf(certificate),
    setCertificate(next) {
      certificate = next;
      server.setSecureContext(next);
      server.closeAllConnections();
    },
  };
}
