/** Keeps BMC sessions open while a node may have to be fenced. Otherwise, each session is closed after its call. */
import type { Cancel, Datagrams, Millis } from '#src/base/ports.ts';
import { perDaemon } from '#src/fencing/drivers/per-daemon.ts';
import type { BmcSession } from './lan/bmc-session.ts';
import type { IpmiSettings } from './settings.ts';

export interface Live {
  readonly kind: 'live';
  readonly session: BmcSession;
  /** The duration of the login. */
  readonly loginMs: Millis;
  readonly privilege: string;
}

export interface Keeper {
  /** Keeps sessions open until every holder has called its returned function. */
  hold(): Cancel;
  /** Whether another session should be opened in advance. */
  readonly wantsMore: boolean;
  /** The session that `take` would return. */
  readonly next: Live | undefined;
  /** An advance login in progress. Its session has been stored by the time this resolves. */
  opening: Promise<unknown> | undefined;
  take(): Live | undefined;
  /** Keeps the session if it is needed, and closes it otherwise. */
  keep(live: Live): void;
  /** Called when the power command is sent. The sessions already open are used for the readings; no more are opened. */
  ordered(): void;
  closeAll(): void;
}

/** One session is for the command and the first reading, and one is for the second reading. */
const MAX_SESSIONS = 2;

function createKeeper(): Keeper {
  const idle: Live[] = [];
  const holds = new Set<object>();
  let isOrdered = false;
  const closeAll = (): void => {
    for (const { session } of idle.splice(0)) session.close();
  };
  const hasRoom = (): boolean => holds.size > 0 && idle.length < MAX_SESSIONS;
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

/** A session is only reused with exactly the settings that opened it. */
export function keeperOf(datagrams: Datagrams, settings: IpmiSettings): Keeper {
  return keepers(datagrams, JSON.stringify(settings));
}
