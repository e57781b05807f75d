/**
 * Fences the lost nodes of one view, and those whose fence is repeated, and records the results. Runs on the coordinator.
 * This file starts and cancels the jobs. Their requests, progress and proofs are in run/.
 *
 * The attempt is part of the view's ledger, so every member has stored it before the first command is sent to a device.
 * A result is valid only in the view that started the fence. When that view ends, its jobs and results are discarded.
 *
 * A target that returns is admitted only after every command sent to its devices has completed, because a late
 * power-off would hit a member.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import { fenceId, isOpen, readFence, repeatedFence } from '#src/cluster/ledger/records.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { FenceJob, FenceJobState } from '#src/fencing/fence-types.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import type { NodeId } from '#src/membership/types.ts';
import { evidenceText } from './messages.ts';
import { createRunContext, type Run } from './run/context.ts';
import type { FenceControllerDeps } from './run/deps.ts';
import { createProgressObserver } from './run/progress.ts';
import { createProofs, type Proofs } from './run/proofs.ts';
import { createRequestBuilder } from './run/request.ts';

export interface FenceController extends Pick<Proofs, 'offFor' | 'confirmDown' | 'fencedByTimeout'> {
  begin(): void;
  lost(): readonly NodeId[];
  /** Whether a fence command may still reach the node, in which case the node must not be admitted. */
  shooting(node: NodeId): boolean;
  isSpared(node: NodeId): boolean;
  job(node: NodeId): FenceJob | undefined;
  /** Stops powering on a fenced node. Returns true if that was in progress. */
  leaveOff(node: NodeId): boolean;
  /** Records the wait for the node's watchdog. `until` is in wall-clock ms. See FenceFacts for `unanswered`. */
  awaitingTimeout(node: NodeId, why: string, until: Millis | null, unanswered: boolean): void;
  /** Reports that the permit for the node's fence waits for the next turn in the fence race. */
  awaitingTurn(node: NodeId, wait: Millis): void;
  reloaded(): void;
  /** Cancels all fences because the view has ended. Resolves when all agents have exited. */
  stop(): Promise<void>;
}

/** States of a job in which a command that was sent to a device may still take effect. */
const IN_FLIGHT: ReadonlySet<FenceJobState['what']> = new Set([
  ...(['shooting', 'verifying', 'helped', 'backing-off', 'settling'] as const),
]);
const SPARING_MS: Millis = 1_000;

