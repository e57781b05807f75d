/** The waits that `picket status` shows for services that still run with an older configuration version. */

import {
  type ChangingService,
  type ConfigRecord,
  configRecord,
  pendingChange,
} from '#src/cluster/ledger/config-record.ts';
import { inMaintenance, isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { disableWhenClean, needsCleanup } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { toRun } from '#src/conditions/remedies.ts';
import type { Condition, Ending } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findService } from '#src/config/services/find.ts';
import { lostAmong } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { canceledMove, canceledStop } from '#src/resources/rules/canceled-move.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { heldBy } from './held-back.ts';

type Config = Pick<ClusterConfig, 'services' | 'nodes'>;

/** `config` is the version that this node uses. */
export function configWaits(ledger: Ledger, config: Config): readonly Condition[] {
  const record = configRecord(ledger);
  if (record === undefined) return [];
  return record.changing.map((change) => {
    const facts = { id: change.service, version: record.version, since: record.at };
    const blocked = blockedChange(record, change.service, serviceEntry(ledger, change.service));
    if (blocked !== undefined) return condition('config.blocked', { ...facts, ...blocked });
    const end = endOf(change, ledger, record.changing, config);
    return condition('config.rollout', { ...facts, change: change.what, end });
  });
}

/** Why the version is not applied to the service, if a guest did not shut down for it. Each version gets one attempt. */
export function blockedChange(
  record: ConfigRecord | undefined,
  id: string,
  entry: ServiceEntry | undefined,
): { readonly cause: string; readonly end: Advice } | undefined {
  if (record === undefined || entry === undefined) return undefined;
  const cause = (canceledMove(entry)?.at ?? -1) >= record.at ? canceledStop(entry) : undefined;
  if (cause === undefined) return undefined;
  const change = pendingChange(record, id);
  if (change === undefined) return undefined;
  const force =
    change.what === 'removed' ? picket('disable', id, '--force') : picket('restart', id, '--force');
  return { cause, end: advise`the guest is off; to power it off, run: ${force}` };
}

function endOf(
  { service, what, stops, leave }: ChangingService,
  ledger: Ledger,
  changing: readonly ChangingService[],
  { services, nodes }: Config,
): Ending {
  const entry = serviceEntry(ledger, service);
  if (entry !== undefined && needsCleanup(entry))
    return advise`you have cleaned up manually and run: ${disableWhenClean(service, entry, nodes)}`;
  if (entry !== undefined && entry.owner !== 0 && isUnmanaged(ledger, service))
    return toRun(joined(stepsToManage(service, entry.frozen, ledger), '; '));
  const [lost] = lostAmong(nodes, ledger);
  if (lost !== undefined) return advise`${lost.name} is confirmed off`;
  if (what === 'added') return advise`all nodes have probed the service`;
  if (leave === true) return advise`its node has released it`;
  if (stops.length > 0) return advise`${stops.join(', ')} stopped`;
  const config = findService(services, service);
  const held = config === undefined ? undefined : heldBy(config, changing);
  return advise`it is running with the new configuration${held === undefined ? '' : ` (${held})`}`;
}

/** Commands that let Picket manage the service again. */
function stepsToManage(service: string, frozen: boolean, ledger: Ledger): readonly Advice[] {
  return [
    ...(inMaintenance(ledger) ? [advise`${picket('maintenance', 'off')}`] : []),
    ...(frozen ? [advise`${picket('thaw', service)}`] : []),
  ];
}
