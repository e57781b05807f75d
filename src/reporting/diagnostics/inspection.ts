/** One periodic inspection of the host: its schedule, its latest facts, and the conditions that follow from them. */
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import { hasCode, identityOf } from '#src/conditions/catalog.ts';
import type { Finding } from '#src/conditions/findings.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Memo } from '../part.ts';

/** A fault must be found again after this time, because a file may be missing for a moment while it is replaced. */
const CONFIRM_MS: Millis = 10_000;
/** The longest interval while there is a fault. It bounds the time until a repair is detected. */
const REPAIR_MS: Millis = 50_000;
/** A shorter series of timeouts may only mean that the host is busy. */
const BUSY_MS: Millis = 120_000;
/** NTP needs time to correct a clock after a boot, and no failover depends on the clocks. */
const SKEW_MS: Millis = 30 * 60_000;
/** A process that hangs on dead storage may be unkillable, so checks become less frequent while they time out. */
const HUNG_MS: Millis = 10 * 60_000;
/** Thirty resources with one fault must not displace the other warnings. `picket doctor` lists them all. */
const MAX_PER_CODE = 3;

/** The status omits `check`. */
export type Raised = Condition & Pick<Finding, 'check'>;

export interface InspectionRules<Facts> {
  /** The interval while there is no fault. */
  readonly interval: Millis;
  /** Extends the time limit of the periodic runs, for which no operator waits. */
  readonly extension?: Millis;
  read(isRequested: boolean): Promise<Facts | undefined> | undefined;
  problems(facts: Facts): readonly (Finding | Condition)[];
  /** The checks that gave no result, by their codes or areas. They do not prove the repair of their earlier faults. */
  unfinished?(facts: Facts): Unfinished;
}

type Unfinished = 'all' | readonly string[];

export interface InspectionDeps {
  readonly clock: Clock;
  readonly limit: Millis;
  readonly raised: Memo<readonly Raised[]>;
  /** Returns the conditions of the problems that the status does not report under another code, without any secrets. */
  readonly select: (found: readonly (Finding | Condition)[]) => Promise<readonly Raised[]>;
}

export interface Inspection<Facts> {
  latest(): Facts | undefined;
  conditions(): readonly Condition[];
  hasFault(): boolean;
  /** A requested run raises its conditions without a confirmation. The result is undefined after a timeout. */
  run(isRequested: boolean): Promise<{ readonly facts: Facts | undefined } | undefined>;
  runIfDue(): Promise<unknown>;
}

export function createInspection<Facts>(
  { clock, limit, raised, select }: InspectionDeps,
  rules: InspectionRules<Facts>,
): Inspection<Facts> {
  const conditions = (): readonly Condition[] => raised.get()?.map(({ check: _, ...one }) => one) ?? [];
  let latest: Facts | undefined;
  /** When each fault was first found. */
  let seen = new Map<string, Millis>();
  let due = rules.interval === Infinity && conditions().length === 0 ? Infinity : 0;
  let started = 0;
  let adopted = 0;

  function adopt(found: readonly Raised[], unfinished: Unfinished, isRequested: boolean): void {
    const now = clock.now();
    const before = raised.get() ?? [];
    const isComplete = unfinished.length === 0;
    const kept = before.filter(
      (one) =>
        (unfinished === 'all' || unfinished.includes(one.check ?? one.area)) &&
        !hasCode(one, 'check.unavailable') &&
        !found.some((other) => keyOf(other) === keyOf(one)),
    );
    const all = [...kept, ...found];
    seen = new Map(all.map((one) => [keyOf(one), seen.get(keyOf(one)) ?? now]));
    const age = (one: Condition): Millis => now - (seen.get(keyOf(one)) ?? now);
    const confirmed = all.flatMap((one) => {
      const since = before.find((other) => keyOf(other) === keyOf(one))?.since;
      const isLasting = age(one) >= confirmationTime(one);
      return isRequested || isLasting || since !== undefined
        ? { ...one, since: since ?? Math.round(clock.wall()) }
        : [];
    });
    if (before.length + confirmed.length > 0)
      raised.set(
        [...Map.groupBy(confirmed, ({ code }) => code).values()].flatMap((same) =>
          same.slice(0, MAX_PER_CODE),
        ),
      );
    // A new fault is checked often, so that a brief one clears before it causes an alert.
    const retries = all.map((one) => Math.min(age(one) / 2, isComplete ? REPAIR_MS : HUNG_MS));
    due = now + Math.min(rules.interval, isComplete ? Infinity : HUNG_MS, ...retries);
  }

  function run(isRequested: boolean): ReturnType<Inspection<Facts>['run']> {
    if (isRequested || rules.extension === undefined) return inspect(isRequested, limit);
    // The other inspections do not wait for the extension.
    due = clock.now() + limit + rules.extension;
    return waitAtMost(clock, limit, inspect(false, limit + rules.extension));
  }

  async function inspect(isRequested: boolean, within: Millis): ReturnType<Inspection<Facts>['run']> {
    const mine = ++started;
    const result = await waitAtMost(clock, within, Promise.all([rules.read(isRequested)]));
    const facts = result?.[0];
    const errors =
      facts === undefined ? [] : rules.problems(facts).filter(({ severity }) => severity === 'error');
    const found = errors.length === 0 ? [] : await select(errors);
    // A slow run must not replace newer facts, but the errors that doctor prints are always raised.
    if (mine > adopted || isRequested) {
      adopted = Math.max(adopted, mine);
      latest = facts ?? latest;
      const unfinished = facts === undefined ? undefined : rules.unfinished?.(facts);
      adopt(found, result === undefined ? 'all' : (unfinished ?? []), isRequested);
    }
    return result && { facts };
  }

  return {
    latest: () => latest,
    conditions,
    hasFault: () => seen.size > 0,
    run,
    runIfDue: async () => clock.now() >= due && run(false),
  };
}

function confirmationTime(one: Condition): Millis {
  if (hasCode(one, 'clock.skew')) return SKEW_MS;
  return hasCode(one, 'check.unavailable') ? BUSY_MS : CONFIRM_MS / 2;
}

function keyOf(one: Raised): string {
  return `${identityOf(one)} ${one.check}`;
}
