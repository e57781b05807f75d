/**
 * Records that a node is off, which releases its services (S2). During a view, only `prove` does that, and it has three
 * callers: a fence device's confirmation, an operator's confirmation, and the expiry of the node's watchdog.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import type { FenceProgress } from '#src/fencing/fence-types.ts';
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId, NodeRecord } from '#src/membership/types.ts';
import { fromWhom } from '../messages.ts';
import type { Run, RunContext } from './context.ts';
import type { FenceControllerDeps } from './deps.ts';

export interface Proofs {
  /** The node's record, including a proof that is not stored yet. */
  recordOf(node: NodeId): NodeRecord;
  /** Records a fence device's confirmation, and then powers the node on if that is due. */
  confirmed(node: NodeId, run: Run, progress: Extract<FenceProgress, { type: 'confirmed' }>): Promise<void>;
  /** The time since the node was confirmed off in this view, if it was. */
  offFor(node: NodeId): Millis | undefined;
  /**
   * Records an operator's confirm-down and resolves with whether it was stored. Undefined if it does not apply.
   * With `renew`, the confirmation replaces an earlier fence.
   */
  confirmDown(node: NodeId, why: string, renew?: boolean): Promise<boolean> | undefined;
  /** Records that the node's watchdog must have reset it. Resolves with false if the node is no longer lost. */
  fencedByTimeout(node: NodeId, evidence: string): Promise<boolean>;
}

/**
 * Whether an operator may confirm the node down. For a node that has left or was fenced by timeout, only DRBD needs the
 * confirmation.
 */
export function mayBeConfirmed({ standing, byTime }: NodeRecord): boolean {
  return standing === 'lost' || standing === 'left' || (standing === 'fenced' && byTime === true);
}

export function createProofs(
  deps: FenceControllerDeps,
  context: RunContext,
  runs: ReadonlyMap<NodeId, Run>,
): Proofs {
  const { ended, begun, restorer, nameOf, update, wishFor, isRecent } = context;
  const standing = new Map<NodeId, NodeRecord>();
  /** Whether all members have stored that the node is fenced. */
  const proofs = new Map<NodeId, Promise<boolean>>();
  /** When each node was confirmed off, monotonic ms. */
  const offAt = new Map<NodeId, Millis>();

  function recordOf(id: NodeId): NodeRecord {
    return standing.get(id) ?? nodeRecord(deps.ledger, id);
  }

  function prove(
    node: NodeId,
    run: Run | undefined,
    change: Partial<FenceRecord>,
    why: string,
    how: Pick<NodeRecord, 'byTime'> = {},
  ): Promise<boolean> {
    const now = deps.clock.wall();
    const { byTime: _, ...before } = recordOf(node);
    const record: NodeRecord = { ...before, standing: 'fenced', since: now, why, ...how };
    standing.set(node, record);
    const stored = deps.submit(new Map([[nodeKey(node), record]]));
    proofs.set(node, stored);
    if (run !== undefined) void update(run, { ...change, state: 'fenced', ended: now, retryAt: null });
    deps.fenced(node, why);
    deps.changed();
    return stored;
  }

  async function confirmed(
    node: NodeId,
    run: Run,
    progress: Extract<FenceProgress, { type: 'confirmed' }>,
  ): Promise<void> {
    const { method, evidence, agentMs, checkMs = 0 } = progress;
    const now = deps.clock.now();
    offAt.set(node, now);
    const why = `fenced by ${nameOf(deps.self)}${fromWhom(progress)} with ${method}: ${evidence}`;
    // An operator may have requested `off` since the job began.
    const wanted = wishFor(node, run);
    const wish = wanted === 'configured' && staysOff(run) ? 'off' : wanted;
    const due =
      progress.powerOn && wish !== 'off'
        ? { restore: wish }
        : progress.verified && { leftOff: true as const, ...(wish === 'off' && { staysOff: true as const }) };
    const found = progress.alreadyOff ? ({ alreadyOff: true } as const) : {};
    const took = run.orderedAt === undefined ? {} : { offMs: Math.round(now - checkMs - run.orderedAt) };
    const measured = wasOn(run) ? ({ wasOn: true } as const) : undefined;
    const stored = prove(
      node,
      run,
      { method, evidence, agentMs, ...took, ...measured, ...found, ...due },
      why,
    );
    const { restore, ...record } = run.record;
    if (restore === undefined) return run.job?.cancel();
    await restorer.track(run.id, run.record, async () => {
      run.record = record;
      // The node is powered on only now, so that it cannot return before all members have stored that it was off.
      if (!(await stored)) return void restorer.stop();
      const later = deps.powerOnAfter?.() ?? 0;
      if (later > 0) await pause(deps.clock, later);
      await (restorer.isLeftOff(node) ? run.job?.cancel() : run.job?.powerOn());
      return run.powerOnError;
    });
  }

  /** Whether an operator has turned the node off, and nothing indicates that it has been powered on since. */
  function staysOff({ record, hadPower, wasHeard }: Run): boolean {
    return (
      record.staysOff === true && hadPower !== true && wasHeard !== true && record.answered === undefined
    );
  }

  /** Whether the node showed a sign of life at the time of the command that powered it off. */
  function wasOn({ record, orderedAt, wasHeard }: Run): boolean {
    // A command from an earlier view may have cut the power sooner than this one could.
    if (orderedAt === undefined || record.resumed === true) return false;
    // The host is pinged when the view begins, and may have shut down during a delay.
    return wasHeard === true || (record.answered !== undefined && isRecent(orderedAt - begun));
  }

  return {
    recordOf,
    confirmed,
    confirmDown(node, why, renew = false) {
      const record = recordOf(node);
      if (!mayBeConfirmed(record) && !(renew && record.standing === 'fenced')) return proofs.get(node);
      const run = runs.get(node);
      void run?.job?.cancel();
      return prove(node, run, { method: 'operator', evidence: why }, why);
    },
    async fencedByTimeout(node, evidence) {
      const run = runs.get(node);
      // The fence job is canceled first, because a late command would power off the node after it has restarted.
      await run?.job?.cancel();
      if (ended.aborted || recordOf(node).standing !== 'lost') return false;
      const name = nameOf(node);
      const why = `reset by its watchdog, or no longer running any services: ${evidence}`;
      const data = { method: 'self', evidence };
      deps.emit({
        name: 'fence.succeeded',
        node: name,
        data,
        ...(run && { failover: run.id }),
        message: `${name} is recorded as off: ${evidence}`,
      });
      return prove(node, run, { method: 'self', device: '', evidence }, why, { byTime: true });
    },
    offFor(node) {
      const at = offAt.get(node);
      return at === undefined ? undefined : deps.clock.now() - at;
    },
  };
}
