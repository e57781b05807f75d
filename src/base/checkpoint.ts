/** Lets the heartbeats continue during synchronous work that grows with the number of services. No timer fires then. */

/** The handler reads the clock, which takes longer than most steps of a loop. */
const STEPS_PER_CALL = 16;
let steps = 0;
let handler: (() => void) | undefined;

/** Call this in each step of such work, or around a large one. Reading a record or a service's entry already does. */
export function checkpoint(size = 1): void {
  steps += size;
  if (steps < STEPS_PER_CALL) return;
  steps = 0;
  handler?.();
}

/** A thread has only one handler, so nodes set it through `Clock.whileBusy`, which the simulator omits. */
export function onCheckpoint(fn: (() => void) | undefined): void {
  handler = fn;
}
