/**
 * Limits the number of clients on a socket. At the limit, a new client replaces the one that has been idle longest. A
 * client with a request in progress is never dropped.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';

type Socket = IncomingMessage['socket'];

export interface Places {
  /** Call this for every request. The client is busy until its response is complete. */
  busy(socket: Socket, response: ServerResponse): void;
}

/**
 * `refuse` is called with a new client if all existing clients are busy. `event` is the server's event for a new
 * client, which is `secureConnection` under TLS.
 */
export function limitClients(
  server: Server,
  maxClients: number,
  refuse: (socket: Socket) => void,
  event: 'connection' | 'secureConnection' = 'connection',
): Places {
  /** Idle clients in the order in which they became idle. */
  const idle = new Set<Socket>();
  const open = new Set<Socket>();
  server.on(event, (socket: Socket) => {
    if (open.size >= maxClients) {
      const [longest] = idle;
      if (longest === undefined) return refuse(socket);
      idle.delete(longest);
      open.delete(longest);
      longest.destroy();
    }
    open.add(socket);
    idle.add(socket);
    socket.on('close', () => {
      idle.delete(socket);
      open.delete(socket);
    });
  });
  return {
    busy(socket, response) {
      idle.delete(socket);
      response.on('close', () => {
        if (open.has(socket)) idle.add(socket);
      });
    },
  };
}
