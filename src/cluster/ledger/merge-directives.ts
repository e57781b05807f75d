/**
 * Merges the ledgers of several sides, before the members' reports go in: per record the higher stamp wins, but an
 * operator's restriction stands unless somebody who knew of it has lifted it. Pure.
 */
import type { Acceptance, MergeInput } from '#src/membership/agreement.ts';
import { compareEpochs, compareStamps, sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { mergeLedgers, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord, NodeId } from '#src/membership/types.ts';
import { type Facet, facetsOf, isCounts } from './directive-effects.ts';
import {
  countsOf,
  type DirectiveVersions,
  knowsAllOf,
  NO_DIRECTIVES,
  saidBySomebody,
  standsBy,
  united,
  withoutThePast,
} from './directive-versions.ts';
import { isGuestKey } from './guest-records.ts';
import { isServiceKey } from './records.ts';

type MemberLedger = Pick<Acceptance, 'member' | 'ledger'>;

/** `configured`: all nodes of cluster.xml. */
export function mergeWithDirectives(
  { acceptances, epoch }: Pick<MergeInput, 'acceptances' | 'epoch'>,
  configured: readonly NodeId[],
): Ledger {
  const ledgers = acceptances.map(({ ledger }) => ledger);
  const merged = new Map(mergeLedgers(withoutOverruled(acceptances)));
  const stamp = { epoch, version: 0 };
  const isWhole = configured.every((id) => acceptances.some(({ member }) => member.id === id));

  const facets = new Map([...merged.keys()].flatMap(facetsOf).map((facet) => [facet.counts, facet]));

  for (const key of [...merged.keys()].filter(isCounts)) {
    const sides = acceptances.map((one) => ({ ...one, missed: missedBy(one, key, acceptances) }));
    const known = sides.map((side) => whatCounts(side, key));
    // Where a member has the record without that restriction, cluster.xml alone does not impose it.
    const isFree = sides.some(
      ({ ledger, missed }) => missed.length === 0 && isFreeIn(ledger, facets.get(key)),
    );
    const all = isFree ? known.map(saidBySomebody) : known;
    const value = isWhole ? withoutThePast(united(all), all) : united(all);
    merged.set(key, { key, stamp, value });
  }
  for (const key of merged.keys()) {
    for (const facet of facetsOf(key)) {
      const stands = standsBy(countsOf(merged.get(facet.counts)));
      const value = merged.get(key)?.value;
      const isRemoved = value === undefined || value === null;
      if (isRemoved || !merged.has(facet.counts) || facet.restricts(value) === stands) continue;
      const like = newest(ledgers, facet, stands)?.value;
      merged.set(key, { key, stamp, value: facet.made(value, stands, like) });
    }
  }
  return merged;
}

function isFreeIn(ledger: Ledger, facet: Facet | undefined): boolean {
  const record = facet && ledger.get(facet.key);
  return record !== undefined && facet?.restricts(record.value) === false;
}

/**
 * Members that never stored this change of the holder, and have formed later views since: it was not in force when
 * their view ended. No operator was told that it is done, and what operators did since must not be undone when the
 * holder comes back.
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

/** Directives that one side knows, without a change that was never in force. */
function whatCounts({ ledger, missed }: Side, key: string): DirectiveVersions {
  const counts = countsOf(ledger.get(key));
  if (missed.length === 0) return counts;
  const goesOn = missed.some(({ member }) =>
    sameIncarnation(nodeRecord(ledger, member.id).incarnation, member.incarnation),
  );
  // A member that has restarted may have lost its ledger, and a directive with it: then restrictions hold.
  return goesOn ? NO_DIRECTIVES : { ...NO_DIRECTIVES, said: counts.said };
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
    .filter(({ value }) => value !== null && restricts(value) === stands)
    .toSorted((a, b) => compareStamps(a.stamp, b.stamp))
    .at(-1);
}

/**
 * Service entries of a node that was fenced: what it noted alone until then is void, as the others went on without it.
 * Epochs of two sides count in parallel, so the higher stamp may be on the wrong side. The ledgers, without the service
 * entries and guest records of those that another one overrules.
 */
function withoutOverruled(sides: readonly MemberLedger[]): readonly Ledger[] {
  return sides.map((side) => {
    const fencers = sides.filter((other) => overrules(other, side) && !overrules(side, other));
    const isVoid = (key: string): boolean =>
      (isServiceKey(key) || isGuestKey(key)) && fencers.some(({ ledger }) => ledger.has(key));
    return fencers.length === 0 ? side.ledger : new Map([...side.ledger].filter(([key]) => !isVoid(key)));
  });
}

/**
 * Whether one side knows that the other was off since it wrote its ledger: that ledger still names the incarnation that was
 * fenced, or an earlier one, since a node names its new one with the first view that takes it in.
 */
function overrules({ ledger }: MemberLedger, { member, ledger: its }: MemberLedger): boolean {
  const known = nodeRecord(ledger, member.id);
  const own = nodeRecord(its, member.id).incarnation?.count;
  return known.standing === 'fenced' && own !== undefined && own <= (known.incarnation?.count ?? 0);
}
