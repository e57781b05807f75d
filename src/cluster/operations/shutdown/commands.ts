/**
 * Handles `picket shutdown` until it is recorded. From then on, any coordinator stops the services
 * (coordinator.ts), and each node leaves (executor.ts). Neither step requires quorum.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { result } from '#src/cluster/base/result.ts';
import type { ShutdownTerms } from '#src/cluster/ledger/shutdown-record.ts';
import { SHUTTING_DOWN } from '#src/cluster/operations/shutdown/coordinator.ts';
import type { ShutdownExecutor } from '#src/cluster/operations/shutdown/executor.ts';
import { viewChanged } from '#src/cluster/services/directive-messages.ts';
import { onlyCopyRefusal } from '#src/cluster/services/only-copies.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import type { CoordinatorParts } from '../coordinator-parts.ts';
import { createShutdownOutcome, type ShutdownOutcome } from './outcome.ts';
import { blockedText, blockingServices, planShutdown, type ShutdownInput } from './plan.ts';

export interface ShutdownCommandsDeps extends NodeContext {
  readonly node: Pick<NodeDeps, 'self' | 'canPowerOff'>;
  readonly coordinator: () => CoordinatorParts | undefined;
  readonly executor: ShutdownExecutor;
  readonly local: Pick<LocalServices, 'localState'>;
}

export interface ShutdownCommands extends HandlersOf<'shutdown'> {
  waits(): readonly Condition[];
}

/** The number of deadtimes for which a request is retried. A lost coordinator is replaced well within this time. */
const RETRY_DEADTIMES = 3;
const BEGUN = result('SUCCESS', SHUTTING_DOWN);

export function createShutdownCommands(deps: ShutdownCommandsDeps): ShutdownCommands {
  const { clock, executor, node } = deps;

  function input(): ShutdownInput {
    const { ledger } = deps.membership().agreement;
    const view = deps.membership().usableView;
    const active = deps
      .membership()
      .peers()
      .flatMap(({ id, state, heartbeat, silentFor }) => {
        const isNewer = clock.wall() - (silentFor ?? Infinity) > nodeRecord(ledger, id).since;
        return isHeard(state) && heartbeat?.state === 'member' && isNewer ? id : [];
      });
    const known = { config: deps.config(), ledger, active };
    if (view !== undefined) return { ...known, members: view.members.map(({ id }) => id) };
    return { ...known, members: [node.self.id], runsHere: (id) => deps.local.localState(id) !== 'stopped' };
  }

  function refusal(poweroff: boolean): string | undefined {
    if (poweroff && node.canPowerOff !== true)
      return 'a picketd with its own --run directory does not power off its host. Omit --poweroff';
    return undefined;
  }

  async function attempt(terms: ShutdownTerms, elapsed: Millis): Promise<CommandResult> {
    const refused = refusal(terms.poweroff);
    if (refused !== undefined) return result('INVAL', refused);
    const coordinator = deps.coordinator();
    const isLeaving = executor.current()?.phase === 'leaving';
    // A daemon that has just started is about to join its peers, which must shut down too.
    const isAlone = deps.membership().usableView === undefined && elapsed >= deps.config().heartbeat.deadtime;
    if (isLeaving || isAlone) executor.leaveAlone(terms);
    const response =
      coordinator === undefined
        ? await deps.rpc().forward('shutdown', terms)
        : (await coordinator.shutdown.request(terms))
          ? BEGUN
          : viewChanged();
    if (executor.current()?.phase !== 'leaving') return response;
    // The coordinator may have exited before it recorded these terms.
    executor.leaveAlone(terms);
    return BEGUN;
  }

  /** Retries with the next coordinator if the current one is lost. The request is idempotent. */
  async function submit(terms: ShutdownTerms): Promise<CommandResult> {
    const began = clock.now();
    for (;;) {
      const elapsed = Math.round(clock.now() - began);
      const rest = terms.within === undefined ? {} : { within: Math.max(0, terms.within - elapsed) };
      const response = await attempt({ ...terms, ...rest }, elapsed);
      const isTemporary = response.code === 'AGAIN' || response.code === 'QUORUM';
      if (!isTemporary || elapsed >= RETRY_DEADTIMES * deps.config().heartbeat.deadtime) return response;
      await deps.nextChange();
    }
  }

  async function awaitResult(outcome: ShutdownOutcome): Promise<CommandResult> {
    for (;;) {
      const isClean = await Promise.race([executor.finished, deps.nextChange()]);
      const record = executor.current();
      if (record === undefined) return result('ABORT', 'the shutdown was canceled');
      outcome.observe(record);
      if (typeof isClean === 'boolean') return outcome.result(record, isClean);
      if (record.poweroff && record.within !== undefined) continue;
      // Without a view, a failed stop is not recorded in the ledger.
      const failure = deps.membership().usableView === undefined ? executor.failure() : undefined;
      if (failure !== undefined)
        return result('FAIL', `${failure}. Stop it manually; the shutdown then continues`);
      const [blocking] = record.phase === 'stopping' ? blockingServices(input()) : [];
      if (blocking !== undefined)
        return result(
          'FAIL',
          `${blockedText(blocking)}. To cancel the shutdown, run: picket shutdown --cancel`,
        );
    }
  }

  return {
    async plan(poweroff) {
      const loss = await onlyCopyRefusal(deps);
      return {
        ...planShutdown(input(), clock.wall()),
        refusal: refusal(poweroff) ?? null,
        ...(loss && { dataLoss: loss.message }),
      };
    },
    async begin({ who = '', poweroff = false, wait = false, force = false, ...limit }) {
      // A deadline means that the power is about to fail, which would stop the guests too.
      const loss = force || limit.within !== undefined ? undefined : await onlyCopyRefusal(deps);
      if (loss !== undefined) return loss;
      const outcome = createShutdownOutcome(input);
      outcome.observe();
      const response = await submit({ who, poweroff, ...limit });
      if (response.code !== 'SUCCESS' || !wait) return response;
      return awaitResult(outcome);
    },
    async cancel(command) {
      const shutdown = deps.coordinator()?.shutdown;
      if ((shutdown ?? executor).current()?.phase === 'leaving')
        return result(
          'FAIL',
          'the nodes are already leaving. To resume, run systemctl restart picket on each node',
        );
      if (shutdown === undefined) return deps.rpc().forward('shutdown-cancel', command);
      if (shutdown.current() === undefined) return result('SUCCESS', 'no shutdown is in progress');
      if (!(await shutdown.cancel(command.who ?? ''))) return viewChanged();
      return result('SUCCESS', 'the shutdown is canceled; the services finish stopping and then start again');
    },
    waits() {
      const record = executor.current();
      if (record?.phase !== 'stopping') return [];
      const { who, since, poweroff } = record;
      const until = clock.wall() + executor.deadline.remaining();
      return [
        ...blockingServices(input()).map(({ id, why: cause, ends: end }) =>
          condition('shutdown.blocked', { id, cause, end, since }),
        ),
        condition('shutdown.running', { who, since, poweroff, ...(until < Infinity && { until }) }),
      ];
    },
  };
}
