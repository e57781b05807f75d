/**
 * Handles `picket reboot` on the node where it is issued and on the coordinator, which records the directive. From then
 * on, only the directive in the ledger matters: any coordinator executes it (coordinator.ts), and the target
 * node follows it (executor.ts).
 */
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { RebootStep } from '#src/cluster/base/call-schemas.ts';
import { FORWARD_MS } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { NO_VIEW, noSuchNode, result } from '#src/cluster/base/result.ts';
import { directive, failing, isRebootPending, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import { lastReset } from '#src/cluster/ledger/reboot-records.ts';
import { hasMigrations } from '#src/cluster/ledger/services-on.ts';
import {
  createRebootExecutor,
  type RebootExecutor,
  type RebootExecutorDeps,
} from '#src/cluster/operations/reboot/executor.ts';
import { createResetExecutor, type ResetExecutorDeps } from '#src/cluster/operations/reset/executor.ts';
import { resetObjection } from '#src/cluster/operations/reset/limits.ts';
import { createResetRequest, type ResetRequest } from '#src/cluster/operations/reset/request.ts';
import { begun, notRebooted, viewChanged } from '#src/cluster/services/directive-messages.ts';
import { LONGEST_WAIT_MS } from '#src/cluster/services/drain.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { isFixedLimit } from '#src/config/services/migration-limits.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import type { Incarnation } from '#src/membership/types.ts';
import type { CoordinatorParts } from '../coordinator-parts.ts';
import type { OperationTracker } from '../tracker.ts';

export interface RebootCommandsDeps
  extends Omit<RebootExecutorDeps, 'refuse'>,
    Pick<NodeContext, 'clock' | 'log' | 'nextChange'> {
  readonly operators: ResetExecutorDeps['operators'];
  readonly coordinator: () => CoordinatorParts | undefined;
  readonly forward: ClusterRpc['forward'];
  readonly operations: Pick<OperationTracker, 'objection' | 'verify'>;
}

export interface RebootCommands extends Pick<RebootExecutor, 'follow' | 'recalled'> {
  /** Reports that only a reset can recover this host. It is fenced once its services have moved away. */
  readonly needsReset: ResetRequest['needed'];
  /** Issues the directive. With `wait`, resolves when the node starts to reboot or the reboot fails. Never rejects. */
  issue(command: RestrictCommand): Promise<CommandResult>;
  handleAsCoordinator(step: RebootStep): Promise<CommandResult>;
  /** Like `handleAsCoordinator`, but without the check for other operations. */
  execute(step: RebootStep): Promise<CommandResult>;
  /**
   * Records why this node could not reboot as requested. Resolves when the reason is stored or storing it has failed.
   */
  stays(why: string): Promise<void>;
}

/** How long to wait for a view before asking the operator to try again. */
const STORE_TIMEOUT_MS: Millis = 60_000;

export function createRebootCommands(deps: RebootCommandsDeps): RebootCommands {
  const { self, clock } = deps;
  const ownName = (): string => nameOfNode(deps.config().nodes, self.id);
  const refuseHere = (why: string): Promise<void> => refuse(ownName(), self.incarnation, why);
  const rebootExecutor = createRebootExecutor({ ...deps, refuse: refuseHere });
  const followResets = createResetExecutor({ ...deps, refuse });
  const resetRequest = createResetRequest({ ...deps, ask: askForReset });

  async function begin(
    { directives, drain, rebooting, returns, view }: CoordinatorParts,
    node: NodeConfig,
    step: Extract<RebootStep, { step: 'begin' }>,
  ): Promise<CommandResult> {
    const { target, who, stop, reset, stay, drill, watchdog } = step;
    const { id, name } = node;
    const member = view.members.find((one) => one.id === id);
    if (!sameIncarnation(member?.incarnation, target))
      return result('FAIL', absent(name, id, member !== undefined));
    const before = directives.reboot(id);
    // A reset that the kernel needs replaces one for a failed stop, which would end with the cleanup of the service.
    const replaces = reset !== undefined && before?.reboot?.failedStop !== undefined;
    const joins = !replaces && isRebootPending(before) && sameIncarnation(before.reboot.target, target);
    const last = lastReset(committedLedger(deps.membership().agreement), id);
    const noReset = reset === undefined ? undefined : resetObjection(node, last, clock.wall());
    if (noReset !== undefined) return noReset;
    const against = joins ? undefined : rebooting.objection(id, stop);
    if (against !== undefined) return result('QUORUM', `${against}; nothing was rebooted`);
    if (reset === undefined) drain.retry(id);
    const limit = { patience: step.patience, ...(step.isFixed && { isFixed: step.isFixed }) };
    const plain = joins ? before : { on: true, who, since: clock.wall(), reboot: { target, ...limit } };
    const variant = {
      ...(reset !== undefined && { reset }),
      ...(stay === true && { stay }),
      ...(drill && { drill }),
      ...(watchdog && { watchdog }),
    };
    const record = { ...plain, reboot: { ...plain.reboot, ...variant } };
    if (stay === true) void returns.cancel(id);
    if (!(await directives.issue(rebootKey(id), { ...record, ...(stop && { stop }) }).committed))
      return viewChanged();
    const failed = directives.reboot(id)?.reboot?.failed;
    if (failed !== undefined) return result('FAIL', notRebooted(name, failed));
    const left = drain.left(id);
    const response = begun(name, left);
    return left.moving.length + left.stays.length === 0
      ? result('SUCCESS', `${name} is in standby and has no services; rebooting now`)
      : { ...response, message: `${response.message}; it will reboot once it has no services` };
  }

  function absent(name: string, id: number, isRestarted: boolean): string {
    if (isRestarted) return `reboot of ${name} aborted: picketd on that node was restarted`;
    const { standing, why } = nodeRecord(committedLedger(deps.membership().agreement), id);
    return `cannot reboot ${name}: it is not a member (${standing}: ${why})`;
  }

  /**
   * Records why a host was not rebooted. Its daemon may report this after a restart, so only the boot ID must match.
   */
  async function failed(
    { directives }: CoordinatorParts,
    id: number,
    target: Incarnation,
    why: string,
  ): Promise<CommandResult> {
    const record = directives.reboot(id);
    // `told` is set once the node has been instructed to reboot. A directive without it is newer than the failure.
    const matches = record?.reboot?.told !== undefined && record.reboot.target.boot === target.boot;
    if (matches && !(await directives.update(rebootKey(id), failing(record, why)).committed))
      return viewChanged();
    return result('SUCCESS', 'recorded');
  }

  async function handleAsCoordinator(step: RebootStep): Promise<CommandResult> {
    // A reset recovers from a failure, so no operation may delay it.
    if (step.step !== 'begin' || step.reset !== undefined) return execute(step);
    await deps.operations.verify();
    const objection = deps.operations.objection('reboot');
    return objection === undefined
      ? execute(step)
      : result('FAIL', `cannot reboot ${step.node}: ${objection}`);
  }

  async function execute(step: RebootStep): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return result('AGAIN', 'the coordinator changed; try again');
    const node = deps.config().nodes.find(({ name }) => name === step.node);
    if (node === undefined) return noSuchNode(step.node);
    return step.step === 'begin'
      ? begin(coordinator, node, step)
      : failed(coordinator, node.id, step.target, step.why);
  }

  /** Retries with the next coordinator if the current one is lost. The request is idempotent. */
  async function sendWithRetry(step: RebootStep, within: Millis): Promise<CommandResult> {
    const deadline = clock.now() + within;
    const command = step.step === 'begin' && step.reset !== undefined ? 'reset' : 'reboot';
    for (;;) {
      const response = await (deps.coordinator() === undefined
        ? deps.forward(command, step)
        : handleAsCoordinator(step));
      const hasView = deps.membership().agreement.activeView !== undefined;
      if ((response.code !== 'AGAIN' && hasView) || clock.now() >= deadline) return response;
      await deps.nextChange();
    }
  }

  function outcome({ id, name }: NodeConfig, target: Incarnation): CommandResult | undefined {
    const reboot = directive(deps.membership().agreement.ledger, rebootKey(id))?.reboot;
    if (reboot === undefined || !sameIncarnation(reboot.target, target))
      return result(
        'FAIL',
        `reboot of ${name} aborted: it was canceled, or the node has already been rebooted`,
      );
    if (reboot.failed !== undefined) return result('FAIL', notRebooted(name, reboot.failed));
    if (reboot.told === undefined) return undefined;
    return result('SUCCESS', `${name} has no services and is leaving the cluster to reboot`);
  }

  async function refuse(node: string, target: Incarnation, why: string): Promise<void> {
    await sendWithRetry({ step: 'failed', node, target, why }, FORWARD_MS);
  }

  function askForReset(reset: string): Promise<CommandResult> {
    const step = { step: 'begin', node: ownName(), target: self.incarnation, who: '', stop: false } as const;
    return sendWithRetry({ ...step, patience: LONGEST_WAIT_MS, reset }, FORWARD_MS);
  }

  return {
    handleAsCoordinator,
    execute,
    needsReset: resetRequest.needed,
    follow() {
      rebootExecutor.follow();
      followResets();
      resetRequest.follow();
    },
    recalled: rebootExecutor.recalled,
    async issue({ node: name, who = '', wait, stop = false, stay = false, timeout, excludeMigrations }) {
      const limit = timeout ?? LONGEST_WAIT_MS;
      const isFixed = isFixedLimit({ timeout, excludeMigrations });
      const node = deps.config().nodes.find((one) => one.name === name);
      if (node === undefined) return noSuchNode(name);
      const view = deps.membership().agreement.activeView;
      if (view === undefined) return result('QUORUM', NO_VIEW);
      const target = view.members.find(({ id }) => id === node.id)?.incarnation;
      if (target === undefined) return result('INVAL', `cannot reboot ${node.name}: it is not a member`);
      const first = await sendWithRetry(
        { step: 'begin', node: node.name, target, who, stop, stay, patience: limit, isFixed },
        STORE_TIMEOUT_MS,
      );
      if (first.code !== 'SUCCESS' || wait !== true) return first;
      let activeAt = clock.now();
      for (;;) {
        if (!isFixed && hasMigrations(deps.config(), deps.membership().agreement.ledger, node.id))
          activeAt = clock.now();
        const end = outcome(node, target);
        if (end !== undefined) return end;
        if (clock.now() >= activeAt + limit + STORE_TIMEOUT_MS)
          return result('FAIL', `the reboot of ${node.name} is still pending; see picket status`);
        await deps.nextChange();
      }
    },
    async stays(why) {
      // After a view change, the next coordinator decides whether the node must still reboot.
      if (rebootExecutor.recalled() === undefined) await refuseHere(why);
      rebootExecutor.stays();
    },
  };
}
