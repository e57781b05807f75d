/** Sends this node's results to the core, with far fewer requests and ledger writes than checks and trials. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { GuestTrial } from '#src/cluster/ledger/trial-records.ts';
import type { StandbyReport } from '#src/cluster/reporter/standby.ts';

export interface TrialPublisherDeps {
  readonly clock: Clock;
  readonly send: (report: StandbyReport) => void;
}

export interface TrialPublisher {
  checked(guest: string, findings: readonly GuestFinding[]): void;
  /** If only the times of the trials have changed, they are published later unless `isRequested` is set. */
  offer(guests: readonly GuestTrial[], isRequested?: boolean): void;
  offered(): readonly GuestTrial[];
  stop(): void;
}

const TIMES_EVERY: Millis = 30 * 60_000;
/** One fault of the host often changes the findings of all guests. */
const GATHER: Millis = 500;

export function createTrialPublisher({ clock, send }: TrialPublisherDeps): TrialPublisher {
  const unfit = new Map<string, readonly GuestFinding[]>();
  let trials: readonly GuestTrial[] | undefined;
  let offeredAt = 0;
  let timer: Cancel | undefined;
  const withoutTimes = (guests: readonly GuestTrial[]): unknown => guests.map((one) => ({ ...one, at: 0 }));

  function flush(): void {
    timer?.();
    timer = undefined;
    if (trials !== undefined)
      send({ trials, unfit: [...unfit].map(([guest, findings]) => ({ guest, findings })) });
  }

  return {
    checked(guest, findings) {
      if (sameJson(findings, unfit.get(guest) ?? [])) return;
      if (findings.length === 0) unfit.delete(guest);
      else unfit.set(guest, findings);
      timer ??= clock.after(GATHER, flush);
    },
    offer(guests, isRequested = false) {
      const isSame = trials !== undefined && sameJson(withoutTimes(guests), withoutTimes(trials));
      if (isSame && !isRequested && clock.now() - offeredAt < TIMES_EVERY) return;
      trials = guests;
      offeredAt = clock.now();
      if (isRequested || timer === undefined) flush();
    },
    offered: () => trials ?? [],
    stop: () => timer?.(),
  };
}
