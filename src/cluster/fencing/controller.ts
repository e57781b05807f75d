/**
 * Fences the lost nodes of one view, and those whose fence is repeated, and records the results. Runs on the coordinator.
 *
 * The attempt is part of the view's ledger, so every member has stored it before the first command is sent to a device.
 * A result is valid only in the view that started the fence. When that view ends, its jobs and results are discarded.
 *
 * A target that returns is admitted only after every command sent to its devices has completed, because a late
 * power-off would hit a member.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  type FenceRecord,
  fenceId,
  fenceKey,
  isOpen,
  readFence,
  repeatedFence,
} from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { Evidence } from '#src/fencing/evidence.ts';
import type {
  Comeback,
  FenceHelp,
  FenceJob,
  FenceJobState,
  FenceProgress,
  FenceRequest,
  RequestedFenceAction,
} from '#src/fencing/fence-types.ts';
import { responsiveFirst } from '#src/fencing/method-order.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { Epoch, NodeId, NodeRecord } from '#src/membership/types.ts';
import { type AskToFence, createHelp } from './fencing-by-others.ts';
import { evidenceText, fenceEvent, fromWhom, lettingIn, NO_TURN } from './messages.ts';
import { createPowerRestorer, type RestoringDeps } from './power-restore.ts';

export type Delay = Pick<FenceRequest, 'delay' | 'shortcut'> & { readonly why: string };

/** The turns of a two-node race. A fence is requested if an operator or DRBD asked for it. */
export interface Turns {
  /** See FenceRequest.untilTurn. */
  untilPowerOff(isRequested: boolean): Millis;
  /** Resolves with whether a requested fence needs no turn, which takes a few keepalives at most. */
  isUncontested(cancel: AbortSignal): Promise<boolean>;
  /** Resolves with true at the deadtime if the peer was declared dead earlier and this node must still wait. */
  waitsAtDeadtime(cancel: AbortSignal): Promise<boolean>;
  /** See WatchdogController. */
  feedBeforeFence(): Promise<void>;
}

export interface FenceControllerDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'emit'>,
    Pick<RestoringDeps, 'ledger' | 'agentsGone' | 'powerOn' | 'submit'> {
  readonly self: NodeId;
  readonly epoch: Epoch;
  readonly forbidden: string | undefined;
  readonly startFence: (request: FenceRequest, observer: (progress: FenceProgress) => void) => FenceJob;
  /** Why the node is not fenced yet. See FenceRecord.spared. */
  readonly whySpared?: (node: NodeId) => string | undefined;
  /** Resolves when `delay` can be called, which takes a few seconds at most. */
  readonly ready?: () => Promise<void>;
  readonly delay: (node: NodeId) => Delay;
  /** See PowerUp.bootTimeLeft. */
  readonly bootTimeLeft?: (node: NodeId) => Millis;
  /** Whether the node's heartbeats report that it cannot join and has no working service. It is then not booting. */
  readonly cannotJoin?: (node: NodeId) => boolean;
  /** The check before the first power-off command. See FenceRequest. */
  readonly permit: (node: NodeId) => FenceRequest['permit'];
  readonly turns?: Turns;
  /** Whether the lost node could rejoin if it were not fenced. */
  readonly returned: (node: NodeId) => boolean;
  /** The other members of the view, which are asked to fence if this node fails to. */
  readonly helpers: readonly NodeId[];
  readonly askToFence: AskToFence;
  readonly asked: (node: NodeId) => RequestedFenceAction | undefined;
  /** The time since the node's last heartbeat. */
  readonly silentFor: (node: NodeId) => Millis;
  /** The evidence on which the node was declared dead before the deadtime, if it was. */
  readonly evidence?: (node: NodeId) => Evidence | undefined;
  readonly answersPing: (node: NodeId) => Promise<string | undefined>;
  /** Whether the host failed to respond to a recent ping. */
  readonly isHostSilent?: (node: NodeId) => boolean;
  /** Called synchronously when the proof is recorded, so that the resulting changes are stored in the same batch. */
  readonly fenced: (node: NodeId, why: string) => void;
  /** How long a fenced node stays off so that the takeover can proceed. The default is 0. */
  readonly powerOnAfter?: () => Millis;
  readonly changed: () => void;
}

