/**
 * `picket reboot --all`, on the coordinator. The sequence is a ledger record, because both the client's host and the
 * coordinator reboot along the way. Each step is an ordinary reboot directive.
 */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { PlanResult, RollingRebootCommand } from '#src/api/types/reboots.ts';
import { duration } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { result } from '#src/cluster/base/result.ts';
import { isRebootPending } from '#src/cluster/ledger/directive-records.ts';
import {
  ROLLING_REBOOT,
  type RollingRebootRecord,
  rollingReboot,
} from '#src/cluster/ledger/planned-reboot-records.ts';
import { rollingObstacle } from '#src/cluster/ledger/rolling-progress.ts';
import { hasMigrations } from '#src/cluster/ledger/services-on.ts';
import { viewChanged } from '#src/cluster/services/directive-messages.ts';
import { isFixedLimit, STEP_TIMEOUT_MS } from '#src/config/services/migration-limits.ts';
import type { NodeId } from '#src/membership/types.ts';
import { awayFrom } from '#src/resources/rules/home.ts';
import {
  migrationObjection,
  migrationRisks,
  nodePlan,
  oneWayFallbacks,
  oneWayObjection,
  soleNodeRisk,
  strictObjection,
} from './plan.ts';
import type { RebootContext } from './plan-context.ts';

/** A host that has just booted needs this long at most to complete its first checks. */
const FIRST_CHECKS_MS: Millis = 90_000;
/** The drain, the boot and the recovery. */
const STEPS_PER_NODE = 3;

/** `last` is the node that received the command, whose client can then show the progress for as long as possible. */
export async function beginRollingReboot(
  context: RebootContext,
  { who = '', dryRun, stay = false, timeout, excludeMigrations }: RollingRebootCommand,
  last: NodeId,
): Promise<PlanResult> {
  const { view, services } = context.coordinator;
  const order = view.members.toSorted((a, b) => Number(a.id === last) - Number(b.id === last) || a.id - b.id);
  const nodes = order.map(({ id }) => nodePlan(context, id));
  const restarts = nodes.some(({ restart }) => restart.length > 0);
  const plan = {
    nodes,
    warnings: [
      ...(restarts
        ? ['A service that cannot migrate live restarts whenever its current node is drained.']
        : []),
      ...migrationRisks(context, nodes),
      ...soleNodeRisk(context),
    ],
  };
  const record: RollingRebootRecord = {
    who,
    since: context.clock.wall(),
    state: 'running',
    nodes: order.map(({ id, incarnation }) => ({ id, boot: incarnation.boot })),
    begun: 0,
    services: services.index.services.flatMap(({ id }) => (services.entry(id)?.owner === 0 ? [] : id)),
    oneWay: oneWayFallbacks(context),
    stay,
    timeout: timeout ?? STEP_TIMEOUT_MS,
    isFixed: isFixedLimit({ timeout, excludeMigrations }),
  };
  const obstacle = rollingObstacle(context.config(), context.ledger(), record);
  const objection =
    context.operations.objection('rolling-reboot') ??
    order.flatMap(({ id }) => strictObjection(context, id) ?? [])[0] ??
    migrationObjection(context) ??
    oneWayObjection(context, nodes, stay) ??
    (obstacle?.kind === 'failed' ? obstacle.why : undefined);
  if (objection !== undefined) return { ...result('FAIL', `Cannot reboot all nodes: ${objection}`), ...plan };
  const names = nodes.map(({ node }) => node).join(', then ');
  if (dryRun === true) return { ...result('SUCCESS', `Would reboot ${names}`), ...plan };
  const isStored = await context.store(ROLLING_REBOOT, record);
  return { ...(isStored ? result('SUCCESS', `Rebooting ${names}`) : viewChanged()), ...plan };
}

export async function cancelRollingReboot({
  coordinator,
  ledger,
  store,
  config,
}: RebootContext): Promise<CommandResult> {
  const record = rollingReboot(ledger());
  if (record?.state !== 'running' && record?.state !== 'failed')
    return result('SUCCESS', 'No rolling reboot is in progress');
  const blocked = coordinator.decisionsBlocked();
  if (blocked !== undefined) return result('QUORUM', `Cannot cancel the rolling reboot: ${blocked}`);
  if (!(await store(ROLLING_REBOOT, { ...record, state: 'canceled' }))) return viewChanged();
  const { name } = config().nodes.find(({ id }) => isRebootPending(coordinator.directives.reboot(id))) ?? {};
  const rest =
    name === undefined
      ? ''
      : `. The reboot of ${name} continues. To cancel it before the node leaves, run: picket online ${name}`;
  return result('SUCCESS', `The rolling reboot is canceled${rest}`);
}

