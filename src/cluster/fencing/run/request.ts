/** Builds the request for a fence job: how long it waits, what it checks before a power-off, and which members help. */
import { pause } from '#src/base/ports.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import type { Comeback, FenceHelp, FenceRequest, RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { responsiveFirst } from '#src/fencing/method-order.ts';
import type { NodeId } from '#src/membership/types.ts';
import { createHelp } from '../fencing-by-others.ts';
import type { Run, RunContext } from './context.ts';
import type { Delay, FenceControllerDeps, Turns } from './deps.ts';

type BuildRequest = (node: NodeId, run: Run, methods: FenceRequest['methods']) => FenceRequest;

const DEADTIMES_TO_REJOIN = 3;

export function createRequestBuilder(deps: FenceControllerDeps, context: RunContext): BuildRequest {
  const { ended, restorer, nodeOf, nameOf, update, wishFor } = context;

  function buildRequest(node: NodeId, run: Run, methods: FenceRequest['methods']): FenceRequest {
    const asked = deps.asked(node);
    const { why, ...wait } = waitBeforeFence(node, run.record);
    const { turns } = deps;
    return {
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
        return !ended.aborted && announce(run);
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

  return buildRequest;
}

function withHelp(help: FenceHelp | undefined): Pick<FenceRequest, 'help'> {
  return help === undefined ? {} : { help };
}

function withPermit(permit: FenceRequest['permit']): Pick<FenceRequest, 'permit'> {
  return permit === undefined ? {} : { permit };
}
