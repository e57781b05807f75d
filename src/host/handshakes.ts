/** Limits the connections of a TLS server that have not completed their handshake, which anyone can open. */
import type { Socket } from 'node:net';
import type { Server } from 'node:tls';

/** All handshakes can become ready together, and each one then needs a key exchange before the next heartbeat. */
export const MAX_HANDSHAKES = 64;

/**
 * At the limit, the address with the most handshakes loses its oldest one, so that one host cannot exclude the others.
 * The returned function aborts all handshakes.
 */
export function limitHandshakes(server: Server): () => void {
  const pending = new Map<string, { readonly host: string; readonly socket: Socket }>();
  const nameOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort}`;

  server.on('connection', (socket: Socket) => {
    const host = socket.remoteAddress;
    // The client has already reset the connection.
    if (host === undefined) return void socket.destroy();
    const name = nameOf(socket);
    pending.set(name, { host, socket });
    socket.once('close', () => {
      if (pending.get(name)?.socket === socket) pending.delete(name);
    });
    if (pending.size <= MAX_HANDSHAKES) return;
    const byHost = [...Map.groupBy(pending, ([, one]) => one.host).values()];
    const [oldest] = byHost.reduce((most, next) => (next.length > most.length ? next : most));
    if (oldest === undefined) return;
    pending.delete(oldest[0]);
    oldest[1].socket.destroy();
  });
  server.on('secureConnection', (socket) => pending.delete(nameOf(socket)));
  return () => {
    for (const { socket } of pending.values()) socket.destroy();
  };
}
