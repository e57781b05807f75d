/** The last rolling reboot and the last drills in the status. */
import type { DrillStatus, NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import {
  type DrillRecord,
  lastDrill,
  openDrill,
  rollingReboot,
} from '#src/cluster/ledger/planned-reboot-records.ts';
import { lastReboot } from '#src/cluster/ledger/reboot-records.ts';
import { rollingObstacle } from '#src/cluster/ledger/rolling-progress.ts';
import { awaitsDrill, currentTerms, fencesItself } from '#src/cluster/ledger/watchdog-terms.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { whyNoDrill } from '#src/fencing/drillable.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { DirectiveStatusInput } from './directives.ts';

export function rollingRebootField({
  config,
  ledger,
}: DirectiveStatusInput): Pick<StatusDocument, 'rollingReboot'> {
  const record = rollingReboot(ledger);
  if (record === undefined) return {};
  const { who, since, state, failed, nodes } = record;
  const remaining = nodes.flatMap(({ id, boot }) =>
    nodeRecord(ledger, id).incarnation?.boot === boot ? nameOfNode(config.nodes, id) : [],
  );
  return { rollingReboot: { who, since, state, remaining, ...(failed !== undefined && { failed }) } };
}

export function rollingRebootWaits(input: DirectiveStatusInput): readonly Condition[] {
  const record = rollingReboot(input.ledger);
  if (record?.state !== 'running' && record?.state !== 'failed') return [];
  const { who, since, failed } = record;
  const facts = { who, since, remaining: rollingRebootField(input).rollingReboot?.remaining ?? [] };
  if (failed !== undefined) return [condition('reboot.rolling-failed', { ...facts, cause: failed })];
  const cause = rollingObstacle(input.config, input.ledger, record)?.why ?? 'checking the failover readiness';
  return [condition('reboot.rolling', { ...facts, cause })];
}

/** A drill is in progress until its result is recorded, which is shortly after its directive has ended. */
export function finishingDrillField(ledger: Ledger, { id }: NodeConfig): Pick<NodeStatus, 'reboot'> {
  const record = lastReboot(ledger, id);
  if (record?.on !== false || openDrill(ledger, id) === undefined) return {};
  return {
    reboot: {
      who: record.who,
      since: record.since,
      failed: null,
      drill: true,
      ...(record.reboot?.watchdog && { watchdog: true }),
    },
  };
}

export function drillWarnings(nodes: readonly NodeConfig[], ledger: Ledger): readonly Condition[] {
  return nodes.flatMap(({ id, name: node }): readonly Condition[] => {
    const isFenceMethod = fencesItself(nodes, id);
    if (currentTerms(ledger, id)?.tested?.passed === false)
      return [condition('watchdog.drill-failed', { node, isFenceMethod })];
    // A drill is possible only for a member.
    const isDue = isFenceMethod && awaitsDrill(ledger, id) && nodeRecord(ledger, id).standing === 'member';
    return isDue ? [condition('watchdog.untested', { node })] : [];
  });
}

export function drillField(ledger: Ledger, node: NodeConfig): Pick<NodeStatus, 'drill' | 'watchdogDrill'> {
  const shown = ({ view: _, ...drill }: DrillRecord): DrillStatus => drill;
  const [power, watchdog] = [lastDrill(ledger, node.id), lastDrill(ledger, node.id, true)];
  return {
    ...(whyNoDrill(node) === undefined && { drill: power === undefined ? null : shown(power) }),
    ...(watchdog && { watchdogDrill: shown(watchdog) }),
  };
}
