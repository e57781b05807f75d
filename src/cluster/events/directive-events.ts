/** Events when an operator restricts a node or the cluster, or lifts that. Pure. */

import type { EventFields } from '#src/cluster/base/event-log.ts';
import {
  byWhom,
  type DirectiveRecord,
  isRebootKey,
  LOCK,
  restrictedNode,
} from '#src/cluster/ledger/directive-records.ts';
import type { NodeId } from '#src/membership/types.ts';

export function directiveEvents(
  key: string,
  old: DirectiveRecord | null | undefined,
  word: DirectiveRecord,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  const who = byWhom(word);
  const id = restrictedNode(key);
  if (isRebootKey(key)) return rebootEvents(nodeName(id), old, word);
  if ((old?.on ?? false) === word.on) return [];
  if (id !== 0) {
    const node = nodeName(id);
    return word.on
      ? [{ name: 'node.standby', node, message: `${node} is put in standby${who}: its services move away` }]
      : [{ name: 'node.online', node, message: `the standby of ${node} is ended${who}` }];
  }
  if (key === LOCK) {
    return word.on
      ? [{ name: 'cluster.locked', message: `the cluster is locked${who}: nothing is started` }]
      : [{ name: 'cluster.unlocked', message: `the cluster is unlocked${who}` }];
  }
  return word.on
    ? [{ name: 'cluster.maintenance', message: `maintenance${who} begins: all services are left alone` }]
    : [{ name: 'cluster.maintenance-over', message: `maintenance is over${who}` }];
}

function rebootEvents(
  node: string,
  old: DirectiveRecord | null | undefined,
  word: DirectiveRecord,
): readonly EventFields[] {
  const before = old?.on === true ? old.reboot : undefined;
  const who = byWhom(word);
  if (!word.on) {
    if (before === undefined || before.failed !== undefined) return [];
    const message =
      word.reboot !== undefined
        ? `${node} has been booted: its standby ends`
        : `the reboot of ${node} is called off${who}`;
    return [{ name: 'node.online', node, message }];
  }
  const { failed, told, reset } = word.reboot ?? {};
  if (failed !== undefined) {
    if (before?.failed === failed) return [];
    const message = `${node} is not ${reset === undefined ? 'rebooted' : 'reset'}: ${failed}`;
    return [{ name: 'node.reboot-failed', node, message }];
  }
  if (told !== undefined) {
    if (before?.told !== undefined && before.failed === undefined) return [];
    const what = reset === undefined ? 'leaves the cluster and reboots' : 'is fenced';
    return [{ name: 'node.reboots', node, message: `${node} is empty: it ${what}` }];
  }
  if (before !== undefined && before.failed === undefined && before.reset === reset) return [];
  const asked = word.who === '' ? '' : `, as ${word.who} asked`;
  const what =
    reset === undefined
      ? `is to reboot${asked}: its services move away`
      : `is to be reset when it is empty: ${reset}`;
  return [{ name: 'node.standby', node, message: `${node} ${what}` }];
}
