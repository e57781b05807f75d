/** The state of the guests' networks on each node, which is part of the node's health record. */

import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { networkFault } from '#src/conditions/networks.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { HEALTH, type HealthRecord, healthRecord, type NetworkState } from './health-records.ts';
import { serviceEntry } from './records.ts';

const NONE: readonly NetworkState[] = [];

/** The service's networks on a node with the given boot ID. */
export function networksOf(
  record: HealthRecord | undefined,
  boot: string | undefined,
  service: string,
): readonly NetworkState[] {
  if (record?.networks === undefined || record.boot !== boot) return NONE;
  return record.networks.filter(({ services }) => services.includes(service));
}

export function isDown({ state }: Pick<NetworkState, 'state'>): boolean {
  return state === 'down' || state === 'lost';
}

/** A lost probe justifies a live migration, but only a missing carrier justifies a decision that restarts a guest. */
export function lacksCarrier(network: NetworkState): boolean {
  return isDown(network) && network.probe === undefined;
}

function isCutOff(network: NetworkState): boolean {
  return isDown(network) && network.probe !== 'doubtful';
}

export function skipsProbes(
  { networkProbes, skipNetworkProbes = [], onNetworkLoss }: ClusterConfig,
  network: string,
): boolean {
  return !networkProbes || onNetworkLoss === 'ignore' || skipNetworkProbes.includes(network);
}

/** Describes a network of the node whose probes have had no result since its boot, if there is one. */
export function pendingProbe(config: ClusterConfig, ledger: Ledger, node: NodeId): string | undefined {
  const { boot, networks } = healthRecord(ledger, node) ?? {};
  const isOutdated = boot !== nodeRecord(ledger, node).incarnation?.boot;
  const found = networks?.find(
    ({ name, isPending }) => (isOutdated || isPending) && !skipsProbes(config, name),
  );
  return found && `no probe has passed through ${found.name} on ${nameOfNode(config.nodes, node)} yet`;
}

export function faultText({ name, why, probe }: NetworkState): string {
  return networkFault({ network: name, cause: why, probe });
}

/**
 * Returns why clients cannot reach the service on that node, whether or not it runs there. Without `service`, this
 * covers the services that the node owns.
 */
export function cutOffFromClients(
  ledger: Ledger,
  node: NodeId,
  service?: string,
  isFault = isCutOff,
): string | undefined {
  const record = HEALTH.ofBoot(ledger, node, nodeRecord(ledger, node).incarnation?.boot);
  const isMeant = (id: string): boolean =>
    service === undefined ? serviceEntry(ledger, id)?.owner === node : id === service;
  const found = record?.networks?.find((one) => isFault(one) && one.services.some(isMeant));
  return found && faultText(found);
}

/** Whether a node's warning about a guest's bridge port is obsolete, which the node detects only at its next check. */
export function hasMovedAway(
  { code, service = '' }: Pick<Fault, 'code' | 'service'>,
  ledger: Ledger,
  node: NodeId,
): boolean {
  return (
    hasCode({ code }, 'guest.detached', 'guest.port-down', 'guest.port-filtered') &&
    serviceEntry(ledger, service)?.owner !== node
  );
}

/** Returns a network that a guest might lose by moving from one node to another. */
export function lostByMove(
  from: readonly NetworkState[],
  to: readonly NetworkState[],
): NetworkState | undefined {
  return to.find(
    (there) => isDown(there) && !from.some((here) => here.name === there.name && isCutOff(here)),
  );
}

/** Returns a network whose outage justifies moving a guest from one node to another. */
export function regainedByMove(
  from: readonly NetworkState[],
  to: readonly NetworkState[],
): NetworkState | undefined {
  const works = (name: string): boolean =>
    to.some((there) => there.name === name && (there.state === 'up' || there.state === 'flapping'));
  return from.find(({ name, state }) => state === 'lost' && works(name));
}

/** Since when all these networks have been stable, wall-clock ms. Undefined if one of them is not. */
export function stableSince(networks: readonly NetworkState[]): Millis | undefined {
  if (networks.some(({ state, isPending }) => state !== 'up' || isPending)) return undefined;
  return Math.max(0, ...networks.map(({ since }) => since));
}
