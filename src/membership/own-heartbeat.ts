/** Composes this node's heartbeats. */
import type { Clock, Kernel, Millis } from '#src/base/ports.ts';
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
  readonly kernel: Pick<Kernel, 'carrier' | 'mtu'> | undefined;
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

export function createOwnHeartbeat({ self, links, kernel, clock, now }: OwnHeartbeatDeps) {
  const carriers = createCarriers(kernel, links, clock);
  const mtus = createMtus(kernel, links, clock);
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
      carriers: carriers(),
      keys,
      mtus: mtus(),
      version: VERSION,
      ...(BUNDLED_COMMIT ? { commit: BUNDLED_COMMIT } : {}),
      abilities: OWN_ABILITIES,
      wall: clock.wall(),
      race,
      ...network,
    };
  };
}

/** Each check reads several kernel files, which is too expensive for every keepalive. */
const CARRIER_INTERVAL_MS: Millis = 1_000;

/**
 * Returns a reader for the carrier state of each link, cached for CARRIER_INTERVAL_MS. Heartbeats include the states
 * because only the node with the unplugged cable can detect it.
 */
function createCarriers(
  kernel: Pick<Kernel, 'carrier'> | undefined,
  links: readonly HeartbeatLink[],
  clock: Pick<Clock, 'now'>,
): () => readonly Carrier[] {
  let carriers: readonly Carrier[] = [];
  let checkedAt = -Infinity;
  return () => {
    if (kernel === undefined || clock.now() - checkedAt < CARRIER_INTERVAL_MS) return carriers;
    checkedAt = clock.now();
    carriers = links.map(({ local }) => {
      const has = kernel.carrier(local.host);
      return has === undefined ? 'unknown' : has ? 'up' : 'down';
    });
    return carriers;
  };
}

/** An MTU changes only when an administrator changes it. */
const MTU_INTERVAL_MS: Millis = 5_000;

/** Returns a reader for the MTU of each link. An unknown MTU is 0, and the list is empty if none is known. */
function createMtus(
  kernel: Pick<Kernel, 'mtu'> | undefined,
  links: readonly HeartbeatLink[],
  clock: Pick<Clock, 'now'>,
): () => readonly number[] {
  let mtus: readonly number[] = [];
  let checkedAt = -Infinity;
  return () => {
    if (kernel === undefined || clock.now() - checkedAt < MTU_INTERVAL_MS) return mtus;
    checkedAt = clock.now();
    const found = links.map(({ local }) => kernel.mtu(local.host) ?? 0);
    mtus = found.some((mtu) => mtu > 0) ? found : [];
    return mtus;
  };
}
