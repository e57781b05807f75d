/** Plans a rebalance around the obstacles that the coordinator has detected. */
import type { ObstaclesByService, RebalancePlan } from '#src/cluster/reporter/predictions.ts';
import type { View } from '#src/membership/types.ts';
import { migratableAmong } from '#src/resources/migratable.ts';
import type { PartContext } from '../part.ts';
import { planBalance } from './balance.ts';
import { createSurvey } from './survey.ts';

export function planRebalance(
  context: PartContext,
  view: View,
  obstacles: ObstaclesByService,
): RebalancePlan {
  const { agents, nodeName } = context;
  const { config, ledger } = context.state;
  const survey = createSurvey({ config, view, ledger, agents, ports: context });
  const faults = new Set<string>();
  const affected = new Set<string>();
  const plan = (avoidsFaults: boolean): ReturnType<typeof planBalance> =>
    planBalance({
      survey,
      migratable: (service) => migratableAmong(config.services, service, agents),
      obstacle(id, from, to) {
        const { unready, fault } = obstacles.get(id)?.find(({ node }) => node === to) ?? {};
        if (unready !== undefined || fault === undefined || !avoidsFaults) return unready;
        faults.add(fault);
        affected.add(id);
        return `live migration from ${nodeName(from)} would fail`;
      },
    });
  const { moves, stays, misplaced } = plan(true);
  // A broken path has no effect if another guest moves instead, or if the guest could not have moved anyway.
  const blocked = misplaced.filter((id) => affected.has(id));
  const isPrevented =
    blocked.length > 0 && plan(false).moves.some(({ service }) => blocked.includes(service));
  return { moves, stays, faults: [...faults], blocked: isPrevented ? blocked : [] };
}