/** Whether the next step takes down a node. No other step uses the readiness. */
export function needsReadiness({ config, ledger }: RebootContext): boolean {
  const record = rollingReboot(ledger());
  if (record?.state !== 'running' || record.begun === record.nodes.length) return false;
  return rollingObstacle(config(), ledger(), record) === undefined;
}

/** Takes the next step, if it is due. */
export async function advanceRollingReboot(context: RebootContext): Promise<void> {
  const record = rollingReboot(context.ledger());
  if (record?.state !== 'running') return;
  const { who, since, begun, stay, timeout, isFixed = true, migratedAt = since } = record;
  const update = (change: Partial<RollingRebootRecord>): Promise<boolean> =>
    context.store(ROLLING_REBOOT, { ...record, ...change });
  const fail = async (failed: string): Promise<void> => void (await update({ state: 'failed', failed }));
  const elapsed = (step: string): Millis => context.elapsed(`${since} ${begun} ${step}`);
  const idle = context.clock.wall() - migratedAt;
  // The time limits restart in each view, and do not run at all without quorum.
  const isOutdated = idle > (begun + 1) * (STEPS_PER_NODE * timeout + FIRST_CHECKS_MS);

  if (context.coordinator.shutdown.current() !== undefined) return fail('a cluster shutdown was requested');
  const obstacle = rollingObstacle(context.config(), context.ledger(), record);
  if (obstacle?.kind === 'failed') return fail(obstacle.why);
  if (obstacle !== undefined) {
    const isMigrating = !isFixed && hasMigrations(context.config(), context.ledger());
    const resynced =
      isFixed || obstacle.kind !== 'recovery' ? 0 : context.resyncProgress(`${since} ${begun}`);
    if ((isMigrating || resynced > 0) && idle >= timeout && !isOutdated)
      return void (await update({ migratedAt: context.clock.wall() }));
    if (isMigrating) return;
    // The default limit restarts with each guest that has returned, and whenever a resync has advanced.
    const { index } = context.coordinator.services;
    const away = index.services.filter(({ id }) => {
      const entry = index.entry(id);
      return entry !== undefined && awayFrom(entry) !== undefined;
    });
    const progress = isFixed ? '' : `${away.length} ${resynced}`;
    // The reboot directive limits the drain itself.
    if (obstacle.kind !== 'drain' && elapsed(`${obstacle.kind} ${progress}`) >= timeout)
      await fail(`${obstacle.why} (timed out after ${duration(timeout)})`);
    return;
  }
  if (begun === record.nodes.length) return void (await update({ state: 'done' }));
  const next = context.coordinator.view.members.find(({ id }) => id === record.nodes[begun]?.id);
  const { readiness } = context;
  if (next === undefined || readiness === undefined) return;
  const node = context.nodeName(next.id);
  if (isOutdated) return fail(`it was interrupted for too long to reboot ${node} automatically`);
  const objection =
    context.operations.objection('rolling-reboot', ({ kind }) => kind === 'rolling-reboot') ??
    strictObjection(context, next.id);
  const isUncertain =
    objection !== undefined ||
    readiness === 'unavailable' ||
    ['checking', 'unknown'].includes(readiness.state);
  if (begun > 0 && isUncertain && elapsed('checks') < FIRST_CHECKS_MS) return;
  if (objection !== undefined) return fail(`cannot reboot ${node}: ${objection}`);
  // The step is stored first, because an empty coordinator leaves as soon as it has the directive.
  if (!(await update({ begun: begun + 1 }))) return;
  const step = {
    step: 'begin',
    node,
    target: next.incarnation,
    who,
    stop: false,
    stay,
    patience: timeout,
    isFixed,
  } as const;
  const { code, message } = await context.reboot(step);
  if (code !== 'SUCCESS' && code !== 'AGAIN') await fail(message);
}
