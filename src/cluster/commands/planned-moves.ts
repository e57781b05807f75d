/**
 * Routes the plans of moves and the rebalance to the coordinator. Each plan is a call of its own, so that an older
 * coordinator refuses it instead of executing the command.
 */
import type { ClusterControl } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { MovePlan, RebalanceCommand } from '#src/api/types/move-plans.ts';
import type { Millis } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import type { ArgumentOf } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { PendingWaits } from '#src/cluster/base/pending-waits.ts';
import { noSuchNode, result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import type { OperationTracker } from '#src/cluster/operations/tracker.ts';
import type { MoveObstacle, RebalancePlan } from '#src/cluster/reporter/predictions.ts';
import type { Supervisor } from '#src/cluster/reporter/supervisor.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { oneWayText } from '#src/conditions/cpu-text.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { readinessUnavailable, untestedMigration } from '#src/conditions/readiness.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { guestsOf } from '#src/config/guests.ts';
import { noSuchService, serviceId } from '#src/config/services/no-service.ts';
import { canMoveExternally } from '#src/resources/migratable.ts';
import { hostWarnings, type PlanContext, planMove, planStandby } from './move-plans.ts';
import { beginRebalance, guestCount, type Rebalance } from './rebalance.ts';

export interface PlannedMovesDeps extends NodeContext {
  readonly agents: AgentRegistry;
  readonly reports: Pick<Supervisor, 'query'>;
  readonly hasLibvirt: boolean;
  readonly operations: Pick<OperationTracker, 'current'>;
  readonly coordinator: () => Coordinator | undefined;
}

export interface PlannedMoves extends Pick<ClusterControl, 'plans' | 'rebalance' | 'cancelRebalance'> {
  /** Removes a guest from the queue of the rebalance. Returns false if it is not queued. */
  skip(service: string, why: string): boolean;
  waits(): readonly Condition[];
}

const SHOWN = 5;
const NOTHING = { moves: [], stays: [], warnings: [] };

export function createPlannedMoves(deps: PlannedMovesDeps): PlannedMoves {
  const { clock, config, agents, nodeName } = deps;
  let current: (Rebalance & { readonly command: string; readonly since: Millis }) | undefined;
  const forwarded = new PendingWaits();

  /** Tests the migration connections. A member that does not reply causes only a warning. */
  async function contextOf(coordinator: Coordinator): Promise<PlanContext> {
    const { members } = coordinator.view;
    const tested = deps.hasLibvirt && guestsOf(config()).size > 0 ? members : [];
    const replies = await Promise.all(tested.map(({ id }) => deps.rpc().ask(id, 'check-migration', {})));
    const untested = tested.flatMap(({ id }, index) => {
      const reply = replies[index];
      return reply instanceof Error && reply.absent.absence === 'no-response' ? nodeName(id) : [];
    });
    return {
      ...deps,
      coordinator,
      hasGuest: (service) => canMoveExternally(service, agents),
      migrationFault(service, from, to) {
        const reply = replies[tested.findIndex(({ id }) => id === from)];
        const faults = reply instanceof Error ? [] : reply?.faults;
        const fault = faults?.find((one) => one.to === to && one.services.includes(service));
        return fault && `${fault.cause} (${fault.fix.text})`;
      },
      migrationRisks: (moves) => [
        ...untested
          .filter((node) => moves.some(({ action, from }) => action === 'migrate' && from === node))
          .map(untestedMigration),
        ...replies
          .flatMap((reply) => (reply instanceof Error ? [] : (reply.oneWay ?? [])))
          .flatMap((fault) => {
            const node = nodeName(fault.to);
            const moved = fault.services.filter((id) =>
              moves.some(({ service, to }) => service === id && to === node),
            );
            return moved.length === 0 ? [] : oneWayText(moved, node, fault);
          }),
      ],
      hostFault(service, node, isLive) {
        const boot = members.find(({ id }) => id === node)?.incarnation.boot;
        return fitnessOf(deps.ledger(), node, boot)[service]?.find(
          ({ unknown, prevents }) => !unknown && (isLive || prevents === 'start'),
        )?.cause;
      },
    };
  }

  async function planned<Name extends 'move-plan' | 'standby-plan' | 'rebalance-plan'>(
    name: Name,
    command: ArgumentOf<Name>,
    plan: (context: PlanContext) => CommandResult | Promise<CommandResult>,
  ): Promise<MovePlan> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return { ...NOTHING, ...(await deps.rpc().forward(name, command)) };
    const outcome = await plan(await contextOf(coordinator));
    const isCurrent = deps.coordinator() === coordinator;
    return { ...NOTHING, ...(isCurrent ? outcome : result('AGAIN', 'the membership changed; try again')) };
  }

  const clusterObjection = (): string | undefined => deps.operations.current()[0]?.summary;

  function refusal(): CommandResult | undefined {
    const running =
      current && `${current.command} is in progress. To cancel it, run: picket rebalance --cancel`;
    const why = running ?? clusterObjection() ?? deps.coordinator()?.startsBlocked();
    return why === undefined ? undefined : result('FAIL', `Cannot rebalance: ${why}`);
  }

  async function planRebalance(context: PlanContext): Promise<MovePlan> {
    const { coordinator, migrationRisks } = context;
    const obstacles = await mapInSlices(
      clock,
      config().services,
      ({ id }) => [id, obstaclesOf(context, id)] as const,
    );
    const predicted = await deps.reports.query<'readiness', RebalancePlan | string>(
      'readiness',
      (part) => part.planRebalance(coordinator.view, new Map(obstacles)),
      () => readinessUnavailable(nodeName(deps.self)),
    );
    if (typeof predicted === 'string')
      return { ...NOTHING, ...result('FAIL', `Cannot rebalance: ${predicted}`) };
    const { moves, stays, faults: causes, blocked } = predicted;
    const message = moves.length === 0 ? 'Nothing to migrate' : `Would migrate ${guestCount(moves.length)}`;
    const absent = config().nodes.filter((one) => !coordinator.view.members.some(({ id }) => id === one.id));
    const warnings = absent.map(({ name }) => `${name} is offline, so it gets no guests`);
    const isPrevented = blocked.length > 0;
    if (isPrevented && moves.length === 0)
      return { ...result('FAIL', `Cannot rebalance: ${causes.join('. ')}`), moves, stays, warnings };
    // The plan itself succeeds, so that a client executes the remaining moves.
    const plan = {
      ...result('SUCCESS', message),
      moves,
      stays,
      warnings: [...warnings, ...causes, ...hostWarnings(context, moves), ...migrationRisks(moves)],
    };
    if (!isPrevented) return plan;
    return { ...plan, prevented: `Cannot migrate ${firstOf(blocked, SHOWN)}: ${causes.join('. ')}` };
  }

  async function rebalance(request: RebalanceCommand): Promise<CommandResult> {
    const refused = refusal();
    const coordinator = deps.coordinator();
    if (refused !== undefined) return refused;
    const command = `rebalance${request.who ? ` (${request.who})` : ''}`;
    if (coordinator === undefined) {
      const wait = condition('command.forwarded', { command, since: clock.wall() });
      const outcome = await forwarded.track(wait, deps.rpc().forward('rebalance', request));
      // A coordinator that was able to reply has added its own advice.
      if (outcome.code !== 'AGAIN' || (outcome.steps ?? []).length > 0) return outcome;
      return result(
        'AGAIN',
        advise`${outcome.message}. Some moves may be unfinished. Check ${picket('status')}, and then run ${picket('rebalance')} again`,
      );
    }
    const moves = request.moves.map(({ service, to }) => ({ service: serviceId(service), to }));
    for (const { service, to } of moves) {
      if (coordinator.services.entry(service) === undefined)
        return result('NOSERVICE', noSuchService(service, config().services));
      if (!config().nodes.some(({ name }) => name === to)) return noSuchNode(to);
    }
    const running = beginRebalance(
      {
        ...deps,
        coordinator,
        isCurrent: () => deps.coordinator() === coordinator,
        objection: () => clusterObjection() ?? coordinator.startsBlocked(),
      },
      { ...request, moves },
    );
    current = { ...running, command, since: clock.wall() };
    return running.done.finally(() => {
      current = undefined;
    });
  }

  return {
    plans: {
      move: (command) => planned('move-plan', command, (context) => planMove(context, command)),
      standby: (command) =>
        planned('standby-plan', command, (context) => {
          const node = config().nodes.find(({ name }) => name === command.node);
          return node === undefined
            ? noSuchNode(command.node)
            : planStandby(context, node, command.stop === true);
        }),
      async rebalance() {
        const refused = refusal();
        return refused === undefined
          ? planned('rebalance-plan', {}, planRebalance)
          : { ...NOTHING, ...refused };
      },
    },
    rebalance,
    async cancelRebalance(command) {
      if (deps.coordinator() === undefined) return deps.rpc().forward('rebalance-cancel', command);
      if (current === undefined) return result('SUCCESS', 'No rebalance is in progress');
      const queued = current.queued();
      for (const id of queued) current.skip(id, `canceled${command.who ? ` by ${command.who}` : ''}`);
      return result(
        'SUCCESS',
        `Removed ${guestCount(queued.length)} from the queue. Running migrations continue; to cancel one, run: picket migrate --cancel GUEST`,
      );
    },
    skip: (service, why) => current?.skip(service, why) ?? false,
    waits() {
      if (current === undefined) return forwarded.waits();
      const { command, since } = current;
      const end = advise`its guests have migrated; ${picket('rebalance', '--cancel')} empties the queue`;
      return [
        condition('command.running', {
          command,
          state: `: ${guestCount(current.queued().length)} queued`,
          since,
          end,
        }),
      ];
    },
  };
}

function obstaclesOf(
  { coordinator: { services }, migrationFault }: PlanContext,
  id: string,
): readonly MoveObstacle[] {
  const owner = services.entry(id)?.owner ?? 0;
  return (owner === 0 ? [] : services.moveRanks(id)).flatMap(({ node, objections }) => {
    const unready = objections.find(({ kind, passing }) => kind === 'ready' && !passing)?.message;
    const fault = migrationFault(id, owner, node);
    return (unready ?? fault) === undefined ? [] : { node, unready, fault };
  });
}
