/**
 * Updates the `reboot:ID` directives on the coordinator of a new quorate view. A directive ends when the node rejoins
 * with a new boot ID, and fails if the target daemon is gone before it was instructed to reboot.
 */
import type { Millis } from '#src/base/ports.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, Member, NodeId, NodeStanding } from '#src/membership/types.ts';
import {
  DIRECTIVE_RECORD,
  type DirectiveRecord,
  directive,
  failing,
  isRebootPending,
  type Reboot,
  rebootKey,
} from './directive-records.ts';

/** Returns the changed directives by key. `now` is in wall-clock ms. */
export function settleReboots(
  ledger: Ledger,
  nodes: readonly NodeId[],
  members: readonly Member[],
  now: Millis,
): ReadonlyMap<string, DirectiveRecord> {
  const settled = new Map<string, DirectiveRecord>();
  for (const id of nodes) {
    const record = directive(ledger, rebootKey(id));
    if (record?.reboot === undefined) continue;
    const { target, told, watchdog } = record.reboot;
    const incarnation = members.find((member) => member.id === id)?.incarnation;
    const gone = GONE[nodeRecord(ledger, id).standing];
    // A watchdog drill has a result of its own, even if the host was not reset.
    const isTested =
      watchdog && told !== undefined && isRebootPending(record) && !sameIncarnation(incarnation, target);
    // `reboot` is kept to show that the node did reboot. It is omitted when an operator lifts the directive.
    if (incarnation !== undefined && (incarnation.boot !== target.boot || isTested))
      settled.set(rebootKey(id), { on: false, who: '', since: now, reboot: record.reboot });
    else if (!isRebootPending(record)) continue;
    else if (incarnation !== undefined && !sameIncarnation(incarnation, target))
      settled.set(rebootKey(id), failing(record, NOT_BOOTED));
    else if (incarnation === undefined && told === undefined && gone !== undefined)
      settled.set(rebootKey(id), failing(record, gone));
  }
  return settled;
}

/** The reboot or reset that this exact member has been instructed to perform in the given view, if any. */
export function rebootNow(
  ledger: Ledger,
  { id, incarnation }: Member,
  view: Epoch | undefined,
): Reboot | undefined {
  const record = directive(ledger, rebootKey(id));
  if (!isRebootPending(record) || !sameIncarnation(record.reboot.target, incarnation)) return undefined;
  // Between views no instruction is valid, and an unset `told` must not match an undefined view.
  return view !== undefined && sameEpoch(record.reboot.told, view) ? record.reboot : undefined;
}

/** Whether the node's instruction to reboot is from an earlier view. It must then abort, or be instructed again. */
export function isRecalled(ledger: Ledger, node: NodeId, view: Epoch | undefined): boolean {
  const record = directive(ledger, rebootKey(node));
  return isRebootPending(record) && record.reboot.told !== undefined && !sameEpoch(record.reboot.told, view);
}

/** The time for which a node that has gone down for an operator's reboot or drill is still expected back, or 0. */
export function expectedBackFor(record: DirectiveRecord | undefined, now: Millis): Millis {
  if (!isRebootPending(record)) return 0;
  const { told, reset, patience, drainedAt = record.since } = record.reboot;
  return told === undefined || reset !== undefined ? 0 : Math.max(0, drainedAt + patience - now);
}

/** The node's last reboot directive, even if it has ended. */
export function lastReboot(ledger: Ledger, node: NodeId): DirectiveRecord | undefined {
  return DIRECTIVE_RECORD.read(ledger.get(rebootKey(node))?.value);
}

/**
 * When the node rejoined after it was last reset, in wall-clock ms. Undefined if it never was.
 */
export function lastReset(ledger: Ledger, node: NodeId): Millis | undefined {
  const record = lastReboot(ledger, node);
  const isOver = record?.on === false && record.reboot?.told !== undefined;
  return isOver && record.reboot?.reset !== undefined ? record.since : record?.reboot?.failedStop?.lastReset;
}

/**
 * The reason to record for a failed reboot, for each state of a node that is no longer a member. `held` is not listed,
 * because the reboot stays pending while the node's daemon restarts.
 */
const GONE: Readonly<Partial<Record<NodeStanding, string>>> = {
  left: 'it left the cluster before it was drained',
  lost: 'it was lost before it was drained',
  fenced: 'it was lost before it was drained',
};

const NOT_BOOTED = 'its picketd restarted, but the host did not reboot; see the journal on that host';
