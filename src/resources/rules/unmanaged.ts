/**
 * During maintenance, every service handles events as if it were frozen. Afterwards, only the services that an operator
 * actually froze remain frozen.
 */
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceEvent, StepContext, StepResult } from './service-events.ts';
import { step } from './service-machine.ts';
import { byOperator } from './service-record.ts';

/** Like {@link step}, but treats the service as frozen while `by.maintenance` is set. */
export function stepOrHold(entry: ServiceEntry, event: ServiceEvent, by: StepContext): StepResult {
  if (by.maintenance !== true || event.type === 'freeze' || entry.foreignState !== undefined)
    return step(entry, event, by);
  if (event.type === 'thaw') {
    // The actions that follow a thaw are deferred until maintenance ends.
    const thawed = entry.frozen ? { ...entry, frozen: false, ...byOperator('thaw') } : entry;
    return { entry: thawed, orders: [], accepted: true, refusal: undefined };
  }
  const held = entry.frozen ? entry : { ...entry, frozen: true };
  const result = step(held, event, by);
  if (result.entry === held) return { ...result, entry };
  return { ...result, entry: { ...result.entry, frozen: entry.frozen } };
}

/** Whether a stop (of a disabled service) or a probe that a freeze or maintenance deferred is now due. */
export function isOverdue({ state, after, frozen }: ServiceEntry): boolean {
  return state === 'started' && (after === 'disable' || after === 'look') && !frozen;
}
