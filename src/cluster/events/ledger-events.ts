/** Derives events from the differences between two ledger states, so that every member reports the same events. */

import type { EventFields, EventLog } from '#src/cluster/base/event-log.ts';
import { numberedLine } from '#src/cluster/base/rgmanager-messages.ts';
import { letInNode } from '#src/cluster/fencing/fence-loop.ts';
import {
  CONFIG_KEY,
  CONFIG_RECORD,
  type ConfigRecord,
  shortDigest,
} from '#src/cluster/ledger/config-record.ts';
import {
  byWhom,
  DIRECTIVE_RECORD,
  type DirectiveRecord,
  isDirectiveKey,
  isPostponed,
  isRebootKey,
  LOCK,
  restrictedNode,
} from '#src/cluster/ledger/directive-records.ts';
import { failoverOf } from '#src/cluster/ledger/failover-id.ts';
import { FENCE_RECORD, LET_IN_RECORD, type LetIn } from '#src/cluster/ledger/fence-record.ts';
import {
  drilledNode,
  drillKey,
  lastDrill,
  ROLLING_REBOOT,
  rollingReboot,
} from '#src/cluster/ledger/planned-reboot-records.ts';
import {
  type FenceRecord,
  isOpen,
  isServiceKey,
  lastFenceOf,
  serviceEntry,
} from '#src/cluster/ledger/records.ts';
import { SHUTDOWN, SHUTDOWN_RECORD, type ShutdownRecord } from '#src/cluster/ledger/shutdown-record.ts';
import { forcedOffEvent } from '#src/cluster/services/forced-off-reports.ts';
import { sameParts } from '#src/cluster/services/part-reports.ts';
import { drillText } from '#src/conditions/drill.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { JOINED, NODE_RECORD, newRecords, nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, LedgerRecord, NodeId, NodeRecord } from '#src/membership/types.ts';
import { establishedState, migrationPause } from '#src/resources/rules/service-record.ts';
import { SERVICE_RECORD, stateShown } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { RecordKind } from '#src/wire/record-kind.ts';
import { serviceText } from './service-message.ts';

type NodeName = (id: NodeId) => string;
export type EmitChanges = (ledger: Ledger, view: Epoch) => void;

/**
 * Returns a function that emits the events for the changes since its last call. After startup, only the changes of the
 * current view are emitted, because only the other members have the times of earlier changes. `initial` is the ledger
 * with which the daemon started.
 */
export function createEventDiff(nodeName: NodeName, events: EventLog, initial: Ledger): EmitChanges {
  let reported: Ledger | undefined;
  return (ledger, view) => {
    if (ledger === reported) return;
    const before = reported ?? olderRecords(ledger, view);
    // A change that causes an exception must not prevent the events of later changes.
    reported = ledger;
    for (const event of ledgerEvents(before, ledger, nodeName, initial)) events.emit(event, 'cluster');
  };
}

/**
 * The records that predate this view. Every view writes the records of all members again, so the stamp does not show
 * who is new. Only the member that joined last is treated as new.
 */
function olderRecords(ledger: Ledger, view: Epoch): Ledger {
  const latest = Math.max(
    ...[...ledger.values()].flatMap(({ value }) => (isMember(value) ? value.since : [])),
  );
  const isOlder = ({ stamp, value }: LedgerRecord): boolean =>
    !sameEpoch(stamp.epoch, view) || (isMember(value) && value.since < latest);
  return new Map([...ledger].filter(([, record]) => isOlder(record)));
}

function isMember(value: unknown): value is NodeRecord {
  return (value as Partial<NodeRecord> | null)?.standing === 'member';
}

