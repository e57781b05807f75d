/**
 * Simulates the guests' networks. The bridge `brN` of a host has the uplink `ethN`, which is the host's interface on
 * heartbeat link N (interfaces.ts). A daemon reads all of this from sysfs, as on a real host.
 */
import type { Millis, Taps } from '#src/base/ports.ts';
import type { GuestNetworks, NetworkedGuest } from '#src/cluster/base/node-deps.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { Network } from './network.ts';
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
  iptablesSave(node: number): Program;
  taps(node: number, life: Life): Taps;
  guestsOn(node: number): GuestNetworks;
  /** The node's files in /sys/class/net, by path. */
  sysfs(node: number): ReadonlyMap<string, string>;
  /** `ip link set dev PORT master BRIDGE up`. */
  ip(node: number): Program;
}

export const NET_DIRECTORY = '/sys/class/net';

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
  const linkOf = (bridge: string): number => Number(bridge.slice('br'.length));

  function hasCarrier(node: number, bridge: string): boolean {
    const mode = network.interfaces.modeOf(node, linkOf(bridge));
    return !withoutUplinks.has(node) && mode !== 'down' && mode !== 'no-carrier';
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
    activeChanged: (service, node) => void detached.delete(`${service}@${node}`),
    setFiltering: (node, drops) => void (drops ? filtering.set(node, drops) : filtering.delete(node)),
    setUplinks: (node, areAttached) => void withoutUplinks[areAttached ? 'delete' : 'add'](node),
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
    guestsOn: (node) => ({
      known: () => networked(node),
      current: async (name) => networked(node).find((guest) => guest.name === name)?.interfaces ?? [],
    }),
    sysfs(node) {
      const files = new Map<string, string>();
      const put = (path: string, text = ''): void => void files.set(`${NET_DIRECTORY}/${path}`, text);
      const exists = !restarting.has(node);
      for (const bridge of exists ? bridges : []) {
        const uplink = `eth${linkOf(bridge)}`;
        put(`${uplink}/carrier`, hasCarrier(node, bridge) ? '1' : '0');
        put(`${bridge}/carrier`, '1');
        put(`${bridge}/ifindex`);
        // A directory exists only through its files, so a container's port replaces a missing uplink.
        put(`${bridge}/brif/${withoutUplinks.has(node) ? 'veth0' : uplink}`);
      }
      for (const { service, bridge, port } of guests.filter((guest) => isActive(guest.service, node))) {
        put(`${port}/tun_flags`);
        put(`${port}/ifindex`);
        if (!exists || detached.has(`${service}@${node}`)) continue;
        put(`${port}/master`);
        put(`${bridge}/brif/${port}`);
      }
      return files;
    },
    ip: (node) => (run) => {
      const [, , , port, , bridge] = run.command.args;
      const guest = guests.find((one) => one.port === port && one.bridge === bridge);
      if (guest === undefined || restarting.has(node)) return run.exit(1, '', 'Device does not exist');
      detached.delete(`${guest.service}@${node}`);
      run.exit(0);
    },
  };
}