export function createFenceController(deps: FenceControllerDeps): FenceController {
  const runs = new Map<NodeId, Run>();
  const viewEnded = new AbortController();
  const context = createRunContext(deps, viewEnded.signal);
  const { ended, begun, restorer, nodeOf, nameOf, update } = context;
  const { recordOf, confirmed, offFor, confirmDown, fencedByTimeout } = createProofs(deps, context, runs);
  const observe = createProgressObserver(deps, context, confirmed);
  const buildRequest = createRequestBuilder(deps, context);
  /** Whether the agents of earlier views have exited. */
  let quiet = false;
  const recorded = [...deps.ledger.keys()]
    .filter((key) => key.startsWith('node:'))
    .map((key) => Number(key.slice(5)))
    .sort((a, b) => a - b);

  function lost(): readonly NodeId[] {
    return recorded.filter((id) => recordOf(id).standing === 'lost');
  }

  async function begin(node: NodeId): Promise<void> {
    const id = fenceId(deps.epoch.number, node);
    const record = readFence(deps.ledger, id);
    if (record === undefined)
      throw new Error(`node ${node} is lost, but the view has no fence record for it`);
    const run: Run = { id, record, job: undefined };
    runs.set(node, run);
    const early = record.asked ? undefined : deps.evidence?.(node);
    // The evidence includes that the host did not respond. A later ping reply would come from its next boot.
    if (early === undefined) void recordPingReply(node, run);
    else run.record = { ...record, early: evidenceText(early), hostSilent: true };
    // The agents of earlier views must exit before the device receives another command.
    await deps.agentsGone;
    quiet = true;
    if (early === undefined && !record.asked && !record.refuted)
      while (spare(node, run)) await pause(deps.clock, SPARING_MS, ended);
    await launchWhenReady(node, run);
    if ((await deps.turns?.waitsAtDeadtime(ended)) === true) await startOver(node, run);
  }

  /** Records whether the node is still spared, and returns that. */
  function spare(node: NodeId, run: Run): boolean {
    if (ended.aborted || recordOf(node).standing !== 'lost') return false;
    const why = deps.asked(node) === undefined ? deps.whySpared?.(node) : undefined;
    if (why !== (run.record.spared ? run.record.lastError : undefined)) {
      const message = `not fencing ${nameOf(node)}, whose services are still running: ${why}`;
      if (!run.record.spared)
        deps.emit({ name: 'fence.spared', node: nameOf(node), failover: run.id, message });
      // A host that has been running needs no time to boot.
      const { mayBeBooting: _, ...record } = run.record;
      run.record = record;
      void update(run, { state: 'waiting', retryAt: null, spared: why !== undefined, lastError: why ?? '' });
    }
    return why !== undefined;
  }

  async function launchWhenReady(node: NodeId, run: Run): Promise<void> {
    await deps.ready?.();
    // An operator may have confirmed the node down during the wait.
    if (!ended.aborted && run.record.state !== 'fenced') launch(node, run);
  }

  /**
   * Replaces a job that has sent no command since an early verdict. The new job repeats the checks that can shorten the
   * wait, so that an early verdict never makes a failover slower.
   */
  async function startOver(node: NodeId, run: Run): Promise<void> {
    const { job, record, orderedAt } = run;
    if (ended.aborted || record.attempts > 0 || orderedAt !== undefined) return;
    // A postponed command is shown as `shooting`.
    if (job?.state.what !== 'waiting' && job?.state.what !== 'shooting') return;
    run.isReplacing = true;
    await job.cancel();
    run.isReplacing = false;
    await launchWhenReady(node, run);
  }

  /** Records whether the host still responds to ping. If it does, the host is up and only its daemon has failed. */
  async function recordPingReply(node: NodeId, run: Run): Promise<void> {
    const answered = run.record.asked ? undefined : await deps.answersPing(node);
    if (ended.aborted || !isOpen(run.record)) return;
    if (answered !== undefined) void update(run, { answered });
    // No decision depends on this field, so it is stored with the next update.
    else if (deps.isHostSilent?.(node) === true) run.record = { ...run.record, hostSilent: true };
  }

  /** A node without a fence method waits for an operator's confirmation, or for a reload that adds a method. */
  function launch(node: NodeId, run: Run): void {
    const methods = deviceMethods(nodeOf(node));
    // The node's only method is its watchdog, which self-fence-timeout.ts handles.
    if (methods.length === 0 && (nodeOf(node)?.fence.length ?? 0) > 0) return;
    if (methods.length === 0) {
      void update(run, { state: 'waiting', lastError: `${nameOf(node)} has no fence method in cluster.xml` });
      return;
    }
    const request = buildRequest(node, run, methods);
    run.job = deps.startFence(request, (progress) => void observe(node, run, progress));
    deps.changed();
  }

  return {
    begin() {
      if (deps.forbidden !== undefined) return;
      const again = recorded.filter((node) => repeatedFence(deps.ledger, node) !== undefined);
      for (const node of [...lost(), ...again]) void begin(node);
      restorer.resume((node) => recordOf(node).standing === 'fenced' && !again.includes(node));
    },
    lost,
    shooting(node) {
      const run = runs.get(node);
      if (run === undefined || !isOpen(run.record)) return false;
      const landing = landingTime(deviceMethods(nodeOf(node)));
      if (run.record.resumed === true && deps.clock.now() - begun < landing) return true;
      return run.job === undefined ? !quiet : IN_FLIGHT.has(run.job.state.what);
    },
    offFor,
    isSpared: (node) => runs.get(node)?.record.spared === true,
    job: (node) => runs.get(node)?.job,
    leaveOff: restorer.leaveOff,
    confirmDown,
    fencedByTimeout,
    awaitingTimeout(node, why, until, unanswered) {
      const run = runs.get(node);
      if (run === undefined || run.record.spared || ended.aborted || recordOf(node).standing !== 'lost')
        return;
      const change = unanswered ? ({ unanswered: true } as const) : {};
      // While fence devices are being tried, status shows their progress instead.
      if (run.job !== undefined) return void (unanswered && update(run, change));
      void update(run, { state: 'waiting', method: 'self', retryAt: until, lastError: why, ...change });
    },
    awaitingTurn(node, wait) {
      const run = runs.get(node);
      if (run !== undefined) void observe(node, run, { type: 'postponed', until: deps.clock.wall() + wait });
    },
    reloaded() {
      for (const [node, run] of runs) {
        if (run.job !== undefined) run.job.replaceMethods(deviceMethods(nodeOf(node)));
        else if (run.record.state === 'waiting' && !run.record.spared) launch(node, run);
      }
    },
    async stop() {
      viewEnded.abort();
      restorer.stop();
      // The job of a confirmed fence may still send its first power-on command, but does not repeat it.
      const open = [...runs.values()].filter(({ record }) => record.state !== 'fenced');
      await Promise.all(open.map(async ({ job }) => job?.cancel()));
    },
  };
}
