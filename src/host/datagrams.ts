/** The real Datagrams: UDP over IPv4 or IPv6. Only numeric addresses are used, so packets never wait for DNS. */
import { createSocket, type Socket } from 'node:dgram';
import { isIPv4, isIPv6 } from 'node:net';
import { type Address, type DatagramSocket, type Datagrams, HostError } from '#src/base/ports.ts';
import { errorCode, hostError } from './host-error.ts';

interface DatagramPaths {
  /** Returns false until there is a connected socket for the destination. The caller then uses the bound socket. */
  send(packet: Uint8Array, to: Address): boolean;
  close(): void;
}

interface PathHandlers {
  readonly failed: (error: HostError, to: Address) => void;
  readonly refused: (by: Address) => void;
}

type Path = { readonly socket: Socket; ready: boolean };

export function createDatagrams(): Datagrams {
  return { open };
}

function open(
  local: Address,
  receive: (packet: Uint8Array, from: Address) => void,
  failed: (error: HostError, to?: Address) => void,
  refused?: (by: Address) => void,
): Promise<DatagramSocket> {
  const doing = `bind UDP ${local.host} port ${local.port}`;
  if (!isIPv4(local.host) && !isIPv6(local.host)) {
    return Promise.reject(new HostError('EINVAL', `cannot ${doing}: ${local.host} is not an IP address`));
  }
  const socket = createSocket(
    isIPv6(local.host)
      ? { type: 'udp6', ipv6Only: true, lookup: noLookup }
      : { type: 'udp4', lookup: noLookup },
  );
  return new Promise((resolve, reject) => {
    const notBound = (error: Error): void => {
      socket.close();
      reject(bindError(error, doing));
    };
    socket.once('error', notBound);
    socket.bind({ address: local.host, port: local.port, exclusive: true }, () => {
      socket.off('error', notBound);
      socket.on('error', (error) =>
        failed(hostError(error, `receive on UDP ${local.host} port ${local.port}`)),
      );
      socket.on('message', (packet, from) => receive(packet, { host: from.address, port: from.port }));
      const paths = refused && createDatagramPaths(local.host, { failed, refused });
      resolve(asPort(socket, failed, paths));
    });
  });
}

function asPort(
  socket: Socket,
  failed: (error: HostError) => void,
  paths: DatagramPaths | undefined,
): DatagramSocket {
  let open = true;
  return {
    send: (packet, to, isReply = false) => {
      if (!open) return;
      const report = (error: unknown): void =>
        failed(hostError(error, `send to UDP ${to.host} port ${to.port}`));
      try {
        if (!isReply && paths?.send(packet, to) === true) return;
        socket.send(packet, to.port, to.host, (error) => {
          if (error !== null && open) report(error);
        });
      } catch (error) {
        report(error); // Node rejects some arguments synchronously, such as a port that is out of range.
      }
    },
    close: () => {
      if (!open) return;
      open = false;
      socket.close();
      paths?.close();
    },
  };
}

function bindError(error: Error, doing: string): HostError {
  switch (errorCode(error)) {
    case 'EADDRINUSE':
      return new HostError(
        'EADDRINUSE',
        `cannot ${doing}: the port is in use; check whether another picketd or heartbeat is running`,
      );
    case 'EADDRNOTAVAIL':
      return new HostError('EADDRNOTAVAIL', `cannot ${doing}: no interface on this host has that address`);
    default:
      return hostError(error, doing);
  }
}

type Found = (error: Error | null, address: string, family: number) => void;

/** Accepts IP addresses unchanged, and rejects host names instead of querying DNS. */
function noLookup(host: string, _options: unknown, found: Found): void {
  if (isIPv4(host)) found(null, host, 4);
  else if (isIPv6(host)) found(null, host, 6);
  else found(new HostError('EINVAL', `${host} is not an IP address`), host, 0);
}

/**
 * Sends datagrams over one connected socket per destination, because only connected sockets receive ICMP port
 * unreachable errors (ECONNREFUSED; see udp(7)). The bound socket still does all receiving. The connected sockets use
 * the same local address as the bound one, each with its own port.
 */
function createDatagramPaths(localHost: string, { failed, refused }: PathHandlers): DatagramPaths {
  const paths = new Map<string, Path>();
  let open = true;

  function drop(key: string, { socket }: Path): void {
    if (paths.get(key)?.socket !== socket) return;
    paths.delete(key);
    socket.close();
  }

  /** Drops the socket on any error except a refusal, in case the route changed. The next datagram opens a new one. */
  function lose(key: string, path: Path, to: Address, error: Error): void {
    if (!open || paths.get(key) !== path) return;
    if (path.ready && errorCode(error) === 'ECONNREFUSED') refused(to);
    else {
      drop(key, path);
      failed(hostError(error, `send to UDP ${to.host} port ${to.port}`), to);
    }
  }

  function connect(key: string, to: Address): void {
    const socket = createSocket(isIPv6(localHost) ? { type: 'udp6', ipv6Only: true } : { type: 'udp4' });
    const path: Path = { socket, ready: false };
    paths.set(key, path);
    socket.on('error', (error) => lose(key, path, to, error));
    socket.bind({ address: localHost, port: 0 }, () => {
      if (paths.get(key) !== path) return;
      // Without a route, the error goes to the callback instead of the 'error' event. The type definitions omit this.
      socket.connect(to.port, to.host, (error?: Error | null) => {
        if (error instanceof Error) lose(key, path, to, error);
        else path.ready = true;
      });
    });
  }

  return {
    send(packet, to) {
      const key = `${to.host} ${to.port}`;
      const path = paths.get(key);
      if (path === undefined && open) connect(key, to);
      if (path?.ready !== true) return false;
      path.socket.send(packet, (error) => {
        if (error !== null) lose(key, path, to, error);
      });
      return true;
    },
    close() {
      open = false;
      for (const [key, path] of paths) drop(key, path);
    },
  };
}
