/** Shared parts of the simulated management controllers: the power state, failure modes and a certificate. */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import type { AddressInfo, Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { FenceDevice } from '#src/config/model.ts';

export const CONTROLLER_USER = 'picket';
export const CONTROLLER_PASSWORD = 's3cret-Pa55 & <more>';

/**
 * `refuses` rejects every command, `lies` accepts every command and does nothing, and `silent` accepts connections
 * and never responds.
 */
export type Mood = 'obeys' | 'refuses' | 'lies' | 'silent';

/** The server that a controller manages. */
export interface Machine {
  power: 'on' | 'off';
  mood: Mood;
  /** Every authorized command, as the protocol spells it. */
  readonly orders: string[];
  /** The number of logins with a wrong name or password. */
  refusals: number;
}

export interface Controller {
  readonly machine: Machine;
  readonly port: number;
  /** The fence device for this controller, with short timeouts. */
  readonly fence: (attributes?: Readonly<Record<string, string>>, timeout?: number) => FenceDevice;
  /** Connections that are open now. */
  readonly connections: () => number;
  readonly stop: () => Promise<void>;
}

/** Listens on a free loopback port by default. Stopping closes all remaining connections. */
export async function listen(
  server: Server,
  address = { host: '127.0.0.1', port: 0 },
): Promise<Pick<Controller, 'port' | 'connections' | 'stop'>> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => {});
  });
  await new Promise<void>((listening) => server.listen(address, listening));
  return {
    port: (server.address() as AddressInfo).port,
    connections: () => sockets.size,
    stop: async () => {
      if (!server.listening) return;
      const closed = new Promise((resolve) => server.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}

export interface Certificate {
  readonly key: string;
  readonly cert: string;
}

/** Controllers ship with a self-signed certificate. */
export async function selfSigned(): Promise<Certificate> {
  const directory = await mkdtemp(join(tmpdir(), 'picket-tls-'));
  const [key, cert] = [join(directory, 'key.pem'), join(directory, 'cert.pem')];
  const request = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  const subject = ['-days', '2', '-subj', '/CN=bmc2', '-addext', 'subjectAltName=IP:127.0.0.1'];
  try {
    await promisify(execFile)('openssl', [...request, ...subject, '-keyout', key, '-out', cert]);
    return { key: await readFile(key, 'utf8'), cert: await readFile(cert, 'utf8') };
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
