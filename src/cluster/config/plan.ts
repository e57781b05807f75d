/** Plans the effects of a new cluster.xml: which services must be updated, and what currently prevents that. */
import type { ChangingService, ConfigRecord } from '#src/cluster/ledger/config-record.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { disableWhenClean, needsCleanup } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { inState } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { configDelta, type ServiceDelta } from '#src/config/delta.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface ConfigPlan {
  readonly deltas: readonly ServiceDelta[];
  /** Services that must be updated, for the new version's ledger record. */
  readonly changing: readonly ChangingService[];
  /** Services that exist only in the new version. */
  readonly added: readonly ServiceConfig[];
  /** Reasons why the version cannot be applied now, one per line, each with its remedy. */
  readonly objections: readonly Advice[];
}

/** `record` is the ledger record of the active version. Its pending service updates are carried over into the plan. */
export function planChange(
  before: ClusterConfig,
  after: ClusterConfig,
  record: ConfigRecord | undefined,
  ledger: Ledger,
  agents: AgentRegistry,
): ConfigPlan {
  const deltas = configDelta(before.services, after.services, agents);
  const unfinished = new Map(record?.changing.map((change) => [change.service, change]));
  const entry = (id: string): ServiceEntry | undefined => serviceEntry(ledger, id);
  const objections = deltas.flatMap(
    (delta) => objection(delta, entry(delta.service), unfinished, ledger, before.nodes) ?? [],
  );
  const touched = deltas.flatMap((delta) => changeOf(delta) ?? []);
  const changing = new Map(touched.map((change) => [change.service, change]));
  const used = new Set(after.services.flatMap((service) => startOrder(service).map(({ id }) => id)));
  for (const old of [...unfinished.values()].map((change) => unlessTaken(change, used))) {
    const now = changing.get(old.service);
    const stops = [...new Set([...old.stops, ...(now?.stops ?? [])])];
    // A new service that has not been probed yet still needs its probe.
    const what = old.what === 'added' && now?.what !== 'removed' ? 'added' : (now?.what ?? old.what);
    changing.set(old.service, { ...old, ...now, what, stops });
  }
  const ids = new Set(before.services.map(({ id }) => id));
  const added = after.services.filter(({ id }) => !ids.has(id));
  return { deltas, changing: [...changing.values()], added, objections };
}

/** A removed guest is normally left running, but it must be stopped if a service in the new version uses it. */
function unlessTaken(change: ChangingService, used: ReadonlySet<string>): ChangingService {
  if (change.leave !== true || !change.stops.some((id) => used.has(id))) return change;
  const { leave: _, ...stopped } = change;
  return stopped;
}

function changeOf(delta: ServiceDelta): ChangingService | undefined {
  const { service, change, stop, start, reconfigure, leftAlone } = delta;
  const stops = stop.map(({ id }) => id);
  if (change === 'removed') {
    const removed = { service, what: 'removed', stops: delta.removed } as const;
    return leftAlone ? { ...removed, leave: true } : removed;
  }
  if (change === 'added') return { service, what: 'added', stops: [] };
  return stop.length + start.length + reconfigure.length === 0
    ? undefined
    : { service, what: 'changed', stops };
}

function objection(
  delta: ServiceDelta,
  entry: ServiceEntry | undefined,
  unfinished: ReadonlyMap<string, ChangingService>,
  ledger: Ledger,
  nodes: ClusterConfig['nodes'],
): Advice | undefined {
  const { service, change } = delta;
  const isLeft = unfinished.get(service)?.what === 'removed' || (entry?.owner ?? 0) !== 0;
  if (change === 'added' && isLeft)
    return advise`${service} is still being removed: wait until it is gone (${picket('status')}), then try again`;
  if (entry === undefined || entry.owner === 0 || delta.leftAlone) return undefined;
  if (changeOf(delta) === undefined) return undefined;
  const effect = change === 'removed' ? 'would be removed' : 'its resources would change';
  if (isUnmanaged(ledger, service)) {
    const remedy = entry.frozen ? picket('thaw', service) : picket('maintenance', 'off');
    return advise`${service} is ${entry.frozen ? 'frozen' : 'in maintenance'} and ${effect}: first run ${remedy}`;
  }
  if (!needsCleanup(entry)) return undefined;
  const disable = disableWhenClean(service, entry, nodes);
  return advise`${service} ${inState(entry.state)} (${entry.why}) and ${effect}: clean up manually, run ${disable}, then try again`;
}
