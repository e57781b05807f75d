/** The guests that have yet to return to a node after its standby, as every member shows them. */

import type { ServiceStatus } from '#src/api/types/status.ts';
import { whyCopiesDiffer } from '#src/cluster/ledger/difference-records.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { pendingProbe } from '#src/cluster/ledger/network-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { directiveReason } from '#src/cluster/reporter/directive-fields.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { abandonedReturn, awayFrom } from '#src/resources/rules/home.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { DirectiveStatusInput } from './directives.ts';

export function returnWaits({ config, ledger }: DirectiveStatusInput): readonly Condition[] {
  return config.services.flatMap(({ id: service }) => {
    const entry = serviceEntry(ledger, service);
    const home = entry && homeOf(entry, config.nodes);
    if (entry?.state !== 'started' || home === undefined) return [];
    const { standing, since } = nodeRecord(ledger, home.id);
    if (standing !== 'member' || standbyDirective(ledger, home.id) !== undefined) return [];
    const facts = { service, node: home.name, since: Math.max(since, entry.since) };
    const abandoned = abandonedReturn(entry);
    if (abandoned !== undefined) return condition('return.failed', { ...facts, cause: abandoned.why });
    const failure = entry.notTo?.findLast(({ node }) => node === home.id);
    const cause =
      (entry.frozen ? 'it is frozen' : directiveReason(ledger)) ||
      (prerequisiteRecordOf(ledger, home.id)?.services[service]?.move ??
        whyCopiesDiffer(config, ledger, [service]) ??
        pendingProbe(config, ledger, home.id) ??
        (failure && `the last migration failed (${failure.why})`));
    return condition('return.pending', { ...facts, cause });
  });
}

export function displacedField(
  entry: ServiceEntry,
  { nodes }: ClusterConfig,
): Pick<ServiceStatus, 'displacedFrom'> {
  const home = homeOf(entry, nodes);
  return home === undefined ? {} : { displacedFrom: home.name };
}

export function homeOf(entry: ServiceEntry, nodes: readonly NodeConfig[]): NodeConfig | undefined {
  return entry.home && nodes.find(({ id }) => id === awayFrom(entry));
}
