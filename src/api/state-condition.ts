/** Creates a condition of the kind `state`. */
import type { ReadinessCause } from '#src/api/types/readiness.ts';
import type { Facts } from '#src/conditions/fault.ts';
import { STATES, type StateCode } from '#src/conditions/states.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';

export interface State extends Condition {
  /** The reasons for `failover.not-ready` that no other condition reports. The status JSON omits them. */
  readonly causes?: readonly ReadinessCause[];
  /** The part of `text` after `summary`. The status JSON omits it too. */
  readonly fix?: string;
}

export function state(
  code: StateCode,
  text: string,
  facts: Facts & Pick<State, 'summary' | 'causes' | 'fix'>,
  steps: readonly Step[] = [],
): State {
  const [level, area] = STATES[code];
  return {
    code,
    kind: 'state',
    severity: level === 'critical' ? 'error' : level,
    area,
    ...facts,
    text,
    steps,
  };
}
