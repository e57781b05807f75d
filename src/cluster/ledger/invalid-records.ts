/**
 * Lists the validated kinds of records, and defines how an invalid one is repaired. What an invalid record
 * means until then is stated at its kind.
 */
import { NODE_RECORD, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord, Member, NodeId } from '#src/membership/types.ts';
import { SERVICE_RECORD } from '#src/resources/rules/stored-entry.ts';
import type { RecordKind } from '#src/wire/record-kind.ts';
import { CONFIG_RECORD } from './config-record.ts';
import { DIRECTIVE_RECORD } from './directive-records.ts';
import { COUNTS_RECORD } from './directive-versions.ts';
import { COPIES } from './drbd-records.ts';
import { FENCE_RECORD, LET_IN_RECORD } from './fence-record.ts';
import { GUEST_RECORD, USAGE_RECORD } from './guest-records.ts';
import { HEALTH } from './health-records.ts';
import { ROLLING_REBOOT_RECORD } from './planned-reboot-records.ts';
import { PREREQUISITES } from './prerequisite-records.ts';
import { readFence } from './records.ts';
import { SHUTDOWN_RECORD } from './shutdown-record.ts';
import { WATCHDOG } from './watchdog-terms.ts';
import { ROLE_RECORD } from './witness-role.ts';

interface NewView {
  readonly ledger: Ledger;
  readonly members: readonly Member[];
  readonly configured: readonly NodeId[];
}

interface Handling {
  readonly kind: RecordKind<unknown>;
  readonly remedy: string;
  /** The value that a new view stores instead, or undefined to remove the record. */
  readonly repair?: (record: LedgerRecord, view: NewView) => unknown;
}

const NEW_VIEW = 'the next membership change repairs it';
const REPUBLISHED = 'start its node, which replaces the record';
const READD = 'if the guest is not running, verify its definition and disks, then remove it and add it again';
const SERVICE: Handling = {
  kind: SERVICE_RECORD,
  remedy: 'verify that the service is stopped on all nodes, then disable and enable it',
};
const DIRECTIVE: Handling = { kind: DIRECTIVE_RECORD, remedy: 'repeat or lift the restriction' };
const removed = (kind: RecordKind<unknown>): Handling => ({
  kind,
  remedy: NEW_VIEW,
  repair: () => undefined,
});

/** By the part of the key before the first colon. */
const KINDS: ReadonlyMap<string, Handling> = new Map(
  Object.entries<Handling>({
    node: { kind: NODE_RECORD, remedy: NEW_VIEW, repair: repairNode },
    fence: {
      kind: FENCE_RECORD,
      remedy: 'reboot the node that was the target of the fence',
      repair: repairFence,
    },
    service: SERVICE,
    vm: SERVICE,
    lock: DIRECTIVE,
    maintenance: DIRECTIVE,
    standby: DIRECTIVE,
    reboot: {
      kind: DIRECTIVE_RECORD,
      remedy: NEW_VIEW,
      repair: ({ value }) => ({ ...DIRECTIVE_RECORD.read(value), on: false }),
    },
    // merge-directives.ts rewrites all counters.
    words: { kind: COUNTS_RECORD, remedy: NEW_VIEW },
    config: { kind: CONFIG_RECORD, remedy: 'verify cluster.xml, then push it again' },
    'witness-role': { kind: ROLE_RECORD, remedy: 'bring both nodes online' },
    drbd: { kind: COPIES.kind, remedy: REPUBLISHED },
    watchdog: { kind: WATCHDOG.kind, remedy: REPUBLISHED },
    health: { kind: HEALTH.kind, remedy: REPUBLISHED },
    ready: { kind: PREREQUISITES.kind, remedy: REPUBLISHED },
    guest: { kind: GUEST_RECORD, remedy: READD },
    'guest-snapshots': { kind: GUEST_RECORD, remedy: READD },
    'guest-firmware': { kind: GUEST_RECORD, remedy: READD },
    'guest-passwords': { kind: GUEST_RECORD, remedy: READD },
    'guest-usage': { kind: USAGE_RECORD, remedy: READD },
    'guest-held': { kind: USAGE_RECORD, remedy: READD },
    shutdown: removed(SHUTDOWN_RECORD),
    'rolling-reboot': removed(ROLLING_REBOOT_RECORD),
    'let-in': removed(LET_IN_RECORD),
  }),
);

export function handlingOf(key: string): Handling | undefined {
  const colon = key.indexOf(':');
  return KINDS.get(colon < 0 ? key : key.slice(0, colon));
}

/** A node that was removed from cluster.xml cannot be fenced. It is still lost if any member knows it from a view. */
function repairNode({ key, value }: LedgerRecord, { configured }: NewView): unknown {
  return configured.includes(Number(key.slice('node:'.length))) ? NODE_RECORD.read(value) : undefined;
}

/** The record stays invalid for as long as its target may be in the boot that was fenced. See `lastPossibleFence`. */
function repairFence({ key, value }: LedgerRecord, { ledger, members, configured }: NewView): unknown {
  const fence = readFence(ledger, key.slice('fence:'.length));
  if (fence === undefined || !configured.includes(fence.node)) return undefined;
  const fenced = fence.boot ?? nodeRecord(ledger, fence.node).incarnation?.boot;
  const current = members.find(({ id }) => id === fence.node)?.incarnation.boot;
  return fenced === undefined || current === undefined || current === fenced ? value : fence;
}

/** A repaired record keeps its stamp, so that it cannot override a later record of an absent node. */
export function withRepairs(view: NewView): Ledger {
  let repaired: Map<string, LedgerRecord> | undefined;
  for (const record of view.ledger.values()) {
    const handling = handlingOf(record.key);
    if (handling?.repair === undefined || !handling.kind.isInvalid(record.value)) continue;
    repaired ??= new Map(view.ledger);
    const value = handling.repair(record, view);
    if (value === undefined) repaired.delete(record.key);
    else repaired.set(record.key, { ...record, value });
  }
  return repaired ?? view.ledger;
}
