/** The real Probes: plain TCP connections that carry no data. */
import { createSocket } from 'node:dgram';
import { createServer, connect as openSocket } from 'node:net';
import type { Address, Cancel, Millis, ProbeResult, Probes } from '#src/base/ports.ts';
import { errorCode, hostError } from './host-error.ts';

/** The errors to which Linux maps a firewall's ICMP replies. Any other error is no evidence about the path. */
const RESULTS: Readonly<Record<string, ProbeResult>> = {
  ECONNREFUSED: 'refused',
  EHOSTUNREACH: 'rejected',
  ENETUNREACH: 'rejected',
  ENOPROTOOPT: 'rejected',
  EACCES: 'rejected',
  EPERM: 'rejected',
};

export function createProbes(): Probes {
  return { connect, sourceFor, listen };
}

function connect(localHost: string | undefined, remote: Address, timeout: Millis): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const socket = openSocket({ ...remote, ...(localHost !== undefined && { localAddress: localHost }) });
    const finish = (result: ProbeResult): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    // After a stall, timers run before pending I/O, so the socket gets one more turn of the event loop.
    const timer = setTimeout(() => setImmediate(finish, 'timed-out'), timeout);
    socket.once('connect', () => finish('open'));
    socket.on('error', (error) => finish(RESULTS[errorCode(error)] ?? 'untested'));
  });
}

/** Connecting a UDP socket only selects a route. */
function sourceFor({ host, port }: Address): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
    const finish = (error?: Error): void => {
      resolve(error ? undefined : socket.address().address);
      socket.close();
    };
    socket.once('error', finish).once('connect', finish).connect(port, host);
  });
}

function listen(local: Address): Promise<Cancel> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', (error) => reject(hostError(error, `listen on TCP ${local.host} port ${local.port}`)));
    server.listen({ ...local, exclusive: true }, () => resolve(() => void server.close()));
  });
}
