/** The coordinator's record of service prerequisites on each node, built from the ledger and members' reports. */
import type { Cancel, Millis } from '#src/base/ports.ts';
import {
  type PrerequisiteRecord,
  prerequisiteRecord,
  prerequisiteRecordOf,
  prerequisitesKey,
  unreadyBy,
} from '#src/cluster/ledger/prerequisite-records.ts';
import type { AgentRegistry, Unready } from '#src/config/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ClusterHealthDeps } from './cluster-health.ts';

export interface ClusterPrerequisitesDeps
  extends Pick<ClusterHealthDeps, 'view' | 'ledger' | 'clock' | 'submit' | 'config'> {
  readonly agents: AgentRegistry;
  /** Called when the set of services that a node can run may have changed. */
  readonly changed: () => void;
}

export interface ClusterPrerequisites {
  /** Handles a member's report about itself. */
  onReport(node: NodeId, record: PrerequisiteRecord): void;
  /** Whether the service has a prerequisite that must be ready before it can start. */
  isNeeded(service: ServiceConfig): boolean;
  unready(node: NodeId, service: ServiceConfig): Unready;
  /** The services whose copy on the node is on a hung disk. */
  hungOn(node: NodeId): readonly string[];
  /**
   * Whether the node may soon report that it can start the service. That applies for a limited time if it has not reported
   * since it booted, or if the service could start nowhere until just now.
   */
  isAwaited(node: NodeId, service: string): boolean;
  stop(): void;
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

export function createClusterPrerequisites(deps: ClusterPrerequisitesDeps): ClusterPrerequisites {
  const { view, ledger } = deps;
  const records = new Map<NodeId, PrerequisiteRecord>();
  const began = deps.clock.now();
  const overdue = deps.clock.after(FIRST_REPORT_MS, deps.changed);
  const bootOf = (node: NodeId): string | undefined =>
    view.members.find((member) => member.id === node)?.incarnation.boot;
  const recordOf = (node: NodeId): PrerequisiteRecord | undefined =>
    records.get(node) ?? prerequisiteRecordOf(ledger, node);
  const canStart = (node: NodeId, service: string): boolean =>
    unreadyBy(recordOf(node), bootOf(node), service).start === undefined;
  /** The services that have just gained their first usable node, with the timers that end the wait for the other nodes. */
  const settling = new Map<string, Cancel>();

  function awaitOtherNodes(service: string): void {
    settling.get(service)?.();
    const cancel = deps.clock.after(SECOND_COPY_MS, () => {
      settling.delete(service);
      if (view.members.some(({ id }) => !canStart(id, service))) deps.changed();
    });
    settling.set(service, cancel);
  }

  return {
    onReport(node, { boot, services }) {
      const record = prerequisiteRecord(boot, Object.entries(services));
      const blocked = deps
        .config()
        .services.filter(
          (service) =>
            hasPrerequisites(service, deps.agents) &&
            !view.members.some(({ id }) => canStart(id, service.id)),
        );
      records.set(node, record);
      for (const { id } of blocked) if (canStart(node, id)) awaitOtherNodes(id);
      void deps.submit(new Map([[prerequisitesKey(node), record]])).then((isCommitted) => {
        if (isCommitted) deps.changed();
      });
    },
    isNeeded: (service) => hasPrerequisites(service, deps.agents),
    unready: (node, { id }) => unreadyBy(recordOf(node), bootOf(node), id),
    hungOn(node) {
      const record = recordOf(node);
      const isHung = (id: string): boolean => unreadyBy(record, bootOf(node), id).copy?.fault === 'hung';
      return Object.keys(record?.services ?? {}).filter(isHung);
    },
    isAwaited: (node, service) =>
      (recordOf(node)?.boot !== bootOf(node) && deps.clock.now() - began < FIRST_REPORT_MS) ||
      (settling.has(service) && !canStart(node, service)),
    stop() {
      overdue();
      for (const cancel of settling.values()) cancel();
    },
  };
}
