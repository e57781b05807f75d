/**
 * Ends the delay after a failed start when the node stops reporting an obstacle to that service. Only the delay ends:
 * the start is placed and checked like any other, and a service whose stop has failed is not affected.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ClusterHealth } from '#src/cluster/health/cluster-health.ts';
import type { ClusterPrerequisites } from '#src/cluster/health/cluster-prerequisites.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { awaitsRetryOn, FAILURE_TIMEOUT } from '#src/resources/rules/failed-starts.ts';
import type { ServiceController } from '../services/controller.ts';

export interface RepairDeps extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'ledger'> {
  readonly view: View;
  readonly services: Pick<ServiceController, 'index' | 'entry' | 'apply' | 'evaluate'>;
  readonly health: Pick<ClusterHealth, 'finding' | 'storageFault'>;
  readonly prerequisites: Pick<ClusterPrerequisites, 'isNeeded' | 'unready'>;
}

/** An obstacle may flap, or be caused by the start itself, so only this many retries are early within FAILURE_TIMEOUT. */
const EARLY_RETRIES = 3;

/** Returns a function that must be called when a service or a published fact has changed. */
export function createRepairCheck(deps: RepairDeps): () => void {
  const { clock, config, services, health, prerequisites } = deps;
  const retries = new Map<string, readonly Millis[]>();
  let known = new Map<string, readonly string[]>();

  function hostObstacles(service: ServiceConfig, node: NodeId): readonly string[] {
    const isUnready =
      prerequisites.isNeeded(service) && prerequisites.unready(node, service).start !== undefined;
    return [
      ...(isUnready ? ['prerequisites'] : []),
      ...(health.storageFault(node, service) === undefined ? [] : ['storage']),
      ...service.needs.flatMap((check) =>
        health.finding(node, check) === undefined ? [] : `check ${check}`,
      ),
    ];
  }

  function retry(service: string, node: NodeId, key: string): boolean {
    const failure = services.entry(service)?.failedOn.findLast((one) => one.node === node);
    const recent = (retries.get(key) ?? []).filter((at) => clock.now() - at < FAILURE_TIMEOUT);
    if (failure?.atStart !== true || failure.worthATry || recent.length >= EARLY_RETRIES) return false;
    retries.set(key, [...recent, clock.now()]);
    const fields = { service, node: nameOfNode(config().nodes, node) };
    deps.log.info(fields, 'an obstacle to the start is gone, so the node can be retried');
    services.apply(service, { type: 'retry', target: node });
    return true;
  }

  return () => {
    const previous = known;
    let isRetried = false;
    known = new Map();
    for (const { id: node, incarnation } of deps.view.members) {
      const waiting = services.index.where((entry) => awaitsRetryOn(entry, node));
      const findings = waiting.length === 0 ? {} : fitnessOf(deps.ledger(), node, incarnation.boot);
      for (const service of waiting) {
        const key = `${service.id} ${node}`;
        const unfit = (findings[service.id] ?? []).filter(({ prevents }) => prevents === 'start');
        const now = [...unfit.map(({ cause }) => cause), ...hostObstacles(service, node)];
        const before = previous.get(key) ?? [];
        known.set(key, now);
        // A finding that remains may be wrong, so it does not prevent the retry.
        const isRepaired = now.length < before.length && now.every((one) => before.includes(one));
        if (isRepaired && retry(service.id, node, key)) isRetried = true;
      }
    }
    if (isRetried) services.evaluate();
  };
}
