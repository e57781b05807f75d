/**
 * Simulates the guests' networks. The bridge `brN` of a host has the uplink `ethN`, which is the host's interface on
 * heartbeat link N (interfaces.ts).
 */
import { sameJson } from '#src/base/json.ts';
import type { HostNetwork, Interface, Interfaces, Millis, Taps } from '#src/base/ports.ts';
import type { GuestNetworks, NetworkedGuest } from '#src/cluster/base/node-deps.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import { type Network, PORT } from './network.ts';
import type { Program } from './processes.ts';
import { simulateTaps } from './taps.ts';

export interface BridgeParts {
  readonly config: ClusterConfig;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly bridgeOf: (service: ServiceConfig) => string | undefined;
  /** Whether the witness or another device on the switch responds to the node. */
  readonly reachesNeighbor: (node: number, ip: string) => boolean;
  readonly isActive: (service: string, node: number) => boolean;
}

export interface Bridges {
  /** Whether the service is active on the node, and connected to its clients if it has a bridge. */
  reaches(service: string, node: number): boolean;
  /** Deletes the node's bridges, and recreates them after `ms` without the guests' ports. False if it has none. */
  restart(node: number, ms: Millis): boolean;
  /** Must be called when a service starts or stops on a node, which replaces its port. */
  activeChanged(service: string, node: number): void;
  /** Makes the node's firewall drop bridged packets, with `selective` except those of the guests. This survives a reboot. */
  setFiltering(node: number, drops: boolean | 'selective'): void;
  /** Removes the uplinks from the node's bridges, or adds them again. This survives a reboot. */
  setUplinks(node: number, areAttached: boolean): void;
  /** Makes the readings of the node's interfaces fail, or work again. */
  setReadable(node: number, isReadable: boolean): void;
  iptablesSave(node: number): Program;
  taps(node: number, life: Life): Taps;
  /** Changes an interface of the node, or adds it. This survives a reboot. */
  override(node: number, name: string, fields: Partial<Interface>): void;
  /** The models of one daemon. */
  modelsOf(node: number, life: Life): { readonly network: HostNetwork; readonly guests: GuestNetworks };
  /** `ip link set dev PORT master BRIDGE up`. */
  ip(node: number): Program;
}

const WORKING = { flags: ['UP', 'LOWER_UP'], addresses: [] };

/** Reads the attribute `bridge`, as in `<simguest name="web" bridge="br0"/>`. */
export function configuredBridge(service: ServiceConfig): string | undefined {
  return startOrder(service).flatMap(({ attributes }) => attributes['bridge'] ?? [])[0];
}

