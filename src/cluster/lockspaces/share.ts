/** Sends the lockspace status to the other members, because only the coordinator sees the state of all nodes. */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { Member } from '#src/membership/types.ts';
import { NOTHING_SHOWN, type ShownLockspaces } from './shown.ts';

export interface ShareDeps {
  /** The other members of the view. */
  readonly members: readonly Member[];
  /** Resolves with whether the member received the status. Never rejects. */
  readonly sendReport: (member: Member, shown: ShownLockspaces) => Promise<boolean>;
  readonly clock: Clock;
}

export interface Share {
  /** Sends a changed status to each member, retrying until it replies. */
  show(next: ShownLockspaces): void;
  stop(): void;
}

const RETRY_MS: Millis = 1_000;

export function createShare({ members, sendReport, clock }: ShareDeps): Share {
  const nothing = JSON.stringify(NOTHING_SHOWN);
  const busy = new Set<Member>();
  /** The last status that each member received. */
  const delivered = new Map<Member, string>();
  let shown = NOTHING_SHOWN;
  let text = nothing;
  let isOver = false;

  async function follow(member: Member): Promise<void> {
    busy.add(member);
    while (!isOver && (delivered.get(member) ?? nothing) !== text) {
      const sent = text;
      if (await sendReport(member, shown)) delivered.set(member, sent);
      else await pause(clock, RETRY_MS);
    }
    busy.delete(member);
  }

  return {
    show(next) {
      shown = next;
      text = JSON.stringify(next);
      for (const member of members) if (!busy.has(member)) void follow(member);
    },
    stop() {
      isOver = true;
    },
  };
}
