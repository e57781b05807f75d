/**
 * Publishes a fact about this member by reporting it to the coordinator until the ledger matches. The fact therefore
 * survives a lost report and the end of a view.
 */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { Epoch } from '#src/membership/types.ts';
import type { Request } from '#src/wire/frames.ts';

/** Sends a report to the coordinator. Resolves with false on failure. */
export type SendReport = (report: Extract<Request, { type: 'report' }>) => Promise<boolean>;

export interface PublisherDeps<Fact> {
  /** The key of the ledger record. */
  readonly key: string;
  /** The current value of the fact. Undefined while there is nothing to publish. */
  readonly fact: () => Fact | undefined;
  readonly isStored: (fact: Fact) => boolean;
  /** Epoch of the active view; undefined while there is none. */
  readonly epoch: () => Epoch | undefined;
  readonly sendReport: SendReport;
  readonly clock: Clock;
}

export interface Publisher {
  /** Call this when the fact, the ledger or the view has changed. */
  follow(): void;
  stop(): void;
}

const RETRY_MS: Millis = 1_000;
/** Each accepted report is a write on all members, so one that is never stored as it was sent is repeated rarely. */
const QUICK_REPEATS = 5;
const SLOW_RETRY_MS: Millis = 60_000;

export function createPublisher<Fact>(deps: PublisherDeps<Fact>): Publisher {
  let sending = false;
  let stopped = false;
  /** The last report sent. It is not repeated immediately, because its stored form may never compare equal. */
  let lastSent: string | undefined;
  let accepted = { text: '', times: 0 };
  let cancelRetry: Cancel = () => {};

  function follow(): void {
    const epoch = deps.epoch();
    const fact = deps.fact();
    if (epoch === undefined || fact === undefined || sending || stopped) return;
    if (deps.isStored(fact)) {
      if (accepted.times >= QUICK_REPEATS) lastSent = undefined;
      accepted.times = 0;
      return;
    }
    const report = factReport(epoch, deps.key, fact);
    const text = JSON.stringify(report);
    if (text === lastSent) return;
    lastSent = text;
    sending = true;
    void deps.sendReport(report).then((isAccepted) => {
      sending = false;
      accepted = { text, times: (text === accepted.text ? accepted.times : 0) + Number(isAccepted) };
      cancelRetry();
      if (stopped) return;
      cancelRetry = deps.clock.after(accepted.times < QUICK_REPEATS ? RETRY_MS : SLOW_RETRY_MS, () => {
        lastSent = undefined;
        follow();
      });
    });
  }

  return {
    follow,
    stop() {
      stopped = true;
      cancelRetry();
    },
  };
}

/** Encodes a fact as a report. The protocol has no message for facts, so the key takes the place of a service ID. */
export function factReport(epoch: Epoch, key: string, fact: unknown): Parameters<SendReport>[0] {
  return { type: 'report', epoch, service: key, resource: '', reason: JSON.stringify(fact) };
}
