/** The ledger record of `picket shutdown`. It names the daemons that take part, so it expires when they have exited. */
import type { Millis } from '#src/host/ports.ts';
import { includesMember } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';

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
}

/** The last shutdown, unless it was canceled or is recorded as over. */
export function lastShutdown(ledger: Ledger): ShutdownRecord | undefined {
  const record = ledger.get(SHUTDOWN)?.value as ShutdownRecord | null | undefined;
  return record?.phase === 'stopping' || record?.phase === 'leaving' ? record : undefined;
}

/** The shutdown in which any of these daemons takes part. */
export function shutdownOf(ledger: Ledger, daemons: readonly Member[]): ShutdownRecord | undefined {
  const record = lastShutdown(ledger);
  return record?.members.some((member) => includesMember(daemons, member)) ? record : undefined;
}

/** Whether the cluster was being powered off when the node was last a member. */
export function wasPoweringOff(ledger: Ledger, id: NodeId): boolean {
  const { incarnation } = nodeRecord(ledger, id);
  return incarnation !== undefined && shutdownOf(ledger, [{ id, incarnation }])?.poweroff === true;
}
