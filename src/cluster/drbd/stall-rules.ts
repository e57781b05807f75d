/** Decides from the ledger whether a node may give up its hung or slow data disk. */
import { canTakeOver, type RankFacts } from '#src/cluster/fencing/host-rank.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { prerequisiteRecordOf, unreadyBy } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';

export interface StallFacts extends RankFacts {
  readonly self: NodeId;
  readonly isGuest: (service: ServiceConfig) => boolean;
  /** The services on DRBD. `isAhead` means that a local copy may have data that the peer lacks. */
  readonly copies: readonly {
    readonly service: string;
    readonly isAhead: boolean;
    readonly isHung: boolean;
  }[];
}

export interface Obstacle {
  readonly why: string;
  /** The member on which an operator can overrule the obstacle. */
  readonly survivor: NodeId | undefined;
  readonly lacksData?: true;
}

/** Undefined if the node may request its own fence. */
export function resetObstacle(facts: StallFacts): Obstacle | undefined {
  const { self, config, ledger, copies } = facts;
  const used = copies.filter(({ service }) => (serviceEntry(ledger, service)?.owner ?? 0) !== 0);
  const peers = peersOf(facts).filter((peer) =>
    used.every(({ service }) => hasGoodCopy(facts, peer, service)),
  );
  const survivor = peers[0]?.id;
  if (survivor === undefined)
    return {
      why: 'no other node has a current copy of every service on a working disk',
      survivor: peersOf(facts)[0]?.id,
      lacksData: true,
    };
  const working = servicesOn(self, config, ledger).find(
    (one) => facts.isGuest(one) && !copies.some(({ service, isHung }) => isHung && service === one.id),
  );
  if (working !== undefined)
    return { why: `${working.id} does not use that disk, and has not migrated`, survivor };
  if (peers.some(({ id }) => canTakeOver(facts, id, self))) return undefined;
  return { why: 'no other node can both fence it and run all of its services', survivor };
}

export function mayDetach(facts: StallFacts, service: string): boolean {
  const entry = serviceEntry(facts.ledger, service);
  if (inMaintenance(facts.ledger) || entry?.frozen === true || isMigrating(entry)) return false;
  return peersOf(facts).some((peer) => hasGoodCopy(facts, peer, service));
}

function peersOf({ view, self }: StallFacts): readonly Member[] {
  return (view?.members ?? []).filter(({ id }) => id !== self);
}

function hasGoodCopy({ ledger, copies }: StallFacts, { id, incarnation }: Member, service: string): boolean {
  if (copies.some((one) => one.service === service && one.isAhead)) return false;
  const { start, copy } = unreadyBy(prerequisiteRecordOf(ledger, id), incarnation.boot, service);
  return start === undefined && copy?.fault !== 'slow';
}
