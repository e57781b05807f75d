/** Differences between two states of the ledger, as events: so every member reports the same ones. */

import { shortDigest } from '#src/cluster/base/configuration.ts';
import type { EventFields, EventLog } from '#src/cluster/base/event-log.ts';
import { numberedLine } from '#src/cluster/base/rgmanager-messages.ts';
import { type LetIn, letInNode } from '#src/cluster/fencing/fence-loop.ts';
import { CONFIG_KEY, type ConfigRecord, readConfigRecord } from '#src/cluster/ledger/config-record.ts';
import {
  byWhom,
  type DirectiveRecord,
  isDirectiveKey,
  isRebootKey,
  LOCK,
  restrictedNode,
} from '#src/cluster/ledger/directive-records.ts';
import { failoverOf } from '#src/cluster/ledger/failover-id.ts';
import { type FenceRecord, isOpen, isServiceKey, readFence } from '#src/cluster/ledger/records.ts';
import { sameParts } from '#src/cluster/services/part-reports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, LedgerRecord, NodeId, NodeRecord } from '#src/membership/types.ts';
import { readEntry, stateShown } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface EventDiff {
  /**
   * Emits what is new in this ledger since the last call. After a start only changes of this view are news: the rest
   * happened before, at times that only the other members know.
   */
  tell(ledger: Ledger, view: Epoch): void;
}

export function createEventDiff(nodeName: (id: NodeId) => string, events: EventLog): EventDiff {
  let told: Ledger | undefined;
  return {
    tell(ledger, view) {
      if (ledger === told) return;
      told ??= new Map([...ledger].filter(([, record]) => isOlder(record, view, newest(ledger))));
      const news = ledgerEvents(told, ledger, nodeName);
      told = ledger;
      for (const event of news) events.emit(event, 'cluster');
    },
  };
}

/** Whether a record is older than this view, which stamps all members again: a new one has the latest date of all. */
function isOlder({ stamp, value }: LedgerRecord, view: Epoch, latest: number): boolean {
  return !sameEpoch(stamp.epoch, view) || (isMember(value) && value.since < latest);
}

/** Time at which the last member joined, wall-clock ms. */
function newest(ledger: Ledger): number {
  return Math.max(...[...ledger.values()].flatMap(({ value }) => (isMember(value) ? value.since : [])));
}

function isMember(value: unknown): value is NodeRecord {
  return (value as Partial<NodeRecord> | null)?.standing === 'member';
}

/** Events of all changed records: nodes first, then fences and operators' restrictions, then services. Pure. */
export function ledgerEvents(
  before: Ledger,
  after: Ledger,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  // Records are never changed in place: an unchanged one is the same object.
  const changed = [...after.values()].filter((record) => before.get(record.key) !== record);
  const order = (key: string): number => {
    if (key.startsWith('node:')) return 0;
    return key.startsWith('fence:') || isDirectiveKey(key) || letInNode(key) !== undefined ? 1 : 2;
  };
  const takenOver = takeoversIn(after);
  return changed
    .toSorted((a, b) => order(a.key) - order(b.key))
    .flatMap(({ key, value }) => {
      const old = before.get(key)?.value ?? undefined;
      if (isServiceKey(key))
        return serviceEvents(key, readEntry(old), readEntry(value) as ServiceEntry, takenOver, nodeName);
      if (key.startsWith('node:'))
        return nodeEvents(Number(key.slice(5)), old as NodeRecord, value as NodeRecord, after, nodeName);
      if (key.startsWith('fence:'))
        return fenceEvents(key.slice(6), readFence(old), readFence(value) as FenceRecord, after, nodeName);
      if (key === CONFIG_KEY)
        return configEvents(readConfigRecord(old), readConfigRecord(value) as ConfigRecord);
      const invited = letInNode(key);
      if (invited !== undefined) return letInEvents(nodeName(invited), old as LetIn, value as LetIn);
      if (isDirectiveKey(key))
        return directiveEvents(key, old as DirectiveRecord, value as DirectiveRecord, nodeName);
      return [];
    });
}

function nodeEvents(
  id: NodeId,
  old: NodeRecord | undefined,
  { standing, why }: NodeRecord,
  after: Ledger,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  if (old?.standing === standing) return [];
  const node = nodeName(id);
  const name = standing === 'member' ? 'node.joined' : (`node.${standing}` as const);
  const failover = standing === 'lost' || standing === 'fenced' ? failoverOf(id, after) : undefined;
  const message = `${node} is ${standing === 'member' ? 'a member' : standing}: ${why}`;
  return [{ name, node, message, ...(failover === undefined ? {} : { failover }) }];
}

