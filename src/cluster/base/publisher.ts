/**
 * Publishes this member's facts by reporting each to the coordinator until the ledger matches. A fact therefore survives
 * a lost report and the end of a view.
 */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { newRecords } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import { type ClusterRpc, factReport } from './cluster-rpc.ts';
import type { Fact } from './fact.ts';

export interface PublisherDeps extends Pick<ClusterRpc, 'sendReport'> {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly epoch: () => Epoch | undefined;
  readonly ledger: () => Ledger;
  readonly committed: () => Ledger;
  /** Whether a change of the record can change a fact. */
  readonly isInput: (key: string) => boolean;
  readonly changeWithin: (longest: Millis) => Promise<void>;
}

export interface Publication {
  /** Must be called when the value has changed. */
  update(): void;
  /** Also waits briefly until all members have stored the value. */
  flush(): Promise<void>;
  stop(): void;
}

export interface Publisher {
  add<T>(fact: Fact<T>, source: () => T | undefined): Publication;
  /** Must be called when the ledger or the view has changed, after the sources have seen that change. */
  follow(): void;
  stop(): void;
}

const RETRY_MS: Millis = 1_000;
/** Each accepted report is a write on all members, so one that is never stored as it was sent is repeated rarely. */
const QUICK_REPEATS = 5;
const SLOW_RETRY_MS: Millis = 60_000;
const FLUSH_MS: Millis = 2_000;

export function createPublisher(deps: PublisherDeps): Publisher {
  const { self, clock } = deps;
  const all = new Set<Publication>();
  /** The publications that had nothing to send at their last update. */
  const settled = new Set<Publication>();
  let last: { readonly epoch: Epoch | undefined; readonly ledger: Ledger } | undefined;

  /** `source` returns the current value, or undefined while there is nothing to publish. */
  function add<T>(fact: Fact<T>, source: () => T | undefined): Publication {
    let isSending = false;
    /** The last report sent. It is not repeated immediately, because its stored form may never compare equal. */
    let lastSent: string | undefined;
    let accepted = { text: '', times: 0 };
    let cancelRetry: Cancel = () => {};

    function unstored(ledger: Ledger): T | undefined {
      const current = all.has(publication) && deps.epoch() !== undefined ? source() : undefined;
      if (current === undefined) return undefined;
      const value = fact.normalize(current);
      return fact.isStored(ledger, self, value) ? undefined : value;
    }

    function update(): void {
      settled.delete(publication);
      const epoch = deps.epoch();
      if (epoch === undefined || isSending) return;
      const value = unstored(deps.ledger());
      if (value === undefined) {
        if (accepted.times >= QUICK_REPEATS) lastSent = undefined;
        accepted.times = 0;
        settled.add(publication);
        return;
      }
      const report = factReport(epoch, fact.key(self), value);
      const text = JSON.stringify(report);
      if (text === lastSent) return;
      lastSent = text;
      isSending = true;
      void deps.sendReport(report).then((isAccepted) => {
        isSending = false;
        accepted = { text, times: (text === accepted.text ? accepted.times : 0) + Number(isAccepted) };
        cancelRetry();
        if (!all.has(publication)) return;
        cancelRetry = clock.after(accepted.times < QUICK_REPEATS ? RETRY_MS : SLOW_RETRY_MS, () => {
          lastSent = undefined;
          update();
        });
      });
    }

    const publication: Publication = {
      update,
      async flush() {
        update();
        const end = clock.now() + FLUSH_MS;
        while (unstored(deps.committed()) !== undefined && clock.now() < end)
          await deps.changeWithin(end - clock.now());
      },
      stop() {
        all.delete(publication);
        cancelRetry();
      },
    };
    all.add(publication);
    return publication;
  }

  return {
    add,
    follow() {
      const now = { epoch: deps.epoch(), ledger: deps.ledger() };
      const isAffected =
        last === undefined ||
        !sameEpoch(last.epoch, now.epoch) ||
        newRecords(last.ledger, now.ledger).some(({ key }) => deps.isInput(key));
      last = now;
      for (const one of all) if (isAffected || !settled.has(one)) one.update();
    },
    stop() {
      for (const one of all) one.stop();
    },
  };
}
