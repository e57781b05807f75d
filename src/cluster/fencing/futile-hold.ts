/**
 * Ends the hold of a node that cannot write its ledger once none of its services works. That node can neither restart nor
 * migrate them, so only a fence restores them. A hold that began at startup also ends if it keeps a service down.
 */

import { healthRecord, type NetworkState } from '#src/cluster/ledger/health-records.ts';
import { lacksCarrier, networksOf } from '#src/cluster/ledger/network-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import { canTakeOver, disklessDependent, type RankFacts } from './host-rank.ts';

/** Whether every service on this node is stopped, has failed its check, or has lost all of its networks. */
export function servesNothing(
  config: ClusterConfig,
  local: Pick<LocalServices, 'localState' | 'hasFailed'>,
  networks: readonly NetworkState[],
): boolean {
  return config.services.every(({ id }) => {
    if (local.localState(id) === 'stopped' || local.hasFailed(id)) return true;
    const used = networks.filter(({ services }) => services.includes(id));
    return (
      config.onNetworkLoss === 'migrate' &&
      used.length > 0 &&
      used.every((one) => one.state === 'lost' && lacksCarrier(one))
    );
  });
}

/** Whether a service is down, and only a hold prevents its start. */
export function awaitsStart(
  { services }: ClusterConfig,
  ledger: Ledger,
  local: Pick<LocalServices, 'prerequisites'>,
): boolean {
  // The held node is the only source of a resync, so its fence would leave an outdated copy unusable.
  if (!local.prerequisites.known('drbd').every(({ ready }) => ready)) return false;
  return services.some(({ id }) => {
    const entry = serviceEntry(ledger, id);
    return entry !== undefined && wantsStart(entry);
  });
}

/** Whether a member could run the held node's services. A network that has just returned may soon work on that node too. */
export function canReplace(facts: RankFacts, held: NodeId): boolean {
  const { config, ledger, view } = facts;
  const services = servicesOn(held, config, ledger).filter(({ instanceOf }) => instanceOf === undefined);
  if (services.length === 0 || view === undefined || disklessDependent(facts, held) !== undefined)
    return false;
  return view.members.some(({ id, incarnation }) => {
    if ((prerequisiteRecordOf(ledger, id)?.boot ?? incarnation.boot) !== incarnation.boot) return false;
    const networks = services.flatMap((one) =>
      networksOf(healthRecord(ledger, id), incarnation.boot, one.id),
    );
    return (
      id !== held && canTakeOver(facts, id, held) && networks.every(({ state }) => state !== 'returning')
    );
  });
}
