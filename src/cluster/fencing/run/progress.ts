/** Turns the progress of a fence job into events and changes of the fence record. A confirmation goes to proofs.ts. */
import type { FenceProgress } from '#src/fencing/fence-types.ts';
import type { NodeId } from '#src/membership/types.ts';
import { fenceEvent, lettingIn, NO_TURN } from '../messages.ts';
import type { Run, RunContext } from './context.ts';
import type { FenceControllerDeps } from './deps.ts';
import type { Proofs } from './proofs.ts';

type Observe = (node: NodeId, run: Run, progress: FenceProgress) => Promise<void>;

export function createProgressObserver(
  deps: FenceControllerDeps,
  context: RunContext,
  confirmed: Proofs['confirmed'],
): Observe {
  const { ended, nodeOf, nameOf, update, isRecent } = context;

  function agent(node: NodeId, method: string, device: string): string {
    const devices = nodeOf(node)?.fence.find(({ name }) => name === method)?.devices;
    return devices?.find(({ name }) => name === device)?.agent ?? '';
  }

  async function observe(node: NodeId, run: Run, progress: FenceProgress): Promise<void> {
    // The node may rejoin, and thereby end the view, before the result of its power-on is known.
    if (ended.aborted && progress.type !== 'powered-on' && progress.type !== 'power-on-failed') return;
    if (progress.type === 'cancelled' && run.isReplacing === true) return;
    const name = nameOf(node);
    const isRepeat = progress.type === 'held-back' && run.record.lastError === progress.why;
    const agentOf = (method: string, device: string): string => agent(node, method, device);
    const about = { node: name, failover: run.id, agentOf, now: deps.clock.wall() };
    const event = isRepeat ? undefined : fenceEvent(progress, about);
    if (event !== undefined) deps.emit(event);
    switch (progress.type) {
      case 'waiting':
        void update(run, { state: 'waiting', retryAt: progress.until, lastError: progress.why });
        break;
      case 'held-back':
        if (!isRepeat) void update(run, { state: 'waiting', retryAt: null, lastError: progress.why });
        break;
      case 'letting-in': {
        const lastError = lettingIn(name, progress.reading);
        void update(run, { state: 'waiting', retryAt: progress.until, lastError });
        break;
      }
      case 'shot': {
        const { method, device, action } = progress;
        // Powering the node on after a recorded fence is not a new attempt.
        if (action === 'on') break;
        run.record = { ...run.record, method, device };
        if (run.orderedAt === undefined) run.wasHeard = isRecent(deps.silentFor(node));
        run.orderedAt ??= deps.clock.now();
        break;
      }
      case 'postponed':
        // The wait is not part of the power-off time.
        run.orderedAt = undefined;
        if (run.record.state === 'waiting') void update(run, { retryAt: progress.until, lastError: NO_TURN });
        break;
      case 'attempt-failed': {
        const { method, device, reason, unreachable, notPassword = false, retryAt } = progress;
        run.orderedAt = undefined;
        const state = retryAt === null ? 'running' : 'retrying';
        const attempts = run.record.attempts + 1;
        const lastError = `${method}/${device}: ${reason}`;
        void update(run, { state, method, device, attempts, lastError, unreachable, notPassword, retryAt });
        break;
      }
      case 'unhelped': {
        const lastError = `${run.record.lastError}; ${progress.reason}`;
        const { helper: _, ...record } = run.record;
        run.record = record;
        void update(run, { state: 'retrying', retryAt: progress.retryAt, lastError });
        break;
      }
      case 'confirmed':
        return confirmed(node, run, progress);
      case 'power-on-failed':
        run.powerOnError = progress.reason;
        return;
      case 'powered-on':
        return;
      case 'delay-skipped':
      case 'cancelled':
        break;
    }
    deps.changed();
  }

  return observe;
}
