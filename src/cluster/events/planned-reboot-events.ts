/** The events for changes to the records of rolling reboots and drills. */
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { byWhom } from '#src/cluster/ledger/directive-records.ts';
import {
  drilledNode,
  drillKey,
  lastDrill,
  ROLLING_REBOOT,
  rollingReboot,
} from '#src/cluster/ledger/planned-reboot-records.ts';
import { drillText } from '#src/conditions/drill.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export function plannedRebootEvents(
  key: string,
  before: Ledger,
  after: Ledger,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  if (key === ROLLING_REBOOT) return rollingEvents(before, after);
  const id = drilledNode(key);
  if (id === undefined) return [];
  const isWatchdog = key === drillKey(id, true);
  const drill = lastDrill(after, id, isWatchdog);
  if (drill === undefined || drill.at === lastDrill(before, id, isWatchdog)?.at) return [];
  const node = nodeName(id);
  return [
    {
      name: drill.failed === null ? 'fence.drill-passed' : 'fence.drill-failed',
      node,
      message: drillText(node, drill, isWatchdog),
    },
  ];
}

function rollingEvents(before: Ledger, after: Ledger): readonly EventFields[] {
  const record = rollingReboot(after);
  if (record === undefined || record.state === rollingReboot(before)?.state) return [];
  if (record.state === 'failed')
    return [{ name: 'cluster.reboot-failed', message: `the rolling reboot has stopped: ${record.failed}` }];
  const outcome = { running: `was started${byWhom(record)}`, done: 'is complete', canceled: 'was canceled' };
  return [{ name: 'cluster.reboot', message: `the rolling reboot ${outcome[record.state]}` }];
}
