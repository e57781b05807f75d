/** Determines from the ledger which of two live nodes is the better one to keep if one of them must be fenced. */

import { deviceFaults } from '#src/cluster/ledger/device-records.ts';
import { directive, inMaintenance, LOCK, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { healthFinding, healthRecord, type NetworkState } from '#src/cluster/ledger/health-records.ts';
import { cutOffFromClients } from '#src/cluster/ledger/network-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { weightOf } from './race-weights.ts';

export interface RankFacts {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly view: View | undefined;
}

/** Why the node cannot serve the clients of those services, by default its own. Undefined if nothing is known. */
export function whyUnhealthy(
  { config, ledger, view }: RankFacts,
  node: NodeId,
  services: readonly ServiceConfig[] = servicesOn(node, config, ledger),
  isFault?: (network: NetworkState) => boolean,
): string | undefined {
  const [network] = services.flatMap(({ id }) => cutOffFromClients(ledger, node, id, isFault) ?? []);
  const boot = view?.members.find(({ id }) => id === node)?.incarnation.boot;
  const findings = services.flatMap((service) =>
    withInherited(config.services, service).needs.map((check) =>
      healthFinding(healthRecord(ledger, node), boot, check),
    ),
  );
  return network ?? findings.find((finding) => finding?.known === true)?.words;
}

/** A service on another member that has lost its local disk, and therefore depends on the node's copy. */
export function disklessDependent({ config, ledger, view }: RankFacts, node: NodeId): string | undefined {
  return (view?.members ?? [])
    .filter(({ id }) => id !== node)
    .flatMap(({ id }) => {
      const copies = prerequisiteRecordOf(ledger, id)?.services;
      return servicesOn(id, config, ledger).filter((one) => copies?.[one.id]?.copy?.fault === 'diskless');
    })
    .find((service) => mayRunOn(service, config, node))?.id;
}

/** Whether `node` could fence `owner`, and then run all of its services. */
export function canTakeOver(facts: RankFacts, node: NodeId, owner: NodeId): boolean {
  const { config, ledger } = facts;
  if (inMaintenance(ledger) || directive(ledger, LOCK) || standbyDirective(ledger, node)) return false;
  const services = servicesOn(owner, config, ledger).filter(({ instanceOf }) => instanceOf === undefined);
  const copies = prerequisiteRecordOf(ledger, node)?.services;
  const canStart = (service: ServiceConfig): boolean =>
    mayRunOn(service, config, node) &&
    serviceEntry(ledger, service.id)?.frozen !== true &&
    copies?.[service.id]?.start === undefined;
  return (
    canFence(facts, node, owner) &&
    services.every(canStart) &&
    (whyUnhealthy(facts, node, services) ?? whyUnhealthy(facts, node)) === undefined
  );
}

/** Whether `one` survives if each of the two nodes requests a fence of the other. */
export function outranks(facts: RankFacts, one: NodeId, other: NodeId): boolean {
  const { config, ledger } = facts;
  const services = [one, other].flatMap((node) => servicesOn(node, config, ledger));
  const rank = (node: NodeId, peer: NodeId): readonly number[] => [
    Number(canFence(facts, node, peer)),
    Number(whyUnhealthy(facts, node, services) === undefined),
    weightOf(config, ledger, node),
    -node,
  ];
  const theirs = rank(other, one);
  const differences = rank(one, other).map((value, index) => value - (theirs[index] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) > 0;
}

/** Any member is enough, because a fence that fails is delegated. */
function canFence({ config, ledger, view }: RankFacts, node: NodeId, target: NodeId): boolean {
  if (deviceMethods(config.nodes.find(({ id }) => id === target)).length === 0) return false;
  const name = nameOfNode(config.nodes, target);
  const fencers = [node, ...(view?.members ?? []).flatMap(({ id }) => (id === target ? [] : id))];
  return fencers.some((id) => deviceFaults(ledger, id).every((fault) => fault.node !== name));
}
