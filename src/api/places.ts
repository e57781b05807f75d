/**
 * Places for a limited number of clients of a socket. When all are taken, the one that has been idle for the longest
 * time is dropped for a new one. A client that is being answered is never dropped.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';

type Socket = IncomingMessage['socket'];

export interface Places {
  /** Call it for every request; the client is busy until it has the answer. */
  busy(socket: Socket, response: ServerResponse): void;
}

/**
 * `refuse` is called with a new client for whom there is no place, since all others are being answered. `event`: the one with
 * which the server announces a client; under TLS that is `secureConnection`.
 */
export function limitClients(
  server: Server,
  most: number,
  refuse: (socket: Socket) => void,
  event: 'connection' | 'secureConnection' = 'connection',
): Places {
  /** Idle clients in the order in which they became idle. */
  const idle = new Set<Socket>();
  const open = new Set<Socket>();
  server.on(event, (socket: Socket) => {
    if (open.size >= most) {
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
