/**
 * Merges the ledgers of several partitions (sides), before the members' reports are applied. For each record the higher
 * stamp wins, but an operator's restriction remains active unless a side that had seen it has lifted it.
 */
import type { Acceptance, MergeInput } from '#src/membership/agreement.ts';
import { compareEpochs, compareStamps, sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { mergeLedgers, nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, LedgerRecord, NodeId } from '#src/membership/types.ts';
import { type Facet, facetsOf, isCounts, isInvalidService } from './directive-effects.ts';
import {
  COUNTS_RECORD,
  countsOf,
  type DirectiveVersions,
  fromOperators,
  hasActiveDirective,
  knowsAllOf,
  NO_DIRECTIVES,
  oneMore,
  united,
  withoutObsolete,
} from './directive-versions.ts';
import { isGuestKey } from './guest-records.ts';
import { isServiceKey } from './records.ts';
import { isBackupKey } from './reporting-keys.ts';

type MemberLedger = Pick<Acceptance, 'member' | 'ledger'>;

/** `configured` lists all nodes in cluster.xml. */
export function mergeWithDirectives(
  { acceptances, epoch }: Pick<MergeInput, 'acceptances' | 'epoch'>,
  configured: readonly NodeId[],
): Ledger {
  const ledgers = acceptances.map(({ ledger }) => ledger);
  const merged = new Map(mergeLedgers(withoutOverruled(acceptances)));
  const stamp = { epoch, version: 0 };
  const isComplete = configured.every((id) => acceptances.some(({ member }) => member.id === id));

  const facets = new Map([...merged.keys()].flatMap(facetsOf).map((facet) => [facet.counts, facet]));

  for (const key of [...merged.keys()].filter(isCounts)) {
    const sides = acceptances.map((one) => ({ ...one, missed: missedBy(one, key, acceptances) }));
    const known = sides.map((side) =>
      COUNTS_RECORD.isInvalid(side.ledger.get(key)?.value)
        ? recount(side.ledger, facets.get(key), { ledgers, merged, epoch })
        : effectiveCounts(side, key),
    );
    // A restriction that comes only from cluster.xml is dropped if any member has the record without it.
    const isFree = sides.some(
      ({ ledger, missed }) => missed.length === 0 && isFreeIn(ledger, facets.get(key)),
    );
    const all = isFree ? known.map(fromOperators) : known;
    const value = isComplete ? withoutObsolete(united(all), all) : united(all);
    merged.set(key, { key, stamp, value });
  }
  for (const key of merged.keys()) {
    if (isInvalidService(key, merged.get(key)?.value)) continue;
    for (const facet of facetsOf(key)) {
      const stands = hasActiveDirective(countsOf(merged.get(facet.counts)));
      const value = merged.get(key)?.value;
      const isRemoved = value === undefined || value === null;
      if (isRemoved || !merged.has(facet.counts) || facet.restricts(value) === stands) continue;
      const like = newest(ledgers, facet, stands)?.value;
      merged.set(key, { key, stamp, value: facet.made(value, stands, like) });
    }
  }
  return merged;
}

/**
 * Replaces invalid counters. Empty counters would lift the restriction, so it is counted as a new directive, unless
 * another side has recorded a lifting and the newest record is unrestricted.
 */
function recount(
  ledger: Ledger,
  facet: Facet | undefined,
  { ledgers, merged, epoch }: { ledgers: readonly Ledger[]; merged: Ledger; epoch: Epoch },
): DirectiveVersions {
  if (facet === undefined) return NO_DIRECTIVES;
  const intact = countsOf(ledger.get(facet.counts));
  if (hasActiveDirective(intact) || !facet.restricts(ledger.get(facet.key)?.value)) return intact;
  const { lifted } = united(ledgers.map((one) => countsOf(one.get(facet.counts))));
  const isLifted = isFreeIn(merged, facet) && !knowsAllOf(intact, { said: {}, lifted });
  return isLifted ? intact : oneMore(intact, `recounted-${epoch.number}-${epoch.proposer}`);
}

function isFreeIn(ledger: Ledger, facet: Facet | undefined): boolean {
  const record = facet && ledger.get(facet.key);
  return record !== undefined && facet?.restricts(record.value) === false;
}

/**
 * Returns the members that should have stored the last change in `holder`'s ledger, but did not and have formed later
 * views since. Such a change never took effect and was never reported as successful, so it must not undo later
 * directives when `holder` rejoins.
 */
function missedBy(holder: Acceptance, key: string, all: readonly Acceptance[]): readonly Acceptance[] {
  const record = holder.ledger.get(key);
  if (record === undefined || !sameEpoch(record.stamp.epoch, holder.view)) return [];
  const counts = countsOf(record);
  return all.filter(
    ({ member, view, ledger }) =>
      counts.by?.includes(member.id) === true &&
      compareEpochs(view, holder.view) > 0 &&
      !knowsAllOf(countsOf(ledger.get(key)), counts),
  );
}

/** The directives of one side, excluding a change that never took effect. */
function effectiveCounts({ ledger, missed }: Side, key: string): DirectiveVersions {
  const counts = countsOf(ledger.get(key));
  if (missed.length === 0) return counts;
  const isSameDaemon = missed.some(({ member }) =>
    sameIncarnation(nodeRecord(ledger, member.id).incarnation, member.incarnation),
  );
  // A restarted member may have lost its ledger and a directive with it, so the restrictions are kept in that case.
  return isSameDaemon ? NO_DIRECTIVES : { ...NO_DIRECTIVES, said: counts.said };
}

interface Side {
  readonly ledger: Ledger;
  readonly missed: readonly Acceptance[];
}

function newest(
  ledgers: readonly Ledger[],
  { key, restricts }: Facet,
  stands: boolean,
): LedgerRecord | undefined {
  return ledgers
    .flatMap((ledger) => ledger.get(key) ?? [])
    .filter(({ value }) => value !== null && !isInvalidService(key, value) && restricts(value) === stands)
    .toSorted((a, b) => compareStamps(a.stamp, b.stamp))
    .at(-1);
}

/**
 * Returns the ledgers without the service, guest and backup records of any side that another side has fenced. What a
 * fenced node recorded alone is void, because the cluster continued without it. Stamps cannot decide this: the epochs
 * of two sides advance in parallel, so the wrong side may have the higher stamp.
 */
function withoutOverruled(sides: readonly MemberLedger[]): readonly Ledger[] {
  return sides.map((side) => {
    const fencers = sides.filter((other) => overrules(other, side) && !overrules(side, other));
    const isVoid = (key: string): boolean =>
      (isServiceKey(key) || isGuestKey(key) || isBackupKey(key)) &&
      fencers.some(({ ledger }) => ledger.has(key));
    return fencers.length === 0 ? side.ledger : new Map([...side.ledger].filter(([key]) => !isVoid(key)));
  });
}

/**
 * Whether the first side has proof that the second was fenced after it last wrote its ledger. In that case the second
 * side's ledger still lists the fenced incarnation or an earlier one, because a node records its new incarnation only
 * in the first view that admits it.
 */
function overrules({ ledger }: MemberLedger, { member, ledger: its }: MemberLedger): boolean {
  const known = nodeRecord(ledger, member.id);
  const own = nodeRecord(its, member.id).incarnation?.count;
  return known.standing === 'fenced' && own !== undefined && own <= (known.incarnation?.count ?? 0);
}
