/** The waits of leaving nodes, as every member shows them: services that cannot move or are still moving. */
import type { Millis } from '#src/base/ports.ts';
import { inMaintenance, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { toRun } from '#src/conditions/remedies.ts';
import type { Condition, Ending } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { cleanUp, needsCleanup } from './clean-up.ts';

type Known = Pick<ClusterConfig, 'services' | 'nodes'>;

/** A service that cannot move until an operator acts. */
export interface Stuck {
  readonly id: string;
  readonly why: string;
  readonly ends: Ending;
}

/**
 * The services that keep this node from leaving, because their storage is not up to date on the other nodes. Differing
 * copies do not, because a host shutdown would then end in a fence, and the failover would start the other copy.
 */
export function indispensable(node: NodeId, ledger: Ledger, { services, nodes }: Known): readonly Stuck[] {
  const name = nameOfNode(nodes, node);
  const mayStop = standbyDirective(ledger, node)?.stop === true;
  const unready = prerequisiteRecordOf(ledger, node)?.services;
  return services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    const { leave: why, move } = unready?.[id] ?? {};
    if (why === undefined || entry?.state !== 'started') return [];
    // An owner without a current copy reads and writes through this node, provided that the copies are connected.
    const isHere = entry.owner === node;
    if (isHere ? mayStop : move !== undefined) return [];
    const stop = isHere ? picket('standby', name, '--stop') : picket('disable', id);
    return [{ id, why, ends: advise`that is resolved; to stop the service anyway, run: ${stop}` }];
  });
}

export function stuckOn(node: NodeId, ledger: Ledger, { services, nodes }: Known): readonly Stuck[] {
  return services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    // A service in `error` may be running on any node, so no node is recorded as left until that is resolved.
    if (entry === undefined || (entry.state !== 'error' && !mayRunOn(entry).includes(node))) return [];
    if (needsCleanup(entry))
      return [{ id, why: entry.why, ends: { ...cleanUp(id, entry, nodes), manual: true } }];
    if (entry.state !== 'started') return [];
    if (inMaintenance(ledger)) return [{ id, why: 'maintenance', ends: toRun(picket('maintenance', 'off')) }];
    return entry.frozen ? [{ id, why: 'frozen', ends: toRun(picket('thaw', id)) }] : [];
  });
}

export interface Leaver {
  readonly node: NodeId;
  /** `this node`, or the node's name. */
  readonly name: string;
  /** When the leave was requested, wall-clock ms. */
  readonly since: Millis;
  /** The leave was refused, and will be retried when nothing blocks it. */
  readonly postponed: boolean;
  /** Why the leave was refused. Empty if only the leaving node has that information. */
  readonly why: string;
}

export function leaverWaits(
  { node, name, since, postponed, why }: Leaver,
  ledger: Ledger,
  config: Known,
): readonly Condition[] {
  const facts = { node: config.nodes.find(({ id }) => id === node)?.name ?? name, subject: name, since };
  const stuck = [...stuckOn(node, ledger, config), ...(postponed ? indispensable(node, ledger, config) : [])];
  if (stuck.length > 0)
    return stuck.map(({ id, why: cause, ends: end }) =>
      condition('leave.blocked', { ...facts, id, cause, end }),
    );
  if (postponed) return [condition('leave.postponed', { ...facts, cause: why })];
  const ids = servicesOn(node, config, ledger).map(({ id }) => id);
  return ids.length === 0 ? [] : [condition('leave.draining', { ...facts, ids })];
}
