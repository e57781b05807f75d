/** The real Sessions: TCP with TLS 1.2 and a pre-shared key (RFC 5489). Peers without the key are rejected. */
import { constants } from 'node:crypto';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import {
  type Address,
  type Connection,
  HostError,
  type Millis,
  type Psk,
  type SessionListener,
  type Sessions,
} from '#src/base/ports.ts';
import { createConnection } from '#src/host/connection.ts';
import { limitHandshakes } from '#src/host/handshakes.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';

/** Authenticated, with forward secrecy. TLS 1.3 supports pre-shared keys only through resumption, which Node lacks. */
const TLS = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
  // A ticket would let a session outlive its key.
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
} as const;
const MIN_HANDSHAKE_MS = 5_000;
const MAX_CONNECTIONS = 512;

export function createSessions(): Sessions {
  return { listen, dial };
}

function listen(
  local: Address,
  psks: () => readonly Psk[],
  accept: (connection: Connection) => void,
  timeout: Millis = 0,
): Promise<SessionListener> {
  const server = createServer({
    ...TLS,
    handshakeTimeout: Math.max(MIN_HANDSHAKE_MS, timeout),
    pskCallback: (_socket, identity) => {
      const psk = psks().find((known) => known.identity === identity);
      return psk === undefined ? null : Buffer.from(psk.key);
    },
  });
  server.maxConnections = MAX_CONNECTIONS;
  const abortHandshakes = limitHandshakes(server);
  server.on('tlsClientError', (_error, socket) => socket.destroy());
  server.on('secureConnection', (socket) => {
    accept(createConnection(socket, { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 }));
  });
  return new Promise((resolve, reject) => {
    // After startup, an error only means that one connection was not accepted, for example for lack of memory.
    server.on('error', (error) => reject(listenError(error, local)));
    server.listen({ host: local.host, port: local.port, exclusive: true }, () => {
      resolve({
        close: () => {
          server.close();
          abortHandshakes();
        },
      });
    });
  });
}

function dial(localHost: string, remote: Address, psk: Psk, timeout: Millis): Promise<Connection> {
  return new Promise((resolve, reject) => {
    // localAddress is passed on to the TCP socket, although the tls type definitions omit it.
    const options: ConnectionOptions & { readonly localAddress: string } = {
      ...TLS,
      host: remote.host,
      port: remote.port,
      localAddress: localHost,
      pskCallback: () => ({ identity: psk.identity, psk: psk.key }),
      // The key authenticates the peer, so there is no certificate to check.
      checkServerIdentity: () => undefined,
    };
    const socket = connect(options);
    const fail = (error: HostError): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(error);
    };
    const timer = setTimeout(
      () => fail(dialError('ETIMEDOUT', remote, `timed out after ${timeout} ms`)),
      timeout,
    );
    const failed = (error: Error): void => fail(describeDial(error, remote));
    const closed = (): void =>
      fail(dialError('ECONNRESET', remote, 'the peer closed the connection during the handshake'));
    socket.once('error', failed);
    socket.once('close', closed);
    socket.once('secureConnect', () => {
      clearTimeout(timer);
      socket.off('close', closed);
      const connection = createConnection(socket, remote);
      socket.off('error', failed);
      resolve(connection);
    });
  });
}

function dialError(code: string, remote: Address, why: string): HostError {
  return new HostError(code, `cannot open a session to ${remote.host} port ${remote.port}: ${why}`);
}

function describeDial(error: Error, remote: Address): HostError {
  const code = errorCode(error);
  // These alerts mean that the peer could not decrypt the handshake, or does not recognize the key identity.
  if (/BAD_RECORD_MAC|DECRYPT|PSK_IDENTITY/.test(code)) {
    return dialError('EKEY', remote, 'the two nodes have different keys; compare the key files');
  }
  switch (code) {
    case 'ECONNREFUSED':
      return dialError(code, remote, 'connection refused; check that picketd is running on that host');
    case 'ECONNRESET':
      return dialError(code, remote, 'the peer closed the connection during the handshake');
    default:
      return code.startsWith('ERR_SSL')
        ? dialError('EPROTO', remote, 'the peer does not use the picketd protocol')
        : hostError(error, `open a session to ${remote.host} port ${remote.port}`);
  }
}

function listenError(error: Error, local: Address): HostError {
  const doing = `listen on TCP ${local.host} port ${local.port}`;
  switch (errorCode(error)) {
    case 'EADDRINUSE':
      return new HostError(
        'EADDRINUSE',
        `cannot ${doing}: the port is in use; check whether another picketd is running`,
      );
    case 'EADDRNOTAVAIL':
      return new HostError('EADDRNOTAVAIL', `cannot ${doing}: no interface on this host has that address`);
    default:
      return hostError(error, doing);
  }
}
