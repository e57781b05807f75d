/**
 * Counters that decide which restrictions remain active when partitions merge. Directives are numbered separately for
 * each place, which identifies the view in which they were issued. Lifting a restriction records the highest numbers
 * known at that point, so a merge can identify the directives that the lifting partition had not seen. This is an
 * observed-remove flag (https://inria.hal.science/inria-00555588).
 */

import type { LedgerRecord, NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';

/** Directive numbers, by the place where they were issued. */
type Counts = Readonly<Record<string, number>>;

/** Value of the records `words:...`. */
export interface DirectiveVersions {
  /** The number of the last directive from each place, unless that directive has been lifted. */
  readonly said: Counts;
  /** Directives up to this number are lifted. */
  readonly lifted: Counts;
  /**
   * The members of the view that made the last change, which took effect once all had stored it. Absent after a merge.
   */
  readonly by?: readonly NodeId[];
}

/** The place of a restriction that comes from cluster.xml rather than from an operator. */
export const FROM_CONFIG = 'nobody';

export const NO_DIRECTIVES: DirectiveVersions = { said: {}, lifted: {} };

/** The intact fields of invalid counters still apply. A new view derives the rest again (merge-directives.ts). */
export const COUNTS_RECORD = kindOfFields<DirectiveVersions, keyof DirectiveVersions>({
  deciding: { said: is.map(is.number), lifted: is.map(is.number), by: is.optional(is.list(is.number)) },
  details: {},
  defaults: NO_DIRECTIVES,
  substitute: ({ said = {}, lifted = {} }) => ({ said, lifted }),
});

export function countsOf(record: Pick<LedgerRecord, 'value'> | undefined): DirectiveVersions {
  return COUNTS_RECORD.read(record?.value) ?? NO_DIRECTIVES;
}

export function hasActiveDirective({ said, lifted }: DirectiveVersions): boolean {
  return Object.entries(said).some(([place, number]) => number > (lifted[place] ?? 0));
}

/** Adds a directive. `place` must be a name that is never used anywhere else. */
export function oneMore({ said, lifted }: DirectiveVersions, place: string): DirectiveVersions {
  return { said: { ...said, [place]: Math.max(said[place] ?? 0, lifted[place] ?? 0) + 1 }, lifted };
}

/** Lifts all known directives. */
export function liftAll({ said, lifted }: DirectiveVersions): DirectiveVersions {
  return { said: {}, lifted: highest([lifted, said]) };
}

/** Merges the counters of all sides. */
export function united(sides: readonly DirectiveVersions[]): DirectiveVersions {
  const lifted = highest(sides.map((side) => side.lifted));
  const said = Object.entries(highest(sides.map((side) => side.said)));
  return {
    said: Object.fromEntries(said.filter(([place, number]) => number > (lifted[place] ?? 0))),
    lifted,
  };
}

export function fromOperators({ said, lifted }: DirectiveVersions): DirectiveVersions {
  return {
    said: Object.fromEntries(Object.entries(said).filter(([place]) => place !== FROM_CONFIG)),
    lifted,
  };
}

/** Whether `here` includes everything in `there`. */
export function knowsAllOf(here: DirectiveVersions, there: DirectiveVersions): boolean {
  const known = highest([here.said, here.lifted]);
  const isIn = (counts: Counts, all: Counts): boolean =>
    Object.entries(counts).every(([place, number]) => number <= (all[place] ?? 0));
  return isIn(there.said, known) && isIn(there.lifted, here.lifted);
}

/** Drops lifted directives that no ledger still contains. This is safe only when no node is missing. */
export function withoutObsolete(
  counts: DirectiveVersions,
  all: readonly DirectiveVersions[],
): DirectiveVersions {
  const matters = ([place]: readonly [string, number]): boolean =>
    place === FROM_CONFIG || all.some(({ said }) => said[place] !== undefined);
  return { ...counts, lifted: Object.fromEntries(Object.entries(counts.lifted).filter(matters)) };
}

function highest(all: readonly Counts[]): Counts {
  const found = new Map<string, number>();
  for (const [place, number] of all.flatMap((counts) => Object.entries(counts)))
    found.set(place, Math.max(found.get(place) ?? 0, number));
  // The keys are sorted so that equal counters serialize identically.
  return Object.fromEntries([...found].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
