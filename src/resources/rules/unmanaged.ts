/**
 * Effect of events on a service while the cluster is in maintenance: as if an operator had frozen it. Services that
 * really are frozen stay so afterwards, and no others.
 */
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceEvent, StepContext, StepResult } from './service-events.ts';
import { step } from './service-machine.ts';
import { byOperator } from './service-record.ts';

/** As {@link step}, but a service is held as if frozen while `by.maintenance` is set. */
export function stepOrHold(entry: ServiceEntry, event: ServiceEvent, by: StepContext): StepResult {
  if (by.maintenance !== true || event.type === 'freeze' || entry.foreignState !== undefined)
    return step(entry, event, by);
  if (event.type === 'thaw') {
    // Actions that follow a thaw wait for the end of the maintenance.
    const thawed = entry.frozen ? { ...entry, frozen: false, ...byOperator('thaw') } : entry;
    return { entry: thawed, orders: [], accepted: true, refusal: undefined };
  }
  const held = entry.frozen ? entry : { ...entry, frozen: true };
  const result = step(held, event, by);
  if (result.entry === held) return { ...result, entry };
  return { ...result, entry: { ...result.entry, frozen: entry.frozen } };
}

/** Whether a stop (of a disabled service) or a probe is due that a freeze or maintenance held back until now. */
export function isOverdue({ state, after, frozen }: ServiceEntry): boolean {
  return state === 'started' && (after === 'disable' || after === 'look') && !frozen;
}
