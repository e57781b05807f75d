/** The fields of this node's heartbeats that come from its host, its ledger and its delegate. */
import type { HostNetwork } from '#src/base/ports.ts';
import { OWN_ABILITIES } from '#src/wire/abilities.ts';
import type { Carrier, Heartbeat } from '#src/wire/types.ts';
import { BUNDLED_COMMIT, VERSION } from '#src/wire/version.ts';
import type { Agreement } from './agreement.ts';
import type { MembershipDeps } from './membership-types.ts';

export function ownFacts(
  { self, config, delegate, ports: { clock, network } }: MembershipDeps,
  agreement: Agreement,
): Omit<Heartbeat, 'link' | 'sequence' | 'state' | 'ready' | 'configVersion' | 'echoes' | 'pausedMs'> {
  const mtus = config.links.map(({ local }) => network?.interfaceOf(local.host)?.mtu ?? 0);
  return {
    sender: self.id,
    incarnation: self.incarnation,
    toLeave: delegate.toLeave(),
    disksDown: delegate.disksDown(),
    feedsBmc: delegate.feedsBmc(),
    unfedLimit: config.unfedLimit,
    lacksWitness: delegate.lacksWitness(),
    race: delegate.raceTerms(),
    contained: agreement.isWithdrawn,
    view: agreement.activeView?.epoch,
    highestEpoch: agreement.highestEpoch,
    unstored: agreement.unstored(),
    diskFull: agreement.disk.isFull,
    // Only the node with the unplugged cable can detect it.
    carriers: network === undefined ? [] : config.links.map(({ local }) => carrierOf(network, local.host)),
    mtus: mtus.some((mtu) => mtu > 0) ? mtus : [],
    version: VERSION,
    ...(BUNDLED_COMMIT ? { commit: BUNDLED_COMMIT } : {}),
    abilities: OWN_ABILITIES,
    wall: clock.wall(),
  };
}

function carrierOf(interfaces: HostNetwork, address: string): Carrier {
  const has = interfaces.carrier(address);
  return has === undefined ? 'unknown' : has ? 'up' : 'down';
}
