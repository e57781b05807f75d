/** The kernel's announcements of changes to the network interfaces. See rtnetlink(7). */
import { constants } from 'node:os';
import { DATAGRAMS, family, loadLibc } from './native-sockets.ts';

const AF_NETLINK = 16;
/** The groups for links, IPv4 addresses and IPv6 addresses. */
const GROUPS = 0x111;
const [F_SETFL, F_SETOWN, F_SETSIG, O_NONBLOCK, O_ASYNC] = [4, 8, 10, 0o4000, 0o20000];

/**
 * Calls `changed` after an event. Returns a function that discards the queued events, or undefined if events are not
 * available. Node.js cannot poll a netlink socket, so the socket raises a signal. Unlike SIGIO, SIGURG is harmless without
 * a handler, as while the daemon executes itself again.
 */
export function followNetworkEvents(changed: () => void): (() => void) | undefined {
  const libc = loadLibc();
  const fd = libc?.socket(AF_NETLINK, DATAGRAMS, 0) ?? -1;
  const groups = new Uint8Array(Uint32Array.of(GROUPS).buffer);
  const address = Buffer.concat([family(AF_NETLINK), Buffer.alloc(6), groups]);
  if (
    libc?.bind(fd, address, address.length) !== 0 ||
    libc.fcntl(fd, F_SETOWN, process.pid) !== 0 ||
    libc.fcntl(fd, F_SETSIG, constants.signals.SIGURG) !== 0 ||
    libc.fcntl(fd, F_SETFL, O_NONBLOCK | O_ASYNC) !== 0
  )
    return undefined;
  process.on('SIGURG', changed);
  const byte = Buffer.alloc(1);
  return () => {
    // After an overflow, the first call fails, and the kernel queues no events until the queue is empty.
    for (let failures = 0; failures < 2;) if (libc.recv(fd, byte, 1n, 0) < 0n) failures += 1;
  };
}
