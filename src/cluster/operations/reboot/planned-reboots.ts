/** Routes reboot plans, rolling reboots and drills to the coordinator, and keeps them advancing there. */
import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { PlanResult, RollingRebootCommand } from '#src/api/types/reboots.ts';
import type { Millis } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { ArgumentOf, CallTo } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { noSuchNode, result } from '#src/cluster/base/result.ts';
import { openDrill, rollingReboot } from '#src/cluster/ledger/planned-reboot-records.ts';
import { viewChanged } from '#src/cluster/services/directive-messages.ts';
import { onlyCopyRefusal } from '#src/cluster/services/only-copies.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { CoordinatorParts } from '../coordinator-parts.ts';
import { advanceDrill, beginDrill } from './drill.ts';
import { planReboot } from './plan.ts';
import { type RebootContext, withReadiness } from './plan-context.ts';
import { createResyncProgress } from './resync-progress.ts';
import {
  advanceRollingReboot,
  beginRollingReboot,
  cancelRollingReboot,
  needsReadiness,
} from './rolling-reboot.ts';

export interface PlannedRebootsDeps
  extends NodeContext,
    Pick<RebootContext, 'operations' | 'reboot' | 'testFencing' | 'reports'> {
  readonly hasLibvirt: boolean;
  readonly coordinator: () => CoordinatorParts | undefined;
}

export interface PlannedReboots extends HandlersOf<'reboots'> {
  /** Must be called after each ledger change, and when this node becomes the coordinator. */
  follow(): void;
}

type Work = (context: RebootContext) => Promise<CommandResult>;

export function createPlannedReboots(deps: PlannedRebootsDeps): PlannedReboots {
  const { clock, config, membership } = deps;
  const ledger = (): Ledger => committedLedger(membership().agreement);
  let supervised: CoordinatorParts | undefined;
  /** Commands and steps read a record before they replace it, so they must not overlap. */
  const inTurn = createQueue();

  function contextOf(coordinator: CoordinatorParts): RebootContext {
    const isCurrent = (): boolean => deps.coordinator() === coordinator;
    const steps = new Map<string, Millis>();
    return {
      ...deps,
      coordinator,
      ledger,
      store: async (key, value) => isCurrent() && membership().agreement.replicate(new Map([[key, value]])),
      reboot: async (step) => (isCurrent() ? deps.reboot(step) : viewChanged()),
      resyncProgress: createResyncProgress(deps),
      elapsed(step) {
        const since = steps.getOrInsertComputed(step, () => clock.now());
        return clock.now() - since;
      },
    };
  }

  /** The wait for the reporter precedes the turn, so that it delays no running reboot or drill. */
  async function informedTurn(context: RebootContext, work: Work): Promise<CommandResult> {
    const informed = await withReadiness(context);
    return inTurn(async () => {
      await deps.operations.verify();
      return deps.coordinator() === context.coordinator
        ? work(informed)
        : result('AGAIN', 'the membership changed; try again');
    });
  }

  async function onCoordinator<Name extends CallTo<'coordinator'>>(
    name: Name,
    command: ArgumentOf<Name>,
    work: Work,
  ): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    return coordinator === undefined ? deps.rpc().forward(name, command) : work(contextOf(coordinator));
  }

  async function planned<Name extends CallTo<'coordinator'>>(
    name: Name,
    command: ArgumentOf<Name> & { readonly node?: string; readonly force?: boolean },
    work: Work,
  ): Promise<PlanResult> {
    const outcome = await onCoordinator(name, command, async (context) => {
      const isAffected = (_: string, node: string): boolean =>
        command.force !== true && (command.node ?? node) === node;
      return (await onlyCopyRefusal(deps, isAffected)) ?? informedTurn(context, work);
    });
    return { nodes: [], warnings: [], ...outcome };
  }

  /** A member that does not reply does not prevent the reboot. */
  async function withMigrationFaults(
    context: RebootContext,
    nodes: readonly NodeConfig[],
  ): Promise<RebootContext> {
    if (!deps.hasLibvirt || guestsOf(config()).size === 0) return context;
    const untested: string[] = [];
    const requests = nodes.map(async ({ id, name }) => {
      const reply = await deps.rpc().ask(id, 'check-migration', {});
      if (reply instanceof Error && reply.absent.absence === 'no-response') untested.push(name);
      return reply instanceof Error ? [] : [{ id, ...reply }];
    });
    const replies = (await Promise.all(requests)).flat();
    return {
      ...context,
      untested,
      migrationFaults: new Map(replies.map(({ id, faults }) => [id, faults])),
      oneWay: replies.flatMap(({ oneWay = [] }) => oneWay),
    };
  }

  function forNode<Name extends 'reboot-plan' | 'drill'>(
    name: Name,
    command: ArgumentOf<Name>,
    work: (context: RebootContext, node: NodeConfig) => PlanResult | Promise<PlanResult>,
  ): Promise<PlanResult> {
    return planned(name, command, async (context) => {
      const node = config().nodes.find((one) => one.name === command.node);
      return node === undefined
        ? noSuchNode(command.node)
        : work(await withMigrationFaults(context, [node]), node);
    });
  }

  function isActive(): boolean {
    return (
      rollingReboot(ledger())?.state === 'running' ||
      config().nodes.some(({ id }) => openDrill(ledger(), id) !== undefined)
    );
  }

  async function supervise(coordinator: CoordinatorParts): Promise<void> {
    const context = contextOf(coordinator);
    supervised = coordinator;
    while (deps.coordinator() === coordinator && isActive()) {
      const informed = needsReadiness(context) ? await withReadiness(context) : context;
      await inTurn(async () => {
        if (deps.coordinator() !== coordinator || coordinator.decisionsBlocked() !== undefined) return;
        await Promise.all([
          advanceRollingReboot(informed),
          ...config().nodes.map(({ id }) => advanceDrill(context, id)),
        ]);
      });
      await deps.nextChange();
    }
    if (supervised === coordinator) supervised = undefined;
  }

  return {
    plan: (command) =>
      forNode('reboot-plan', command, (context, node) => planReboot(context, node, command.stop === true)),
    drill: (command) => forNode('drill', command, (context, node) => beginDrill(context, node, command)),
    all({ last = deps.self, ...command }: RollingRebootCommand & { readonly last?: NodeId }) {
      return planned('rolling-reboot', { ...command, last }, async (context) =>
        beginRollingReboot(await withMigrationFaults(context, config().nodes), command, last),
      );
    },
    cancel: () =>
      onCoordinator('rolling-reboot-cancel', {}, (context) => inTurn(() => cancelRollingReboot(context))),
    follow() {
      const coordinator = deps.coordinator();
      if (coordinator !== undefined && coordinator !== supervised && isActive()) void supervise(coordinator);
    },
  };
}
