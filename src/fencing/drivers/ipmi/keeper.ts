/** Holds open sessions with a BMC while its node may have to be fenced. At all other times each is closed after its call. */
import type { Cancel, Datagrams, Millis } from '#src/host/ports.ts';
import type { BmcSession } from './lan/bmc-session.ts';
import { perDaemon } from './memory.ts';
import type { IpmiSettings } from './settings.ts';

export interface Live {
  readonly kind: 'live';
  readonly session: BmcSession;
  /** How long its login took. */
  readonly loginMs: Millis;
}

export interface Keeper {
  /** Sessions are kept until the returned function is called, by all who hold. */
  hold(): Cancel;
  /** Whether another session should be opened ahead. */
  readonly wantsMore: boolean;
  /** The session that is next to be taken. */
  readonly next: Live | undefined;
  /** A login ahead that is under way; its session is kept by the time this resolves. */
  opening: Promise<unknown> | undefined;
  take(): Live | undefined;
  /** Keeps the session if it is wanted, and closes it otherwise. */
  keep(live: Live): void;
  /** The order has left: what is kept serves the readings after it, and nothing more is opened ahead. */
  ordered(): void;
  closeAll(): void;
}

/** One for the order and the first reading, one for the second reading. */
const MOST = 2;

function createKeeper(): Keeper {
  const idle: Live[] = [];
  const holds = new Set<object>();
  let isOrdered = false;
  const closeAll = (): void => {
    for (const { session } of idle.splice(0)) session.close();
  };
  const hasRoom = (): boolean => holds.size > 0 && idle.length < MOST;
  return {
    hold() {
      const mine = {};
      holds.add(mine);
      isOrdered = false;
      return () => {
        if (holds.delete(mine) && holds.size === 0) closeAll();
      };
    },
    get wantsMore() {
      return hasRoom() && !isOrdered;
    },
    get next() {
      return idle[0];
    },
    opening: undefined,
    take: () => idle.shift(),
    keep(live) {
      if (hasRoom()) idle.push(live);
      else live.session.close();
    },
    ordered() {
      isOrdered = true;
    },
    closeAll,
  };
}

const keepers = perDaemon(createKeeper);

/** A session serves only the very login with which it was opened. */
export function keeperOf(datagrams: Datagrams, settings: IpmiSettings): Keeper {
  return keepers(datagrams, JSON.stringify(settings));
}
