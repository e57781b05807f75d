/** Keeps track of the host interfaces that each guest uses, from the definitions that the synchronizer reads. */
import { sameJson } from '#src/base/json.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import type { GuestNetworks, NetworkedGuest } from '#src/cluster/base/node-deps.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import { domainInterfaces, interfaceOfNetwork } from '#src/libvirt/guest-interfaces.ts';
import { readGuest } from '#src/libvirt/read-guest.ts';
import { type GuestPorts, libvirtOf } from '#src/preflight/guests/local-definition.ts';

export interface GuestNetworksDeps {
  readonly ports: GuestPorts & { readonly clock: Clock };
  readonly guests: () => ReadonlyMap<string, KeptGuest>;
  /** See GuestManager.definitionOf. */
  readonly definitionOf: (guest: KeptGuest['resource']) => Promise<string | undefined>;
}

export interface TrackedNetworks extends GuestNetworks {
  /** `live` is the guest's XML if it runs on this host. Never rejects. */
  update(guest: string, live: string | undefined): Promise<void>;
}

/** How long the interface of a libvirt network is cached, because each query starts virsh. Each complete reading of the guests renews it. */
const NETWORK_CACHE_MS: Millis = 4 * 60_000;

export function createGuestNetworks({ ports, guests, definitionOf }: GuestNetworksDeps): TrackedNetworks {
  const known = new Map<string, NetworkedGuest>();
  const latest = new Map<string, object>();
  const listeners: (() => void)[] = [];
  const resolved = new Map<string, { readonly at: Millis; readonly name: Promise<string | undefined> }>();

  function resolve(network: string, { resource }: KeptGuest): Promise<string | undefined> {
    const cached = resolved.get(network);
    const at = ports.clock.now();
    if (cached !== undefined && at - cached.at < NETWORK_CACHE_MS) return cached.name;
    const name = libvirtOf(ports, resource.attributes).then(async (virsh) => {
      const answer = await virsh(['net-dumpxml', '--network', network]);
      if (answer.kind === 'done') return interfaceOfNetwork(answer.stdout);
      return answer.kind === 'silent' ? cached?.name : undefined;
    });
    resolved.set(network, { at, name });
    return name;
  }

  function record(name: string, guest: NetworkedGuest | undefined): void {
    if (sameJson(guest, known.get(name))) return;
    if (guest === undefined) known.delete(name);
    else known.set(name, guest);
    for (const listener of listeners) listener();
  }

  return {
    known: () => [...known.values()],
    onChange: (listener) => void listeners.push(listener),
    async update(name, live) {
      const guest = guests().get(name);
      if (guest === undefined) {
        latest.delete(name);
        return record(name, undefined);
      }
      const mine = {};
      latest.set(name, mine);
      const xml = live ?? (await definitionOf(guest.resource));
      if (xml === undefined) return;
      const { interfaces, networks } = domainInterfaces(xml);
      const names = await Promise.all(networks.map((network) => resolve(network, guest)));
      const more = names.flatMap((network) => (network === undefined ? [] : [{ network }]));
      if (latest.get(name) === mine)
        record(name, { name, service: guest.service, interfaces: [...interfaces, ...more] });
    },
    async current(name) {
      const local = await readGuest(
        await libvirtOf(ports, guests().get(name)?.resource.attributes ?? {}),
        name,
      );
      if (local.kind === 'silent') return undefined;
      return local.kind === 'known' && local.live !== undefined
        ? domainInterfaces(local.live).interfaces
        : [];
    },
  };
}
