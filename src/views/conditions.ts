/** Selects the waits and warnings of a status document. */
import type { Condition } from '#src/conditions/types.ts';

interface Status {
  readonly conditions?: readonly Condition[] | undefined;
}

/** Omits the states, which the views derive from the other fields. */
export function conditionsOf({ conditions = [] }: Status): readonly Condition[] {
  return conditions.filter(({ kind }) => kind !== 'state');
}

export function waitsOf(status: Status): readonly Condition[] {
  return conditionsOf(status).filter(({ kind }) => kind === 'wait');
}

export function warningsOf(status: Status): readonly Condition[] {
  return conditionsOf(status).filter(({ kind }) => kind === 'warning');
}
