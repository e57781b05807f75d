/** Measures how long each problem has lasted. It counts rounds, so neither a stall nor a clock step settles a problem. */
import type { Millis } from '#src/base/ports.ts';
import type { Problem } from '#src/cluster/base/alert-report.ts';
import type { Observed } from './problems.ts';

export const ROUND_MS: Millis = 5_000;
const SETTLE_MS = { critical: 15_000, warning: 30_000 } as const;
/** A node that has just booted may wait this long for its network and its peers. */
export const JOIN_MS: Millis = 45_000;
/** A warning can outlast the planned work that caused it, until the next monitor operation. */
const AFTERMATH_MS: Millis = 90_000;
/** Shorter gaps do not reset the duration, so an intermittent problem settles too. */
export const FORGET_MS: Millis = 60_000;

export interface History {
  readonly id: string;
  readonly since: Millis;
  /** How long the problem has been present, by the tolerance that applied at the time. */
  readonly present: Readonly<Record<Millis, Millis>>;
  readonly absent: Millis;
}

export type Histories = ReadonlyMap<string, History>;

export function settle(
  before: Histories,
  observed: readonly Observed[],
  { hasView, wall }: { readonly hasView: boolean; readonly wall: Millis },
): { readonly histories: Histories; readonly problems: readonly Problem[] } {
  const histories = new Map<string, History>();
  for (const [key, history] of before)
    if (history.absent < FORGET_MS) histories.set(key, { ...history, absent: history.absent + ROUND_MS });
  const problems = observed.map(({ key, tolerance, ...problem }): Problem => {
    const present = { ...before.get(key)?.present };
    const duration = (present[tolerance] ?? -ROUND_MS) + ROUND_MS;
    present[tolerance] = duration;
    // An ID that has only lost commands is no news.
    const earlier = before.get(key)?.id;
    const id = earlier?.startsWith(problem.id) ? earlier : problem.id;
    const since = before.get(key)?.since ?? Math.round(wall);
    histories.set(key, { id, since, present, absent: 0 });
    const isAftermath = problem.severity === 'warning' && Object.keys(present).length > 1;
    const usual = Math.max(
      SETTLE_MS[problem.severity],
      hasView ? 0 : JOIN_MS,
      isAftermath ? AFTERMATH_MS : 0,
    );
    const isSettled = duration >= Math.max(usual, tolerance);
    return { ...problem, id, since, isSettled, isExpected: !isSettled && (tolerance > 0 || isAftermath) };
  });
  return { histories, problems };
}