export interface FenceController {
  begin(): void;
  lost(): readonly NodeId[];
  /** Whether a fence command may still reach the node, in which case the node must not be admitted. */
  shooting(node: NodeId): boolean;
  /** The time since the node was confirmed off in this view, if it was. */
  offFor(node: NodeId): Millis | undefined;
  isSpared(node: NodeId): boolean;
  job(node: NodeId): FenceJob | undefined;
  /**
   * Records an operator's confirm-down and resolves with whether it was stored. Undefined if it does not apply.
   * With `renew`, the confirmation replaces an earlier fence.
   */
  confirmDown(node: NodeId, why: string, renew?: boolean): Promise<boolean> | undefined;
  /** Stops powering on a fenced node. Returns true if that was in progress. */
  leaveOff(node: NodeId): boolean;
  /** Records that the node's watchdog must have reset it. Resolves with false if the node is no longer lost. */
  fencedByTimeout(node: NodeId, evidence: string): Promise<boolean>;
  /** Records the wait for the node's watchdog. `until` is in wall-clock ms. See FenceRecord for `unanswered`. */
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
const DEADTIMES_TO_REJOIN = 3;
const SPARING_MS: Millis = 1_000;

interface Run {
  readonly id: string;
  record: FenceRecord;
  job: FenceJob | undefined;
  /** Time of the first command in the attempt in progress, monotonic ms. */
  orderedAt?: Millis | undefined;
  /** Whether the node was sending heartbeats at that time. */
  wasHeard?: boolean;
  /** Whether a fence device reported the node as on before the first command. */
  hadPower?: true;
  powerOnError?: string;
  /** Whether the job is being canceled only so that a new one can replace it. */
  isReplacing?: boolean;
}

/**
 * Whether an operator may confirm the node down. For a node that has left or was fenced by timeout, only DRBD needs the
 * confirmation.
 */
export function mayBeConfirmed({ standing, byTime }: NodeRecord): boolean {
  return standing === 'lost' || standing === 'left' || (standing === 'fenced' && byTime === true);
}

export function createFenceController(deps: FenceControllerDeps): FenceController {
  const runs = new Map<NodeId, Run>();
  const standing = new Map<NodeId, NodeRecord>();
  /** Whether all members have stored that the node is fenced. */
  const proofs = new Map<NodeId, Promise<boolean>>();
  /** When each node was confirmed off, monotonic ms. */
  const offAt = new Map<NodeId, Millis>();
  const restorer = createPowerRestorer(deps);
  let stopped = false;
  const viewEnded = new AbortController();
  /** Whether the agents of earlier views have exited. */
  let quiet = false;
  const begun = deps.clock.now();
  const recorded = [...deps.ledger.keys()]
    .filter((key) => key.startsWith('node:'))
    .map((key) => Number(key.slice(5)))
    .sort((a, b) => a - b);

  function nodeOf(id: NodeId): NodeConfig | undefined {
    return deps.config().nodes.find((node) => node.id === id);
  }

  function nameOf(id: NodeId): string {
    return nodeOf(id)?.name ?? `node ${id}`;
  }

  function agent(node: NodeId, method: string, device: string): string {
    const devices = nodeOf(node)?.fence.find(({ name }) => name === method)?.devices;
    return devices?.find(({ name }) => name === device)?.agent ?? '';
  }

  function recordOf(id: NodeId): NodeRecord {
    return standing.get(id) ?? nodeRecord(deps.ledger, id);
  }

  function lost(): readonly NodeId[] {
    return recorded.filter((id) => recordOf(id).standing === 'lost');
  }

  async function begin(node: NodeId): Promise<void> {
    const id = fenceId(deps.epoch.number, node);
    const record = readFence(deps.ledger.get(fenceKey(id))?.value);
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
      while (spare(node, run)) await pause(deps.clock, SPARING_MS, viewEnded.signal);
    await launchWhenReady(node, run);
    if ((await deps.turns?.waitsAtDeadtime(viewEnded.signal)) === true) await startOver(node, run);
  }

  /** Records whether the node is still spared, and returns that. */
  function spare(node: NodeId, run: Run): boolean {
    if (stopped || recordOf(node).standing !== 'lost') return false;
    const why = deps.asked(node) === undefined ? deps.whySpared?.(node) : undefined;
    if (why !== (run.record.spared ? run.record.lastError : undefined)) {
      const message = `not fencing ${nameOf(node)}, which has only lost its daemon: ${why}`;
      if (!run.record.spared)
        deps.emit({ name: 'fence.spared', node: nameOf(node), failover: run.id, message });
      void update(run, { state: 'waiting', retryAt: null, spared: why !== undefined, lastError: why ?? '' });
    }
    return why !== undefined;
  }

  async function launchWhenReady(node: NodeId, run: Run): Promise<void> {
    await deps.ready?.();
    // An operator may have confirmed the node down during the wait.
    if (!stopped && run.record.state !== 'fenced') launch(node, run);
  }

  /**
   * Replaces a job that has sent no command since an early verdict. The new job repeats the checks that can shorten the
   * wait, so that an early verdict never makes a failover slower.
   */
  async function startOver(node: NodeId, run: Run): Promise<void> {
    const { job, record, orderedAt } = run;
    if (stopped || record.attempts > 0 || orderedAt !== undefined) return;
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
    if (stopped || !isOpen(run.record)) return;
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
    const asked = deps.asked(node);
    const { why, ...wait } = waitBeforeFence(node, run.record);
    const { turns } = deps;
    const request: FenceRequest = {
      id: run.id,
      target: { id: node, name: nameOf(node) },
      methods: run.record.asked ? methods : responsiveFirst(deps.clock, methods, nameOf(node)),
      action: wishFor(node, run),
      ...wait,
      delayWhy: why,
      restoresIfOff: run.record.staysOff !== true,
      foundOn() {
        run.hadPower = true;
      },
      async announce() {
        if (run.record.attempts > 0 && asked === undefined) await turns?.feedBeforeFence();
        return !stopped && announce(run);
      },
      ...(turns && { untilTurn: () => turns.untilPowerOff(asked !== undefined) }),
      resumed: run.record.resumed === true,
      powerOnLimits: restorer.limits(node),
      ...(asked === undefined
        ? { ...withPermit(deps.permit(node)), comeback: comebackOf(node) }
        : withPermit(turns && permitForRequest(node, run, turns))),
      // Drills and DRBD withdraw a request that fails, and the node may then rejoin.
      ...((run.record.drill || !run.record.asked) && { comeback: comebackOf(node) }),
      ...withHelp(helpFor(node, run, wishFor(node, run))),
    };
    run.job = deps.startFence(request, (progress) => void observe(node, run, progress));
    deps.changed();
  }

  function waitBeforeFence(node: NodeId, record: FenceRecord): Delay & Pick<FenceRequest, 'precheck'> {
    if (deps.asked(node) !== undefined) return { delay: 0, why: '', precheck: 'none' };
    const usual = deps.delay(node);
    const mayBeBooting = record.mayBeBooting === true && !record.asked && !deps.cannotJoin?.(node);
    const boot = mayBeBooting ? (deps.bootTimeLeft?.(node) ?? 0) : 0;
    if (boot <= usual.delay)
      return { ...usual, precheck: record.lookFirst ? 'first' : usual.delay > 0 ? 'during-delay' : 'none' };
    const shortcut = async (cancel: AbortSignal): Promise<string | undefined> => {
      for (; !cancel.aborted; await pause(deps.clock, deps.config().heartbeat.keepalive, cancel)) {
        if (deps.asked(node) !== undefined) return 'an operator requested fencing';
        if (deps.cannotJoin?.(node)) return 'it is running, and cannot rejoin until it reboots';
      }
      return undefined;
    };
    return { delay: boot, why: 'it may still be booting', shortcut, precheck: 'during-boot' };
  }

  /**
   * DRBD requests its fences like an operator, but the record does not attribute them to one. If the target may be about
   * to fence this node, the rules for a lost node apply to them. An operator's fence only waits for `untilTurn`.
   */
  function permitForRequest(node: NodeId, run: Run, turns: Turns): FenceRequest['permit'] {
    return async (cancel) =>
      (await turns.isUncontested(cancel)) || run.record.asked ? undefined : deps.permit(node)?.(cancel);
  }

  function wishFor(node: NodeId, { record }: Run): RequestedFenceAction {
    return deps.asked(node) ?? record.wish ?? 'configured';
  }

  /** Gives a returning target time to join. It needs a session, and its heartbeats must reach the other members. */
  function comebackOf(node: NodeId): Comeback {
    return {
      // An operator may request the fence during the wait.
      returned: () => deps.returned(node) && deps.asked(node) === undefined,
      timeout: DEADTIMES_TO_REJOIN * deps.config().heartbeat.deadtime,
    };
  }

  /**
   * Notifies all members before the first command of a round, so that they exclude the target (being-fenced.ts). A
   * view with one member does not wait for the write, because any delay matters in a fence race.
   */
  async function announce(run: Run): Promise<boolean> {
    if (run.record.state === 'running') return true;
    const stored = update(run, { state: 'running', retryAt: null });
    return deps.helpers.length === 0 || stored;
  }

  function helpFor(id: NodeId, run: Run, action: RequestedFenceAction): FenceHelp | undefined {
    const node = nodeOf(id);
    if (node === undefined || deps.helpers.length === 0) return undefined;
    const { helpers, askToFence: ask, emit } = deps;
    const note = (helper: NodeId): Promise<boolean> =>
      update(run, { state: 'running', retryAt: null, helper });
    const isPowerOnOver = restorer.limits(id).isOver;
    return createHelp({ id: run.id, node, action, helpers, nameOf, ask, note, emit, isPowerOnOver });
  }

  function update(run: Run, change: Partial<FenceRecord>): Promise<boolean> {
    run.record = { ...run.record, ...change };
    return deps.submit(new Map([[fenceKey(run.id), run.record]]));
  }

  async function observe(node: NodeId, run: Run, progress: FenceProgress): Promise<void> {
    // The node may rejoin, and thereby end the view, before the result of its power-on is known.
    if (stopped && progress.type !== 'powered-on' && progress.type !== 'power-on-failed') return;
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

  function isRecent(age: Millis): boolean {
    return age <= MISSED_KEEPALIVES * deps.config().heartbeat.keepalive;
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
    offFor(node) {
      const at = offAt.get(node);
      return at === undefined ? undefined : deps.clock.now() - at;
    },
    isSpared: (node) => runs.get(node)?.record.spared === true,
    job: (node) => runs.get(node)?.job,
    leaveOff: restorer.leaveOff,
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
      if (stopped || recordOf(node).standing !== 'lost') return false;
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
    awaitingTimeout(node, why, until, unanswered) {
      const run = runs.get(node);
      if (run === undefined || run.record.spared || stopped || recordOf(node).standing !== 'lost') return;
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
      stopped = true;
      viewEnded.abort();
      restorer.stop();
      // The job of a confirmed fence may still send its first power-on command, but does not repeat it.
      const open = [...runs.values()].filter(({ record }) => record.state !== 'fenced');
      await Promise.all(open.map(async ({ job }) => job?.cancel()));
    },
  };
}

function withHelp(help: FenceHelp | undefined): Pick<FenceRequest, 'help'> {
  return help === undefined ? {} : { help };
}

function withPermit(permit: FenceRequest['permit']): Pick<FenceRequest, 'permit'> {
  return permit === undefined ? {} : { permit };
}
