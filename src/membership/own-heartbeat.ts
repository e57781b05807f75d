/** Composes this node's heartbeats. */
import type { Clock, HostNetwork, Millis } from '#src/base/ports.ts';
import { OWN_ABILITIES } from '#src/wire/abilities.ts';
import type { Carrier, Heartbeat, HeartbeatState } from '#src/wire/types.ts';
import { BUNDLED_COMMIT, VERSION } from '#src/wire/version.ts';
import type { Agreement } from './agreement.ts';
import type { Echoing } from './echoes.ts';
import type { Health } from './heartbeats.ts';
import type { HeartbeatLink, Member } from './types.ts';

export interface OwnHeartbeatDeps {
  readonly self: Member;
  readonly links: readonly HeartbeatLink[];
  readonly interfaces: HostNetwork | undefined;
  readonly clock: Clock;
  /** Values that change while the daemon runs. */
  readonly now: () => {
    readonly state: HeartbeatState;
    readonly ready: boolean;
    readonly toLeave: boolean;
    readonly disksDown: Heartbeat['disksDown'];
    readonly feedsBmc: boolean;
    readonly unfedLimit: Millis | undefined;
    readonly lacksWitness: boolean;
    readonly unwritable: boolean;
    readonly servesNothing: boolean;
    readonly race: Heartbeat['race'];
    readonly configVersion: number;
    /** Fingerprints of the keys that this node accepts. */
    readonly keys: readonly number[];
    readonly agreement: Agreement;
    readonly echoing: Echoing;
    readonly network: Pick<Heartbeat, 'blocked' | 'firewall'>;
  };
}

export function createOwnHeartbeat({ self, links, interfaces, clock, now }: OwnHeartbeatDeps) {
  return (link: number, sequence: number, health: Health): Heartbeat => {
    const {
      state,
      ready,
      toLeave,
      disksDown,
      feedsBmc,
      unfedLimit,
      lacksWitness,
      unwritable,
      servesNothing,
      configVersion,
      keys,
      agreement,
      echoing,
      network,
      race,
    } = now();
    const mtus = links.map(({ local }) => interfaces?.interfaceOf(local.host)?.mtu ?? 0);
    return {
      sender: self.id,
      incarnation: self.incarnation,
      sequence,
      link,
      state,
      ready,
      toLeave,
      disksDown,
      feedsBmc,
      unfedLimit,
      lacksWitness,
      contained: agreement.isWithdrawn,
      view: agreement.activeView?.epoch,
      highestEpoch: agreement.highestEpoch,
      unstored: agreement.unstored(),
      unwritable,
      servesNothing,
      diskFull: agreement.disk.isFull,
      configVersion,
      echoes: echoing.echoes(link, clock.now()),
      ...health,
      // Only the node with the unplugged cable can detect it.
      carriers: interfaces === undefined ? [] : links.map(({ local }) => carrierOf(interfaces, local.host)),
      keys,
      mtus: mtus.some((mtu) => mtu > 0) ? mtus : [],
      version: VERSION,
      ...(BUNDLED_COMMIT ? { commit: BUNDLED_COMMIT } : {}),
      abilities: OWN_ABILITIES,
      wall: clock.wall(),
      race,
      ...network,
    };
  };
}

function carrierOf(interfaces: HostNetwork, address: string): Carrier {
  const has = interfaces.carrier(address);
  return has === undefined ? 'unknown' : has ? 'up' : 'down';
}