export function createBridges({
  config,
  timeline,
  network,
  bridgeOf,
  reachesNeighbor,
  isActive,
}: BridgeParts): Bridges {
  const guests = config.services.flatMap((service, index) => {
    const bridge = bridgeOf(service);
    return bridge === undefined ? [] : [{ service: service.id, bridge, port: `vnet${index}` }];
  });
  const bridges = [...new Set(guests.map(({ bridge }) => bridge))];
  const detached = new Set<string>();
  const restarting = new Set<number>();
  const filtering = new Map<number, true | 'selective'>();
  const withoutUplinks = new Set<number>();
  const generations = new Map<number, number>();
  const unreadable = new Set<number>();
  const overrides = new Map<number, Map<string, Partial<Interface>>>();
  const linkOf = (bridge: string): number => Number(bridge.slice('br'.length));

  const observers = new Set<() => void>();
  network.onChange(changed);

  function changed(): void {
    for (const observer of observers) observer();
  }

  /** An interface that is down reports no carrier, just like an unplugged one. */
  function isPlugged(node: number, link: number): boolean {
    return !['down', 'no-carrier'].includes(network.interfaces.modeOf(node, link));
  }

  function hasCarrier(node: number, bridge: string): boolean {
    return !withoutUplinks.has(node) && isPlugged(node, linkOf(bridge));
  }

  function interfacesOf(node: number): Interfaces | undefined {
    if (unreadable.has(node)) return undefined;
    const all = new Map<string, Interface>();
    const put = (name: string, fields: Partial<Interface>): void =>
      void all.set(name, { ...(all.get(name) ?? { name, ...WORKING }), ...fields });
    const exists = !restarting.has(node);
    for (const bridge of exists ? bridges : []) {
      put(bridge, { kind: 'bridge' });
      put(`eth${linkOf(bridge)}`, {
        ...(!withoutUplinks.has(node) && { master: bridge }),
        ...(!hasCarrier(node, bridge) && { flags: ['UP'] }),
      });
    }
    for (const { service, bridge, port } of guests.filter((guest) => isActive(guest.service, node)))
      put(port, { kind: 'tun', ...(exists && !detached.has(`${service}@${node}`) && { master: bridge }) });
    for (const [name, fields] of overrides.get(node) ?? []) put(name, fields);
    return [...all.values()];
  }

  function modelsOf(node: number, life: Life): ReturnType<Bridges['modelsOf']> {
    const listeners: (() => void)[] = [];
    const onChange = (listener: () => void): void => void listeners.push(listener);
    let current = interfacesOf(node);
    const read = (): void => {
      const before = current;
      current = interfacesOf(node);
      if (!sameJson(before, current)) for (const listener of listeners) listener();
    };
    // The event may precede the end of the change.
    const observer = (): void => void timeline.after(0, read, life);
    observers.add(observer);
    life.onEnd(() => observers.delete(observer));
    return {
      network: {
        current: () => current,
        refresh: async () => read(),
        onChange,
        carrier(host) {
          const place = network.find({ host, port: PORT });
          return place?.node === node ? isPlugged(node, place.link) : undefined;
        },
        interfaceOf: (host) => ({
          name: `br${network.find({ host, port: PORT })?.link}`,
          ...(network.hostMtu !== undefined && { mtu: network.hostMtu }),
        }),
      },
      guests: {
        known: () => networked(node),
        onChange,
        current: async (name) => networked(node).find((guest) => guest.name === name)?.interfaces ?? [],
      },
    };
  }

  function networked(node: number): readonly NetworkedGuest[] {
    return guests.map(({ service, bridge, port }) => ({
      name: service,
      service,
      interfaces: [
        { network: bridge, ...(isActive(service, node) && { port: { name: port, isRestricted: false } }) },
      ],
    }));
  }

  /** The host's address is on the bridge, so it disappears with the bridge. An unplugged cable stays unplugged. */
  function setAddresses(node: number, from: 'up' | 'no-address', to: 'up' | 'no-address'): void {
    for (const link of bridges.map(linkOf))
      if (network.interfaces.modeOf(node, link) === from) network.interfaces.become(node, link, to);
    network.hostChanged();
  }

  return {
    reaches(service, node) {
      const bridge = guests.find((guest) => guest.service === service)?.bridge;
      if (bridge === undefined || !isActive(service, node)) return isActive(service, node);
      return (
        hasCarrier(node, bridge) &&
        !restarting.has(node) &&
        filtering.get(node) !== true &&
        !detached.has(`${service}@${node}`)
      );
    },
    restart(node, ms) {
      if (bridges.length === 0 || restarting.has(node)) return false;
      restarting.add(node);
      generations.set(node, (generations.get(node) ?? 0) + 1);
      setAddresses(node, 'up', 'no-address');
      timeline.after(ms, () => {
        restarting.delete(node);
        for (const { service } of guests) detached.add(`${service}@${node}`);
        setAddresses(node, 'no-address', 'up');
      });
      return true;
    },
    activeChanged(service, node) {
      detached.delete(`${service}@${node}`);
      if (guests.length > 0) changed();
    },
    setFiltering: (node, drops) => void (drops ? filtering.set(node, drops) : filtering.delete(node)),
    setUplinks(node, areAttached) {
      withoutUplinks[areAttached ? 'delete' : 'add'](node);
      changed();
    },
    setReadable(node, isReadable) {
      unreadable[isReadable ? 'delete' : 'add'](node);
      changed();
    },
    override(node, name, fields) {
      overrides.getOrInsert(node, new Map()).set(name, fields);
      changed();
    },
    iptablesSave: (node) => (run) => {
      const rule = filtering.get(node) === true ? '' : '-A FORWARD -d 10.0.0.0/8 -j ACCEPT\n';
      run.exit(0, filtering.has(node) ? `*filter\n:FORWARD DROP [0:0]\n${rule}COMMIT\n` : '');
    },
    taps: simulateTaps({
      generation: (node) => generations.get(node) ?? 0,
      filters: (node) => filtering.has(node),
      passes: (from, to, bridge) => network.passes(from, to, linkOf(bridge)),
      repliesToArp: (node, bridge, ip) => hasCarrier(node, bridge) && reachesNeighbor(node, ip),
    }),
    modelsOf,
    ip: (node) => (run) => {
      const [, , , port, , bridge] = run.command.args;
      const guest = guests.find((one) => one.port === port && one.bridge === bridge);
      if (guest === undefined || restarting.has(node)) return run.exit(1, '', 'Device does not exist');
      detached.delete(`${guest.service}@${node}`);
      changed();
      run.exit(0);
    },
  };
}
