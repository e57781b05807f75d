/**
 * Publishes the results of the standby checks (reporting/trials). While the checks are not running, it publishes every
 * guest as unknown instead, so that no node relies on an outdated success or fault.
 */

import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { unchecked } from '#src/cluster/ledger/fitness-records.ts';
import { lastTrials, TRIALS, type TrialsRecord } from '#src/cluster/ledger/trial-records.ts';
import { StandbyReport } from '#src/cluster/reporter/standby.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Member } from '#src/membership/types.ts';
import { isEligible } from './standby-rules.ts';

export interface StandbyResultsDeps extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'publisher'> {
  readonly self: Member;
  readonly checked: (unfit: StandbyReport['unfit']) => void;
  /** See sweepStandIn. */
  readonly sweep: (mayRetry: () => boolean) => Promise<void>;
}

export interface StandbyResults {
  /** Replaces all results. Throws if the report is invalid. */
  accept(given: StandbyReport): void;
  /** Must be called when the checks have stopped. It also removes their stand-in. */
  withdraw(): void;
  /** A new trial must wait for this, because the removal would destroy its stand-in too. */
  swept(): Promise<void>;
  start(): void;
  /** Must be called when the configuration has changed. */
  follow(): void;
  stop(): void;
}

/** After its first minute, a daemon without a record is assumed to be ready. */
const FIRST_REPORT: Millis = 45_000;
const STOPPED = [unchecked('the checks of the guests are not running')];

export function createStandbyResults(deps: StandbyResultsDeps): StandbyResults {
  const { self, config, ledger } = deps;
  let state: 'off' | 'waiting' | 'running' | 'withdrawn' = 'off';
  let record: TrialsRecord | undefined;
  let publishedFor: ClusterConfig | undefined;
  let sweeping = Promise.resolve();
  let timer: Cancel = () => {};

  // A cluster that has never had a guest needs no record.
  const published = deps.publisher.add(TRIALS, () =>
    guestsOf(config()).size > 0 || ledger().has(TRIALS.key(self.id)) ? record : undefined,
  );

  function publish(next: typeof state, { trials, unfit }: StandbyReport): void {
    timer();
    state = next;
    publishedFor = config();
    record = { incarnation: self.incarnation, guests: trials };
    published.update();
    deps.checked(unfit);
  }

  /** This includes the guests that run here, so that a move or a failover needs no new report. */
  function publishUnknown(): void {
    const guests = [...guestsOf(config()).keys()].filter((guest) => isEligible(config(), guest, self.id));
    const last = new Map((record ?? lastTrials(ledger(), self.id))?.guests.map((one) => [one.guest, one]));
    publish('withdrawn', {
      trials: guests.map((guest) => {
        const { reproduced } = last.get(guest) ?? {};
        return { guest, state: 'unknown', ...(reproduced !== undefined && { reproduced }) };
      }),
      unfit: guests.map((guest) => ({ guest, findings: STOPPED })),
    });
  }

  function sweep(): void {
    sweeping = deps.sweep(() => state !== 'running');
  }

  return {
    accept(given) {
      // A malformed value must fail the part now, instead of the core when it uses the value.
      const report: unknown = JSON.parse(JSON.stringify(given));
      if (!conforms(StandbyReport, report)) throw new Error('the results of the standby checks are invalid');
      if (state !== 'off') publish('running', report);
    },
    withdraw() {
      if (state === 'off') return;
      publishUnknown();
      sweep();
    },
    swept: () => sweeping,
    start() {
      state = 'waiting';
      timer = deps.clock.after(FIRST_REPORT, publishUnknown);
      sweep();
    },
    follow() {
      if (publishedFor === config()) return;
      publishedFor = config();
      if (state === 'withdrawn') publishUnknown();
      else published.update();
    },
    stop() {
      state = 'off';
      timer();
    },
  };
}
