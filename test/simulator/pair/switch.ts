/** The switch of the reference pair, which connects the hosts, their BMCs, the router, the witness and the client. */
import type { World } from '#test/simulator/world-type.ts';
import { LAN } from './config.ts';

export type Port = `host${number}` | `bmc${number}` | 'router' | 'witness';
/** A `blocking` port has a carrier, but spanning tree does not let it forward yet. */
export type PortState = 'forwarding' | 'blocking' | 'down';

export const PORTS: readonly Port[] = ['host1', 'host2', 'bmc1', 'bmc2', 'router', 'witness'];

export interface Switch {
  set(port: Port, state: PortState): void;
  forwards(port: Port): boolean;
}

export function createSwitch(world: World): Switch {
  const states = new Map<Port, PortState>();
  const forwards = (port: Port): boolean => (states.get(port) ?? 'forwarding') === 'forwarding';

  function connect(node: number): void {
    const own: Port = `host${node}`;
    const reaches = (port: Port): boolean => forwards(own) && forwards(port);
    const mode = states.get(own) === 'down' ? 'no-carrier' : 'up';
    world.apply({ kind: 'interface', node, link: LAN, mode });
    world.apply({ kind: 'ping-target', node, up: reaches('router') });
    world.apply({ kind: 'witness', node, up: reaches('witness') });
    for (const { id: target } of world.hosts)
      world.apply({ kind: 'device-path', node: target, by: node, up: reaches(`bmc${target}`) });
  }

  return {
    set(port, state) {
      states.set(port, state);
      const nodes = world.hosts.map(({ id }) => id);
      const isCut = (one: number, other: number): boolean =>
        !forwards(`host${one}`) || !forwards(`host${other}`);
      const pairs = nodes.flatMap((one) => nodes.flatMap((other) => (one < other ? { one, other } : [])));
      if (pairs.some(({ one, other }) => !isCut(one, other))) world.network.heal();
      for (const { one, other } of pairs) if (isCut(one, other)) world.network.cut(one, other, { link: LAN });
      for (const node of nodes) connect(node);
    },
    forwards,
  };
}
