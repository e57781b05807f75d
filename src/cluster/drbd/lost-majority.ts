/**
 * Decides for a Primary that has lost its connection to most of the copies, while their nodes are live members. Its own
 * link is the likely fault, so it must not have those nodes fenced. It cannot stop its services while their I/O is
 * suspended, so it yields by having itself fenced.
 */
import type { DrbdResource } from '#src/base/ports.ts';
import { prerequisiteRecordOf, unreadyBy } from '#src/cluster/ledger/prerequisite-records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Ledger, View } from '#src/membership/types.ts';
import type { DrbdDecision } from './decision.ts';

export interface MajorityFacts {
  readonly drbd: DrbdResource;
  /** The live members with a copy that this node would otherwise claim. */
  readonly lost: readonly { readonly peer: NodeConfig; readonly graceOver: boolean }[];
  /** The services that use the resource. Empty if it is not in cluster.xml. */
  readonly services: readonly string[];
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly view: View | undefined;
}

/** Returns the decision that replaces the claims, or undefined if they apply. */
export function decideLostMajority(facts: MajorityFacts): DrbdDecision | undefined {
  const { drbd, lost, services, config, ledger, view } = facts;
  const copies = 1 + drbd.connections.filter(({ isClient }) => isClient !== true).length;
  if (2 * lost.length <= copies) return undefined;
  const reports = lost.flatMap(({ peer }) => {
    const boot = view?.members.find(({ id }) => id === peer.id)?.incarnation.boot;
    return services.map((service) => unreadyBy(prerequisiteRecordOf(ledger, peer.id), boot, service));
  });
  const areUsable = reports.length > 0 && reports.every(({ start }) => start === undefined);
  // Copies that have lost each other too cannot be promoted, so only this node can continue.
  if (areUsable && reports.every(({ move }) => move !== undefined)) return undefined;

  const names = lost.map(({ peer }) => peer.name).join(' and ');
  const loss = `this node has lost ${lost.length} of ${copies} copies, and ${names} are live members`;
  const reconnected = `${drbd.name} is connected again`;
  const mayMove = config.services
    .filter(({ id }) => services.includes(id))
    .every((service) => lost.some(({ peer }) => mayRunOn(service, config, peer.id)));
  if (!areUsable || !mayMove || reports.some(({ move }) => move !== undefined))
    return { kind: 'wait', why: `${loss} that cannot take over, so no node is fenced`, ends: reconnected };
  const ends = `${reconnected}, or this node is fenced`;
  return lost.every(({ graceOver }) => graceOver)
    ? { kind: 'yield', why: `${loss} that can take over, so this node is fenced instead`, ends }
    : { kind: 'will-yield', why: `${loss}; the link may recover`, ends };
}
