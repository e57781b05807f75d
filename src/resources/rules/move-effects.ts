/** Predicts what an operator's move does to other services, for command results and for advice. */
import type { ServiceIndex } from './service-index.ts';
import { displacedBy } from './yielding.ts';

export interface MoveEffects {
  /** The services that stop, and start again on the target. */
  readonly restarts: readonly string[];
  /** The services that must leave the target. */
  readonly yields: readonly string[];
}

/** `ids` are the services that the operator moves. A `target` of 0 is a node that has not been chosen yet. */
export function moveEffects(
  index: ServiceIndex,
  ids: readonly string[],
  verb: 'migrate' | 'relocate',
  target: number,
): MoveEffects {
  const mustMove = ({ id }: { readonly id: string }): boolean => {
    const { owner = 0, migration } = index.entry(id) ?? {};
    return owner !== 0 && (migration?.to ?? owner) !== target;
  };
  const named = ids.flatMap((id) => index.find(id) ?? []);
  const group = named.flatMap((one) => index.together(one)).filter(mustMove);
  const moving = new Set([...named, ...group]);
  for (const { id } of moving) for (const one of index.dependents(id).filter(mustMove)) moving.add(one);
  // A migration takes the keep_together group along without a restart.
  const excluded = verb === 'migrate' ? [...named, ...group] : named;
  return {
    restarts: [...moving].filter((one) => !excluded.includes(one)).map(({ id }) => id),
    yields: displacedBy(index, [...moving], target).map(({ id }) => id),
  };
}

/** Describes the downtime of other services, after the given subject. Empty if there is none. */
export function downtimeText(subject: string, { restarts, yields }: MoveEffects): string {
  const parts = [
    ...(restarts.length === 0 ? [] : [`restarts ${restarts.join(', ')}`]),
    ...(yields.length === 0
      ? []
      : [`stops ${yields.join(', ')} (yields_to) unless a migration to a free node is possible`]),
  ];
  return parts.length === 0 ? '' : `${subject} also ${parts.join(', and ')}`;
}