/** The events for all changed records: nodes first, then fences and directives, then services. */
export function ledgerEvents(
  before: Ledger,
  after: Ledger,
  nodeName: NodeName,
  initial: Ledger = before,
): readonly EventFields[] {
  const order = (key: string): number => {
    if (key.startsWith('node:') || key === SHUTDOWN) return 0;
    return key.startsWith('fence:') || isDirectiveKey(key) || letInNode(key) !== undefined ? 1 : 2;
  };
  const takenOver = takeoversIn(after);
  return newRecords(before, after)
    .toSorted((a, b) => order(a.key) - order(b.key))
    .flatMap(({ key, value }) => {
      const read = <T>(
        kind: RecordKind<T | undefined>,
        events: (old: T | undefined, record: T) => readonly EventFields[],
      ): readonly EventFields[] => {
        const record = kind.read(value);
        return record === undefined ? [] : events(kind.read(before.get(key)?.value), record);
      };
      if (isServiceKey(key))
        return read(SERVICE_RECORD, (old, entry) => {
          const isFailure = hasFailed(old ?? serviceEntry(initial, key), entry);
          return serviceEvents(key, old, entry, isFailure, takenOver, nodeName);
        });
      if (key.startsWith('node:'))
        return read(NODE_RECORD, (old, record) =>
          nodeEvents(Number(key.slice(5)), old, record, after, nodeName),
        );
      if (key.startsWith('fence:'))
        return read(FENCE_RECORD, (old, record) => fenceEvents(key.slice(6), old, record, after, nodeName));
      if (key === CONFIG_KEY) return read(CONFIG_RECORD, configEvents);
      if (key === SHUTDOWN) return read(SHUTDOWN_RECORD, shutdownEvents);
      const invited = letInNode(key);
      if (invited !== undefined)
        return read(LET_IN_RECORD, (old, record) => letInEvents(nodeName(invited), old, record));
      if (isDirectiveKey(key))
        return read(DIRECTIVE_RECORD, (old, record) => directiveEvents(key, old, record, nodeName));
      return key === ROLLING_REBOOT
        ? rollingEvents(before, after)
        : drillEvents(key, before, after, nodeName);
    });
}

function shutdownEvents(old: ShutdownRecord | undefined, record: ShutdownRecord): readonly EventFields[] {
  if (old?.since === record.since || record.phase === 'over') return [];
  return record.phase === 'canceled'
    ? [{ name: 'cluster.shutdown-canceled', message: `the shutdown was canceled${byWhom(record)}` }]
    : [{ name: 'cluster.shutdown', message: `the cluster is being shut down${byWhom(record)}` }];
}

const STANDING_TEXT: Readonly<Record<NodeRecord['standing'], string>> = {
  member: 'is a member',
  left: 'is offline',
  held: 'is temporarily absent',
  lost: 'is lost',
  fenced: 'is confirmed off',
  never: 'has never joined',
};
function nodeEvents(
  id: NodeId,
  old: NodeRecord | undefined,
  { standing, since, why }: NodeRecord,
  after: Ledger,
  nodeName: NodeName,
): readonly EventFields[] {
  const isRenewed = (): boolean =>
    old?.since !== since && lastFenceOf(after, id)?.record.repeats === old?.since;
  if (old?.standing === standing && !(standing === 'fenced' && isRenewed())) return [];
  // A missing node also becomes a member when a view without quorum voids the proof that it is down.
  if (standing === 'member' && why !== JOINED) return [];
  const node = nodeName(id);
  const name = standing === 'member' ? 'node.joined' : (`node.${standing}` as const);
  const failover = standing === 'lost' || standing === 'fenced' ? failoverOf(id, after) : undefined;
  const message =
    standing === 'member'
      ? `${node} joined the cluster`
      : `${node} ${STANDING_TEXT[standing] ?? `is ${standing}`}: ${why}`;
  const parts = standing === 'lost' && { parts: { cause: why } };
  return [{ name, node, message, ...parts, ...(failover === undefined ? {} : { failover }) }];
}

function fenceEvents(
  id: string,
  old: FenceRecord | undefined,
  record: FenceRecord,
  after: Ledger,
  nodeName: NodeName,
): readonly EventFields[] {
  const node = nodeName(record.node);
  const isBack = old !== undefined && isOpen(old) && record.state === 'called-off';
  // A fence that continues under another ID is not reported.
  if (isBack && nodeRecord(after, record.node).standing === 'member') {
    const message = `fencing of ${node} was canceled: ${record.evidence}`;
    return [{ name: 'fence.called-off', node, failover: id, message }];
  }
  if (old !== undefined || !isOpen(record)) return [];
  const asked = record.asked ? ` (${record.drill ? 'drill ' : ''}requested by an operator)` : '';
  const message = `${nodeName(record.by)} is fencing ${node}${asked}`;
  return [{ name: 'fence.started', node, failover: id, message }];
}

function letInEvents(node: string, old: LetIn | undefined, { who, since }: LetIn): readonly EventFields[] {
  if (old?.since === since) return [];
  const message = `${node} was admitted${byWhom({ who })}; its earlier fences no longer count toward the limit`;
  return [{ name: 'node.let-in', node, message }];
}

