/** Simulates Picket's own ports on the guests' bridges (bridges.ts). Frames arrive without a delay. */
import type { Taps } from '#src/base/ports.ts';
import type { Life } from './life.ts';

export interface Segments {
  /** Changes whenever the node's bridges are recreated. */
  generation(node: number): number;
  /** Whether the host's firewall drops bridged IP packets. */
  filters(node: number): boolean;
  passes(from: number, to: number, bridge: string): boolean;
  repliesToArp(node: number, bridge: string, ip: string): boolean;
}

interface Port {
  readonly node: number;
  readonly queue: Uint8Array[];
}

const ARP = 0x0806;

/** Returns the Taps port for one run of a daemon. */
export function simulateTaps(segments: Segments): (node: number, life: Life) => Taps {
  const ports = new Map<string, Port>();

  function deliver({ node, queue }: Port, bridge: string, frame: Buffer): void {
    if (frame.readUInt16BE(12) === ARP) {
      // A reply has the operation 2, and the requested address as its sender.
      frame.writeUInt16BE(2, 20);
      frame.copy(frame, 28, 38, 42);
      if (segments.repliesToArp(node, bridge, frame.subarray(28, 32).join('.'))) queue.push(frame);
      return;
    }
    const to = ports.get(frame.toString('hex', 0, 6));
    if (to === undefined || segments.filters(node) || segments.filters(to.node)) return;
    if (to.node === node || segments.passes(node, to.node, bridge)) to.queue.push(frame);
  }

  return (node, life) => ({
    async open(bridge, mac) {
      const port: Port = { node, queue: [] };
      const generation = segments.generation(node);
      const close = (): void => void (ports.get(mac) === port && ports.delete(mac));
      ports.set(mac, port);
      life.onEnd(close);
      return {
        state: () => (segments.generation(node) === generation ? 'forwarding' : 'gone'),
        send: (frame) => deliver(port, bridge, Buffer.from(frame)),
        receive: () => port.queue.splice(0),
        isExternal: () => true,
        guestPorts: () => [],
        close,
      };
    },
  });
}
