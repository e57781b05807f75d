/** UDP for a simulated host. */
import { type Address, type Datagrams, HostError } from '#src/base/ports.ts';
import type { Life } from './life.ts';
import type { Network, Place } from './network.ts';

/** A datagram in transit, which a test can record and replay. */
export interface Packet {
  readonly bytes: Uint8Array;
  readonly from: Address;
  readonly to: Address;
  readonly place: Place;
}

export interface Wires {
  readonly network: Network;
  readonly sockets: Map<string, (packet: Uint8Array, from: Address) => void>;
  /** Called for each datagram that is sent. The result is called when it arrives. */
  readonly sent?: (from: number, to: number, link: number) => () => void;
  readonly record?: (node: number, packet: Packet) => void;
  /** Whether the host's kernel is running and can report closed ports to senders. */
  readonly answers: (node: number) => boolean;
}

export function createDatagrams(wires: Wires, node: number, life: Life): Datagrams {
  const { network, sockets, record, answers } = wires;
  const targets = new Map<Address, { readonly key: string; readonly place: Place | undefined }>();

  function targetOf(to: Address): { readonly key: string; readonly place: Place | undefined } {
    const known = targets.get(to);
    if (known !== undefined) return known;
    const fresh = { key: socketKey(to), place: network.find(to) };
    targets.set(to, fresh);
    return fresh;
  }

  /** Includes connect errors, because each destination has its own socket (see src/host/datagrams.ts). */
  const errorOf = (link: number): string | undefined =>
    network.interfaces.errorOf(node, link, 'send') ?? network.interfaces.errorOf(node, link, 'connect');

  return {
    async open(local, receive, failed, refused) {
      // A daemon that has exited must not open sockets, even if its promises are still pending.
      if (life.over) return new Promise(() => {});
      const place = network.find(local);
      const key = socketKey(local);
      if (place?.node !== node)
        throw new HostError('EADDRNOTAVAIL', `${local.host} is not an address of this host`);
      const unbound = network.interfaces.errorOf(node, place.link, 'bind');
      if (unbound !== undefined) throw new HostError(unbound, `cannot bind UDP ${key}: ${unbound}`);
      if (local.port > 65_535) throw new HostError('EINVAL', `cannot bind UDP ${key}: EINVAL`);
      if (sockets.has(key)) throw new HostError('EADDRINUSE', `${key} is in use`);
      const take = (packet: Uint8Array, from: Address): void => {
        // This is the fast path, because most simulated events are datagrams.
        if (life.goes) receive(packet, from);
        else life.enter(() => receive(packet, from), 'packet');
      };
      sockets.set(key, take);
      const close = (): void => {
        if (sockets.get(key) === take) sockets.delete(key);
      };
      life.onEnd(close);
      const report = (code: string, to: Address): void => {
        const error = new HostError(code, `cannot send to UDP ${to.host} port ${to.port}: ${code}`);
        queueMicrotask(() => life.enter(() => failed(error), 'input'));
      };
      return {
        send(packet, to) {
          const target = targetOf(to);
          if (life.over || target.place === undefined || target.place.link !== place.link) return;
          if (!network.interfaces.fine) {
            const code = errorOf(place.link);
            if (code !== undefined) return report(code, to);
          }
          if (!network.fits(place.link, packet.length)) return;
          record?.(node, { bytes: packet, from: local, to, place: target.place });
          const { node: there } = target.place;
          const arrived = wires.sent?.(node, there, place.link);
          network.carry(node, there, place.link, () => {
            const take = sockets.get(target.key);
            if (take !== undefined) {
              arrived?.();
              take(packet, local);
            } else if (answers(there) && network.passes(there, node, place.link))
              life.enter(() => refused?.(to), 'input');
          });
        },
        close,
      };
    },
  };
}

/** Delivers a packet to the listening socket, if any. The bytes are never modified, so they are not copied. */
export function deliver(sockets: Wires['sockets'], to: Address, packet: Uint8Array, from: Address): void {
  sockets.get(socketKey(to))?.(packet, from);
}

function socketKey({ host, port }: Address): string {
  return `${host} ${port}`;
}
