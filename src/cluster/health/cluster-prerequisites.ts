/** Decides for the coordinator which members have the prerequisites of a service, or may soon have them. */

import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Unready } from '#src/cluster/ledger/prerequisite-records.ts';
import {
  PREREQUISITES,
  type PrerequisiteRecord,
  prerequisiteRecordOf,
  unreadyBy,
} from '#src/cluster/ledger/prerequisite-records.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { MemberFacts } from './member-facts.ts';

export interface ClusterPrerequisites {
  isNeeded(service: ServiceConfig): boolean;
  unready(node: NodeId, service: ServiceConfig): Unready;
  /** The services whose copy on the node is on a hung disk. */
  hungOn(node: NodeId): readonly string[];
  /**
   * Whether the node may soon report that it can start the service. That applies for a limited time if it has not reported
   * since it booted, or if the service could start nowhere until just now.
   */
  isAwaited(node: NodeId, service: string): boolean;
}

/** A member reports within a heartbeat or two, once DRBD's tools have responded. */
const FIRST_REPORT_MS: Millis = 10_000;
/** In a cold start, the second copy becomes usable after DRBD has connected, and possibly after a short resync. */
const SECOND_COPY_MS: Millis = 10_000;

const withPrerequisites = new WeakMap<ServiceConfig, boolean>();

export function hasPrerequisites(service: ServiceConfig, agents: AgentRegistry): boolean {
  const isNeeded = ({ type }: { type: string }): boolean => agents.find(type)?.prerequisites !== undefined;
  return withPrerequisites.getOrInsertComputed(service, () => startOrder(service).some(isNeeded));
}

export function createClusterPrerequisites(
  deps: Pick<NodeContext, 'clock' | 'config'> & { readonly view: View; readonly agents: AgentRegistry },
  { ledger, bootOf, onChange, reevaluateAfter }: MemberFacts,
): ClusterPrerequisites {
  const { view, clock } = deps;
  const began = clock.now();
  /** For the services that have just gained their first usable node, the end of the wait for the other nodes. */
  const settlesAt = new Map<string, Millis>();
  const canStart = (node: NodeId, service: string, record: PrerequisiteRecord | undefined): boolean =>
    unreadyBy(record, bootOf(node), service).start === undefined;
  const canStartNow = (node: NodeId, service: string): boolean =>
    canStart(node, service, prerequisiteRecordOf(ledger, node));
  /** Whether the service has a prerequisite that must be ready before it can start. */
  const isNeeded = (service: ServiceConfig): boolean => hasPrerequisites(service, deps.agents);

  reevaluateAfter(FIRST_REPORT_MS);
  onChange(PREREQUISITES, (node, before) => {
    for (const { id: service } of deps.config().services.filter(isNeeded)) {
      if (canStart(node, service, before)) continue;
      // Only the first usable node begins a wait.
      if (view.members.some(({ id }) => canStartNow(id, service) !== (id === node))) continue;
      settlesAt.set(service, clock.now() + SECOND_COPY_MS);
      reevaluateAfter(SECOND_COPY_MS, () => view.members.some(({ id }) => !canStartNow(id, service)));
    }
  });

  return {
    isNeeded,
    unready: (node, { id }) => unreadyBy(prerequisiteRecordOf(ledger, node), bootOf(node), id),
    hungOn(node) {
      const services = PREREQUISITES.ofBoot(ledger, node, bootOf(node))?.services ?? {};
      return Object.keys(services).filter((id) => services[id]?.copy?.fault === 'hung');
    },
    isAwaited: (node, service) =>
      (prerequisiteRecordOf(ledger, node)?.boot !== bootOf(node) && clock.now() - began < FIRST_REPORT_MS) ||
      (clock.now() < (settlesAt.get(service) ?? -Infinity) && !canStartNow(node, service)),
  };
}