/** Whether a running service has failed, or has disappeared while its node was rebooting or had no daemon. */
function hasFailed(old: ServiceEntry | undefined, entry: ServiceEntry): boolean {
  if (entry.state === 'recovering') return entry.owner !== 0 && old?.state !== 'recovering';
  if (isInterrupted(entry)) return old?.why !== entry.why;
  if (old === undefined || establishedState(old) !== 'started') return false;
  const { kind, beforeStart } = entry.whyParts ?? {};
  if (entry.state === 'stopped') return kind === 'found-stopped' && beforeStart !== undefined;
  // The probe has found only a part of the service, or its result was stored together with the next start.
  const isCleanedUp = entry.state === 'stopping' && entry.after === 'relocate' && entry.resumes !== true;
  return old.state === 'checking' && (isCleanedUp || entry.state === 'starting');
}

function isInterrupted({ cause, why }: ServiceEntry): boolean {
  return cause?.isOutage === true && cause.of === why;
}

function serviceEvents(
  service: string,
  old: ServiceEntry | undefined,
  entry: ServiceEntry,
  isFailure: boolean,
  takenOver: ReturnType<typeof takeoversIn>,
  nodeName: NodeName,
): readonly EventFields[] {
  const events: EventFields[] = [];
  if (old !== undefined && old.frozen !== entry.frozen) {
    const name = entry.frozen ? 'service.frozen' : 'service.thawed';
    events.push({ name, service, message: `${service} is ${entry.frozen ? 'frozen' : 'thawed'}` });
  }
  const { forcedOff } = entry;
  // A daemon that has just started has no old entry, and must not repeat an earlier event.
  if (old !== undefined && forcedOff !== undefined && forcedOff.at !== old.forcedOff?.at)
    events.push(forcedOffEvent(service, nodeName(forcedOff.node), forcedOff.reason));
  const parts = partsEvent(service, old, entry, nodeName);
  if (parts !== undefined) events.push(parts);
  if (old?.state === entry.state && old.owner === entry.owner) return events;
  const failure = isFailure && { failedAt: entry.since, ...(isInterrupted(entry) && { reason: entry.why }) };
  // The ledger has skipped the state in which the failure was found.
  const isSkipped = entry.state === 'starting';
  if (failure && isSkipped)
    events.push({ name: 'service.stopped', service, data: failure, message: `${service} was found stopped` });
  const failover = entry.state === 'starting' || entry.state === 'started' ? takenOver(entry) : undefined;
  const rgmanager = numberedLine(service, entry);
  const pauseMs = migrationPause(entry);
  const data = {
    ...(rgmanager !== undefined && { rgmanager }),
    ...(pauseMs !== undefined && { pauseMs }),
    ...(!isSkipped && failure),
  };
  events.push({
    name: `service.${stateShown(entry)}`,
    service,
    ...(entry.owner === 0 ? {} : { node: nodeName(entry.owner) }),
    ...(failover === undefined ? {} : { failover }),
    ...(Object.keys(data).length > 0 && { data }),
    ...serviceText(service, entry, nodeName),
  });
  return events;
}

function partsEvent(
  service: string,
  old: ServiceEntry | undefined,
  { state, owner, partial = [] }: ServiceEntry,
  nodeName: NodeName,
): EventFields | undefined {
  if (sameParts(old?.partial, partial)) return undefined;
  // When the whole service stops, its resources are not reported separately.
  if (state !== 'started' && partial.length === 0) return undefined;
  const about = { service, node: nodeName(owner) };
  const down = partial.map((part) => `${part.resource} (${part.why})`).join(', ');
  return partial.length === 0
    ? { ...about, name: 'service.whole', message: `all resources of ${service} are running again` }
    : {
        ...about,
        name: 'service.partial',
        message: `${service} is running without ${down}`,
        data: { partial },
      };
}

/**
 * Returns a lookup for the failover that brought a service to its node, which is the last fence of its previous owner.
 * The result is cached for each node because finding it scans the whole ledger.
 */
function takeoversIn(ledger: Ledger): (entry: ServiceEntry) => string | undefined {
  const found = new Map<NodeId, string | undefined>();
  return ({ lastOwner, owner }) => {
    if (lastOwner === 0 || lastOwner === owner) return undefined;
    const { standing } = nodeRecord(ledger, lastOwner);
    if (standing === 'fenced' && !found.has(lastOwner)) found.set(lastOwner, failoverOf(lastOwner, ledger));
    return found.get(lastOwner);
  };
}