function fenceEvents(
  id: string,
  old: FenceRecord | undefined,
  record: FenceRecord,
  after: Ledger,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  const node = nodeName(record.node);
  const isBack = old !== undefined && isOpen(old) && record.state === 'called-off';
  // A fence that goes on under another id is no news.
  if (isBack && nodeRecord(after, record.node).standing === 'member') {
    const message = `the fence of ${node} is called off: ${record.evidence}`;
    return [{ name: 'fence.called-off', node, failover: id, message }];
  }
  if (old !== undefined || !isOpen(record)) return [];
  const asked = record.asked ? ', as an operator asked' : '';
  return [
    { name: 'fence.started', node, failover: id, message: `${nodeName(record.by)} fences ${node}${asked}` },
  ];
}

function letInEvents(node: string, old: LetIn | undefined, { who, since }: LetIn): readonly EventFields[] {
  if (old?.since === since) return [];
  const message = `${node} is let in${byWhom({ who })}: its fences of before count no more`;
  return [{ name: 'node.let-in', node, message }];
}

function serviceEvents(
  service: string,
  old: ServiceEntry | undefined,
  entry: ServiceEntry,
  takenOver: ReturnType<typeof takeoversIn>,
  nodeName: (id: NodeId) => string,
): readonly EventFields[] {
  const events: EventFields[] = [];
  if (old !== undefined && old.frozen !== entry.frozen) {
    const name = entry.frozen ? 'service.frozen' : 'service.thawed';
    events.push({ name, service, message: `${service} is ${entry.frozen ? 'frozen' : 'thawed'}` });
  }
  const parts = partsEvent(service, old, entry, nodeName);
  if (parts !== undefined) events.push(parts);
  if (old?.state === entry.state && old.owner === entry.owner) return events;
  const failover = entry.state === 'starting' || entry.state === 'started' ? takenOver(entry) : undefined;
  const state = stateText(entry, nodeName);
  const rgmanager = numberedLine(service, entry);
  events.push({
    name: `service.${stateShown(entry)}`,
    service,
    ...(entry.owner === 0 ? {} : { node: nodeName(entry.owner) }),
    ...(failover === undefined ? {} : { failover }),
    ...(rgmanager === undefined ? {} : { data: { rgmanager } }),
    message: entry.why === state ? `${service} is ${state}` : `${service} is ${state}: ${entry.why}`,
  });
  return events;
}

function stateText(entry: ServiceEntry, nodeName: (id: NodeId) => string): string {
  const { owner, migration } = entry;
  const state = stateShown(entry);
  if (state === 'migrating' && migration !== undefined)
    return `migrating from ${nodeName(owner)} to ${nodeName(migration.to)}`;
  return owner === 0 ? state : `${state} on ${nodeName(owner)}`;
}

function partsEvent(
  service: string,
  old: ServiceEntry | undefined,
  { state, owner, partial = [] }: ServiceEntry,
  nodeName: (id: NodeId) => string,
): EventFields | undefined {
  if (sameParts(old?.partial, partial)) return undefined;
  // When the whole service ends, its parts are no news.
  if (state !== 'started' && partial.length === 0) return undefined;
  const about = { service, node: nodeName(owner) };
  const down = partial.map((part) => `${part.resource} (${part.why})`).join(', ');
  return partial.length === 0
    ? { ...about, name: 'service.whole', message: `${service}: everything of it runs again` }
    : { ...about, name: 'service.partial', message: `${service} runs without ${down}`, data: { partial } };
}

/**
 * Tells the failover that brought a service to its node: the last fence of its last owner, until the service is moved again. It is
 * looked up once for each node, as that goes through the whole ledger.
 */
function takeoversIn(ledger: Ledger): (entry: ServiceEntry) => string | undefined {
  const found = new Map<NodeId, string | undefined>();
  return ({ lastOwner, owner }) => {
    if (lastOwner === 0 || lastOwner === owner) return undefined;
    const { standing } = (ledger.get(`node:${lastOwner}`)?.value ?? {}) as Partial<NodeRecord>;
    if (standing === 'fenced' && !found.has(lastOwner)) found.set(lastOwner, failoverOf(lastOwner, ledger));
    return found.get(lastOwner);
  };
}

function directiveEvents(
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

/** Changes of the configuration between two states of the ledger, as events. */
function configEvents(old: ConfigRecord | undefined, record: ConfigRecord): readonly EventFields[] {
  const { version, digest, by, why, changing } = record;
  const data = { version, digest };
  const of = `version ${version} of cluster.xml`;
  const events: EventFields[] = [];
  if (old?.digest !== digest) {
    const reason = why === '' ? '' : `: ${why}`;
    const message = `${of} (${shortDigest(digest)}) is in force, by ${by}${reason}`;
    events.push({ name: 'config.in-force', message, data });
  }
  const left = new Set(changing.map(({ service }) => service));
  for (const { service, what } of old?.changing ?? []) {
    if (left.has(service)) continue;
    const message = `${service} ${what === 'removed' ? 'is removed' : 'follows'}: ${of}`;
    events.push({ name: what === 'removed' ? 'config.removed' : 'config.followed', service, message, data });
  }
  return events;
}
