/** The plans of `picket move`, `picket standby` and `picket rebalance`, and the execution of a rebalance. */
import * as v from 'valibot';
import { type CommandResult, operatorName, result } from './commands.ts';
import {
  described,
  type Fields,
  flag,
  type Infer,
  list,
  nullable,
  object,
  oneOf,
  optional,
  shortText,
  text,
} from './schema.ts';

export type MovePlanCommand = Fields<typeof movePlanFields>;
export const movePlanFields = {
  services: described<readonly string[]>(
    v.message(v.pipe(v.array(shortText()), v.minLength(1)), 'must be an array of one or more services'),
    'The services to move',
  ),
  node: optional(shortText('Target node; by default the best other node')),
};

export const standbyPlanFields = {
  node: shortText('Name of the node'),
  stop: optional(flag('Stop services that no other node can run')),
};

export type RebalanceCommand = Fields<typeof rebalanceFields>;
export const rebalanceFields = {
  moves: described(
    v.message(
      v.array(object({ service: shortText(), to: shortText() })),
      'must be an array of objects with the fields service and to',
    ),
    'The confirmed moves of the plan. No other service is moved',
  ),
  who: optional(operatorName),
};

export type PlannedMove = Infer<typeof PlannedMove>;
const PlannedMove = object({
  service: text(),
  action: oneOf(['migrate', 'restart', 'stop'], '`restart`: the service stops, and starts again on `to`'),
  from: text(),
  to: nullable(text('Null if the service stays stopped')),
  why: text('Empty if the command itself is the reason'),
});

export type PlannedStay = Infer<typeof PlannedStay>;
const PlannedStay = object({ service: text(), node: nullable(text()), why: text() });

export const movePlanParts = {
  moves: list(PlannedMove),
  stays: list(PlannedStay, 'The services that do not move although the command applies to them'),
  warnings: list(text(), 'Risks to show before asking for confirmation'),
  prevented: optional(text('Which moves a rebalance omits because of a broken migration path, and why')),
};

export type MovePlan = Infer<typeof MovePlan>;
export const MovePlan = object({ ...result, ...movePlanParts });

/** The moves of a rebalance plan, as the request that executes them. */
export function confirmedMoves({ moves }: Pick<MovePlan, 'moves'>): RebalanceCommand['moves'] {
  return moves.flatMap(({ service, to }) => (to === null ? [] : { service, to }));
}

/** A rebalance that had to omit moves has failed, even if all planned moves succeeded. */
export function withPrevented({ prevented }: MovePlan, outcome: CommandResult): CommandResult {
  if (prevented === undefined) return outcome;
  const code = outcome.code === 'SUCCESS' ? 'FAIL' : outcome.code;
  return { ...outcome, code, message: `${outcome.message}. ${prevented}` };
}