function directiveEvents(
  key: string,
  old: DirectiveRecord | undefined,
  directive: DirectiveRecord,
  nodeName: NodeName,
): readonly EventFields[] {
  const who = byWhom(directive);
  const id = restrictedNode(key);
  if (isRebootKey(key)) return rebootEvents(nodeName(id), old, directive);
  if ((old?.on ?? false) === directive.on) return [];
  if (id !== 0) {
    const node = nodeName(id);
    const message = `${node} was put in standby${who}; its services will move to other nodes`;
    if (directive.on) return [{ name: 'node.standby', node, message }];
    return [{ name: 'node.online', node, message: `${node} was taken out of standby${who}` }];
  }
  if (key === LOCK)
    return directive.on
      ? [{ name: 'cluster.locked', message: `the cluster was locked${who}; no services are started` }]
      : [{ name: 'cluster.unlocked', message: `the cluster was unlocked${who}` }];
  const message = `maintenance mode was ${directive.on ? `enabled${who}; all services are unmanaged` : `disabled${who}`}`;
  return [{ name: directive.on ? 'cluster.maintenance' : 'cluster.maintenance-over', message }];
}

function rebootEvents(
  node: string,
  old: DirectiveRecord | undefined,
  directive: DirectiveRecord,
): readonly EventFields[] {
  const before = old?.on === true ? old.reboot : undefined;
  const who = byWhom(directive);
  if (!directive.on) {
    if (before === undefined || before.failed !== undefined) return [];
    const message =
      directive.reboot !== undefined
        ? `${node} has ${before.watchdog ? 'rejoined' : 'rebooted'} and is no longer in standby`
        : `${before.drill ? 'drill' : 'reboot'} of ${node} was canceled${who}`;
    return [{ name: 'node.online', node, message }];
  }
  const { failed, told, reset, drill, watchdog } = directive.reboot ?? {};
  const purpose = watchdog ? 'test its watchdog' : 'reboot';
  const operation = drill ? 'drill' : 'reboot';
  if (failed !== undefined) {
    if (before?.failed === failed) return [];
    const message = `${reset === undefined ? operation : 'reset'} of ${node} was ${isPostponed(directive.reboot) ? 'postponed' : 'aborted'}: ${failed}`;
    return [{ name: 'node.reboot-failed', node, message }];
  }
  if (told !== undefined) {
    if (before?.told !== undefined && before.failed === undefined) return [];
    const what =
      reset === undefined && (!drill || watchdog) ? `leaving the cluster to ${purpose}` : 'being fenced';
    return [{ name: 'node.reboots', node, message: `${node} has no services left and is ${what}` }];
  }
  if (before !== undefined && before.failed === undefined && before.reset === reset) return [];
  const asked = directive.who === '' ? '' : ` (requested by ${directive.who})`;
  const what =
    reset === undefined
      ? `will ${drill && !watchdog ? 'be powered off for a drill' : purpose} after its services have moved${asked}`
      : `will be reset after its services have moved: ${reset}`;
  return [{ name: 'node.standby', node, message: `${node} ${what}` }];
}

function configEvents(old: ConfigRecord | undefined, record: ConfigRecord): readonly EventFields[] {
  const { version, digest, by, why, changing } = record;
  const data = { version, digest };
  const label = `cluster.xml version ${version}`;
  const events: EventFields[] = [];
  if (old?.digest !== digest) {
    const reason = why === '' ? '' : `: ${why}`;
    const message = `${label} (${shortDigest(digest)}) was applied (source: ${by})${reason}`;
    events.push({ name: 'config.in-force', message, data });
  }
  const left = new Set(changing.map(({ service }) => service));
  for (const { service, what } of old?.changing ?? []) {
    if (left.has(service)) continue;
    const message =
      what === 'removed' ? `${service} was removed by ${label}` : `${label} was applied to ${service}`;
    events.push({ name: what === 'removed' ? 'config.removed' : 'config.followed', service, message, data });
  }
  return events;
}

function drillEvents(key: string, before: Ledger, after: Ledger, nodeName: NodeName): readonly EventFields[] {
  const id = drilledNode(key);
  if (id === undefined) return [];
  const isWatchdog = key === drillKey(id, true);
  const drill = lastDrill(after, id, isWatchdog);
  if (drill === undefined || drill.at === lastDrill(before, id, isWatchdog)?.at) return [];
  const node = nodeName(id);
  const name = drill.failed === null ? 'fence.drill-passed' : 'fence.drill-failed';
  return [{ name, node, message: drillText(node, drill, isWatchdog) }];
}

function rollingEvents(before: Ledger, after: Ledger): readonly EventFields[] {
  const record = rollingReboot(after);
  if (record === undefined || record.state === rollingReboot(before)?.state) return [];
  if (record.state === 'failed')
    return [{ name: 'cluster.reboot-failed', message: `the rolling reboot has stopped: ${record.failed}` }];
  const outcome = { running: `was started${byWhom(record)}`, done: 'is complete', canceled: 'was canceled' };
  return [{ name: 'cluster.reboot', message: `the rolling reboot ${outcome[record.state]}` }];
}
