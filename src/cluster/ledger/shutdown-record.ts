/** The ledger record of `picket shutdown`. It names the daemons that take part, so it expires when they have exited. */
import type { Millis } from '#src/base/ports.ts';
import type { MergeInput } from '#src/membership/agreement.ts';
import { includesMember } from '#src/membership/epoch.ts';
import { mergeLedgers, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';

export const SHUTDOWN = 'shutdown';

export interface ShutdownTerms {
  /** The name of the operator, or empty if unknown. */
  readonly who: string;
  readonly poweroff: boolean;
  /** The time that remained when this was written. It is a duration because the nodes' clocks may differ. */
  readonly within?: Millis;
}

export interface ShutdownRecord extends ShutdownTerms {
  /** `leaving` begins when all services have stopped, and `over` follows the next start of the cluster. */
  readonly phase: 'stopping' | 'leaving' | 'canceled' | 'over';
  readonly members: readonly Member[];
  /** Wall-clock ms. */
  readonly since: Millis;
  /** The `since` of the shutdown that was canceled. */
  readonly cancels?: Millis | undefined;
}

/** An invalid record ends the shutdown, because it must not stop services or power off hosts. */
export const SHUTDOWN_RECORD = kindOfFields<ShutdownRecord, Exclude<keyof ShutdownRecord, 'who'>>({
  deciding: {
    phase: is.text,
    members: is.list(is.shape({ id: is.number, incarnation: is.incarnation })),
    poweroff: is.flag,
    within: is.optional(is.number),
    since: is.number,
    cancels: is.optional(is.number),
  },
  details: { who: is.text },
  defaults: { who: '' },
});

function stored(ledger: Ledger): ShutdownRecord | undefined {
  return SHUTDOWN_RECORD.read(ledger.get(SHUTDOWN)?.value);
}

/** The last shutdown, unless it was canceled or is recorded as over. */
export function lastShutdown(ledger: Ledger): ShutdownRecord | undefined {
  const record = stored(ledger);
  return record?.phase === 'stopping' || record?.phase === 'leaving' ? record : undefined;
}

/** The shutdown in which any of these daemons takes part. */
export function shutdownOf(ledger: Ledger, daemons: readonly Member[]): ShutdownRecord | undefined {
  const record = lastShutdown(ledger);
  return record?.members.some((member) => includesMember(daemons, member)) ? record : undefined;
}

/**
 * A shutdown continues in a new view only if one of its running daemons has stored it, and no member has canceled it.
 * Stamps cannot decide this, because a node that boots weeks later may hold a request that never reached its peers.
 */
export function withCurrentShutdown(merged: Ledger, { acceptances, members, epoch }: MergeInput): Ledger {
  const canceled = acceptances.map(({ ledger }) => stored(ledger)?.cancels);
  const participants = acceptances.filter(({ ledger, member }) => {
    const record = shutdownOf(ledger, [member]);
    return record !== undefined && !canceled.includes(record.since);
  });
  // A partition that has finished its own stops must not end those of the other members.
  const stopping = participants.filter(({ ledger }) => stored(ledger)?.phase === 'stopping');
  const current = stored(
    mergeLedgers((stopping.length > 0 ? stopping : participants).map(({ ledger }) => ledger)),
  );
  const stale = shutdownOf(merged, members);
  const value = current ?? (stale && { ...stale, phase: 'over', cancels: stale.since });
  if (value === undefined || value === stored(merged)) return merged;
  return new Map(merged).set(SHUTDOWN, { key: SHUTDOWN, stamp: { epoch, version: 0 }, value });
}

/** Whether the node's last daemon took part in a shutdown of the whole cluster, even one that is over. */
export function wasShutDownWithCluster(ledger: Ledger, id: NodeId): boolean {
  const { incarnation } = nodeRecord(ledger, id);
  const { members = [], cancels } = stored(ledger) ?? {};
  return incarnation !== undefined && cancels === undefined && includesMember(members, { id, incarnation });
}

/** Whether the cluster was being powered off when the node was last a member. */
export function wasPoweringOff(ledger: Ledger, id: NodeId): boolean {
  const { incarnation } = nodeRecord(ledger, id);
  return incarnation !== undefined && shutdownOf(ledger, [{ id, incarnation }])?.poweroff === true;
}
