/**
 * States of a call of DRBD's fence-peer handler. Each call concerns one resource that has lost one peer.
 *
 * | state    | meaning                                       | transitions                                           |
 * | -------- | --------------------------------------------- | ----------------------------------------------------- |
 * | held     | the handler is waiting for its answer         | settle -> answered; refuse, impatient -> frozen       |
 * | answered | the answer was "fenced" or "connected"        | thawed -> over; still-frozen -> frozen; asked -> held |
 * | frozen   | it was refused, or DRBD missed the answer     | asked -> held; settle -> resuming; thawed -> over     |
 * | resuming | the peer is off; drbdadm resume-io is running | done -> answered; failed -> pausing; give-up -> stuck |
 * |          |                                               | asked -> held                                         |
 * | pausing  | resume-io failed and will be retried soon     | again -> frozen; thawed -> over; asked -> held        |
 * | stuck    | too many failures; an operator must resume    | asked -> held; thawed -> over                         |
 * | over     | I/O is no longer suspended                    |                                                       |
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

/** Returns the next state, or the same state if the event does not apply to it. */
export function nextDrbdState(state: DrbdCallState, event: DrbdCallEvent): DrbdCallState {
  return TABLE[state][event] ?? state;
}
