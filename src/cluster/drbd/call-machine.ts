/**
 * States of a call of DRBD's fence-peer handler: one resource that has lost one peer.
 *
 * | state    | means                                         | leaves it by                                          |
 * | -------- | --------------------------------------------- | ----------------------------------------------------- |
 * | held     | the handler waits for its answer              | settle -> answered; refuse, impatient -> frozen       |
 * | answered | it was told "fenced" or "connected"           | thawed -> over; still-frozen -> frozen; asked -> held |
 * | frozen   | it was told no, or did not pass the answer on | asked -> held; settle -> resuming; thawed -> over     |
 * | resuming | the peer is off: drbdadm resume-io runs       | done -> answered; failed -> pausing; give-up -> stuck |
 * |          |                                               | asked -> held                                         |
 * | pausing  | it failed, and is tried again soon            | again -> frozen; thawed -> over; asked -> held        |
 * | stuck    | it failed too often: a person has to do it    | asked -> held; thawed -> over                         |
 * | over     | nothing is frozen any more                    |                                                       |
 */
export type DrbdCallState = 'held' | 'answered' | 'frozen' | 'resuming' | 'pausing' | 'stuck' | 'over';
export type DrbdCallEvent =
  | 'asked'
  | 'settle'
  | 'refuse'
  | 'impatient'
  | 'thawed'
  | 'still-frozen'
  | 'done'
  | 'failed'
  | 'give-up'
  | 'again';

const TABLE: Readonly<Record<DrbdCallState, Readonly<Partial<Record<DrbdCallEvent, DrbdCallState>>>>> = {
  held: { settle: 'answered', refuse: 'frozen', impatient: 'frozen' },
  answered: { thawed: 'over', 'still-frozen': 'frozen', asked: 'held' },
  frozen: { asked: 'held', settle: 'resuming', thawed: 'over' },
  resuming: { done: 'answered', failed: 'pausing', 'give-up': 'stuck', asked: 'held' },
  pausing: { again: 'frozen', thawed: 'over', asked: 'held' },
  stuck: { asked: 'held', thawed: 'over' },
  over: {},
};

/** The state after the event; the same one when the event means nothing in it. */
export function nextDrbdState(state: DrbdCallState, event: DrbdCallEvent): DrbdCallState {
  return TABLE[state][event] ?? state;
}
