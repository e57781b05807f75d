/** Publishes this node's trial results, with far fewer ledger writes than trials. */
import { createPublisher, type PublisherDeps } from '#src/cluster/ledger/publisher.ts';
import {
  type GuestTrial,
  storesTrials,
  type TrialsRecord,
  trialsKey,
  trialsOf,
} from '#src/cluster/ledger/trial-records.ts';
import { sameJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, Member, View } from '#src/membership/types.ts';

export interface TrialPublisherDeps extends Pick<PublisherDeps<TrialsRecord>, 'sendReport' | 'clock'> {
  readonly self: Member;
  readonly view: () => View | undefined;
  readonly ledger: () => Ledger;
}

export interface TrialPublisher {
  /** If only the times of the trials have changed, they are published later unless `isRequested` is set. */
  offer(guests: readonly GuestTrial[], isRequested?: boolean): void;
  offered(): readonly GuestTrial[];
  follow(): void;
  stop(): void;
}

const TIMES_EVERY: Millis = 30 * 60_000;

export function createTrialPublisher({ self, view, ledger, ...deps }: TrialPublisherDeps): TrialPublisher {
  let record: TrialsRecord | undefined;
  let offeredAt = 0;
  const withoutTimes = (guests: readonly GuestTrial[]): unknown => guests.map((one) => ({ ...one, at: 0 }));

  /** A coordinator of an earlier release would refuse the report forever. */
  const isAccepted = (): boolean => view()?.epoch.proposer === self.id || storesTrials(ledger(), view());

  const publisher = createPublisher<TrialsRecord>({
    ...deps,
    key: trialsKey(self.id),
    epoch: () => view()?.epoch,
    fact: () => record,
    isStored: ({ guests }) => sameJson(guests, trialsOf(ledger(), self)) || !isAccepted(),
  });

  return {
    ...publisher,
    offered: () => record?.guests ?? [],
    offer(guests, isRequested = false) {
      const isSame = record !== undefined && sameJson(withoutTimes(guests), withoutTimes(record.guests));
      if (isSame && !isRequested && deps.clock.now() - offeredAt < TIMES_EVERY) return;
      record = { incarnation: self.incarnation, guests };
      offeredAt = deps.clock.now();
      publisher.follow();
    },
  };
}
