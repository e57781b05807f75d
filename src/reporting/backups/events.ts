/** The events for changes to the records of backups. */
import { duration } from '#src/base/elapsed-time.ts';
import { sameJson } from '#src/base/json.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { LedgerRecord, NodeId } from '#src/membership/types.ts';
import { type GuestBackups, isSnapshot, readBackups, type Schedule } from './records.ts';

type NodeName = (id: NodeId) => string;

export function backupEvents(
  before: LedgerRecord | undefined,
  after: LedgerRecord | undefined,
  nodeName: NodeName,
): readonly EventFields[] {
  const read = (record: LedgerRecord | undefined) => readBackups(new Map(record && [[record.key, record]]));
  const [old, { guests, schedules }] = [read(before), read(after)];
  return [
    ...[...guests].flatMap(([guest, record]) => guestEvents(guest, old.guests.get(guest), record, nodeName)),
    ...[...schedules].flatMap(([target, record]) => runEvents(old.schedules.get(target), record, nodeName)),
  ];
}

function guestEvents(
  guest: string,
  old: GuestBackups | undefined,
  { service, running, good, failure }: GuestBackups,
  nodeName: NodeName,
): readonly EventFields[] {
  const events: EventFields[] = [];
  const about = ({ node, target }: { readonly node: NodeId; readonly target: string }, text: string) => ({
    service,
    node: nodeName(node),
    message: `the backup of ${guest} to ${target} ${text}`,
  });
  if (good !== undefined && !sameJson(good, old?.good)) {
    const text = `completed in ${duration(good.took)}`;
    events.push({ name: 'backup.completed', ...about(good, text), data: { ms: good.took } });
  }
  if (failure !== undefined && !sameJson(failure, old?.failure)) {
    const reason = failure.error;
    events.push({ name: 'backup.aborted', ...about(failure, `failed: ${reason}`), data: { reason } });
  }
  for (const run of running.filter(
    (one) => !isSnapshot(one) && !old?.running.some((other) => sameJson(one, other)),
  ))
    events.push({ name: 'backup.started', ...about(run, `started on ${nodeName(run.node)}`) });
  return events;
}

function runEvents(old: Schedule | undefined, record: Schedule, nodeName: NodeName): readonly EventFields[] {
  const { run, isRunning, error: reason } = record;
  if (isRunning || reason === undefined || (old?.isRunning === false && sameJson(old.run, run))) return [];
  const message = `the scheduled backup to ${run.target} failed: ${reason}`;
  return [{ name: 'backup.failed', node: nodeName(run.node), message, data: { reason } }];
}
