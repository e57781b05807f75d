/** Composes this node's heartbeats. */
import type { Clock, Kernel } from '#src/host/ports.ts';
import { OWN_ABILITIES } from '#src/wire/abilities.ts';
import type { Heartbeat, HeartbeatState } from '#src/wire/types.ts';
import { VERSION } from '#src/wire/version.ts';
import type { Agreement } from './agreement.ts';
import { createCarriers } from './carriers.ts';
import type { Echoing } from './echoes.ts';
import type { Health } from './heartbeats.ts';
import { createMtus } from './mtus.ts';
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
    readonly feedsBmc: boolean;
    readonly configVersion: number;
    /** Fingerprints of the keys that this node accepts. */
    readonly keys: readonly number[];
    readonly agreement: Agreement;
    readonly echoing: Echoing;
  };
}

export function createOwnHeartbeat({ self, links, kernel, clock, now }: OwnHeartbeatDeps) {
  const carriers = createCarriers(kernel, links, clock);
  const mtus = createMtus(kernel, links, clock);
  return (link: number, sequence: number, health: Health): Heartbeat => {
    const { state, ready, toLeave, feedsBmc, configVersion, keys, agreement, echoing } = now();
    return {
      sender: self.id,
      incarnation: self.incarnation,
      sequence,
      link,
      state,
      ready,
      toLeave,
      feedsBmc,
      view: agreement.activeView?.epoch,
      highestEpoch: agreement.highestEpoch,
      unstored: agreement.unstored(),
      configVersion,
      echoes: echoing.echoes(link, clock.now()),
      ...health,
      carriers: carriers(),
      keys,
      mtus: mtus(),
      version: VERSION,
      abilities: OWN_ABILITIES,
      wall: clock.wall(),
    };
  };
}
