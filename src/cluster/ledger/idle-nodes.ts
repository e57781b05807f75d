/**
 * Proves that a node without a vote runs nothing, if cluster.xml allows no service on it. Only a voter could give it quorum
 * and another cluster.xml. Like a departure, the proof therefore ends if a voter may have continued unobserved.
 */
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { MergeInput } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { servicesOn } from './services-on.ts';

/** Whether the new view records the node as idle. `managed` includes the services that are being removed. */
export function provesIdle(
  { id, votes }: NodeConfig,
  input: MergeInput,
  config: ClusterConfig,
  managed: ClusterConfig,
): boolean {
  if (votes > 0) return false;
  const isUnused = !config.services.some((service) => mayRunOn(service, config, id));
  const reportOf = (node: NodeId) => input.acceptances.find(({ member }) => member.id === node)?.services;
  const report = reportOf(id);
  if (report !== undefined) return isUnused && report.every(({ state }) => state === 'stopped');
  if (input.startUp && config.nodes.some((node) => node.votes > 0 && !reportOf(node.id))) return false;
  // The merged ledger is not sufficient, because a view without quorum can have the higher stamps.
  return input.acceptances.every(({ ledger }) => {
    const isProven = isUnused ? nodeRecord(ledger, id).idle === true : isIdle(ledger, id);
    return isProven && servicesOn(id, managed, ledger).length === 0;
  });
}

/** Whether services start and move although the node is lost or held. A member may have received services since its report. */
export function isIdle(ledger: Ledger, id: NodeId): boolean {
  const { standing, idle } = nodeRecord(ledger, id);
  return idle === true && standing !== 'member';
}
