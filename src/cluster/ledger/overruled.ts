/**
 * Service entries of a node that was fenced: what it noted alone until then is void, as the others went on without it. Epochs
 * of two sides count in parallel, so the higher stamp may be on the wrong side. Pure.
 */
import type { Acceptance } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { isGuestKey } from './guest-records.ts';
import { isServiceKey } from './records.ts';

type Side = Pick<Acceptance, 'member' | 'ledger'>;

/** The ledgers, without the service entries and guest records of those that another one overrules. */
export function withoutOverruled(sides: readonly Side[]): readonly Ledger[] {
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
function overrules({ ledger }: Side, { member, ledger: its }: Side): boolean {
  const known = nodeRecord(ledger, member.id);
  const own = nodeRecord(its, member.id).incarnation?.count;
  return known.standing === 'fenced' && own !== undefined && own <= (known.incarnation?.count ?? 0);
}
