/** The default context of a merge: three nodes, no heartbeats from outside the view, and no requests. */
import type { MergeContext } from '#src/cluster/ledger/merge-view.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';

export function mergeContext(services: ClusterPlan['services'] = []): MergeContext {
  return {
    config: clusterConfig({ nodes: 3, services }),
    now: NOW,
    mayFence: true,
    confirmedDown: new Map(),
    nodeName: (id) => `node${id}`,
    whyFenced: () => undefined,
    heard: () => undefined,
    held: () => false,
    idleFor: 0,
  };
}
