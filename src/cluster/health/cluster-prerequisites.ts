/** The coordinator's record of service prerequisites on each node, built from the ledger and members' reports. */
import type { AgentRegistry, Unready } from '#src/agents/agent.ts';
import {
  type PrerequisiteRecord,
  prerequisiteRecord,
  prerequisiteRecordOf,
  prerequisitesKey,
  unreadyBy,
} from '#src/cluster/ledger/prerequisite-records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ClusterHealthDeps } from './cluster-health.ts';

export interface ClusterPrerequisitesDeps
  extends Pick<ClusterHealthDeps, 'view' | 'ledger' | 'clock' | 'submit'> {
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
  /** Whether the node has not reported since it booted, and the time limit for that first report has not passed. */
  isAwaited(node: NodeId): boolean;
  stop(): void;
}

/** A member reports within a heartbeat or two, once DRBD's tools have responded. */
const FIRST_REPORT_MS: Millis = 10_000;

const withPrerequisites = new WeakMap<ServiceConfig, boolean>();

export function hasPrerequisites(service: ServiceConfig, agents: AgentRegistry): boolean {
  const known = withPrerequisites.get(service);
  if (known !== undefined) return known;
  const has = startOrder(service).some(({ type }) => agents.find(type)?.prerequisites !== undefined);
  withPrerequisites.set(service, has);
  return has;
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
  return {
    onReport(node, { boot, services }) {
      const record = prerequisiteRecord(boot, Object.entries(services));
      records.set(node, record);
      void deps.submit(new Map([[prerequisitesKey(node), record]])).then((isCommitted) => {
        if (isCommitted) deps.changed();
      });
    },
    isNeeded: (service) => hasPrerequisites(service, deps.agents),
    unready: (node, { id }) => unreadyBy(recordOf(node), bootOf(node), id),
    isAwaited: (node) => recordOf(node)?.boot !== bootOf(node) && deps.clock.now() - began < FIRST_REPORT_MS,
    stop: overdue,
  };
}
