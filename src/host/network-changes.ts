/** Cheap tests for a change of the network, which save most of its complete readings (kernel.ts). */
import { type Network, readOwnCarrier, uplinksOf } from './kernel.ts';
import { DATAGRAMS, family, loadLibc } from './native-sockets.ts';

const AF_NETLINK = 16;
/** The groups of rtnetlink(7) for links, IPv4 addresses, IPv4 routes and IPv6 addresses. */
const NETWORK_GROUPS = 0x151;

/** Returns a function that reports whether the kernel has announced a change of the network since its last call. */
export function networkEvents(): (() => boolean) | undefined {
  const libc = loadLibc();
  const fd = libc?.socket(AF_NETLINK, DATAGRAMS, 0) ?? -1;
  const groups = new Uint8Array(Uint32Array.of(NETWORK_GROUPS).buffer);
  const address = Buffer.concat([family(AF_NETLINK), Buffer.alloc(6), groups]);
  if (libc?.bind(fd, address, address.length) !== 0) return undefined;
  // The rest of each message is discarded. After an overflow, the first call fails, and the next one finds a full queue.
  const byte = Buffer.alloc(1);
  return () => {
    let count = 0;
    while (libc.recv(fd, byte, 1n, 0) > 0n) count += 1;
    return count > 0;
  };
}

/** Returns a test for a change of the carriers from which the snapshot was derived. Both can block like `readNetwork`. */
export function watchCarriers({ states }: Network): () => boolean {
  const names = [...states.keys()].flatMap((name) => [name, ...uplinksOf(name)]);
  const read = (): string => names.map(readOwnCarrier).join();
  const first = read();
  return () => read() !== first;
}
