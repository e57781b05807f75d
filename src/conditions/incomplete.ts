/** Recognizes the core's summary, in which a missing field or condition proves nothing. */
import type { Condition } from './types.ts';

/** Returns the warning of a status document that has no details. */
export function missingDetails(status: {
  readonly conditions?: readonly Condition[] | undefined;
}): Condition | undefined {
  return status.conditions?.find(({ code }) => code === 'status.incomplete');
}
