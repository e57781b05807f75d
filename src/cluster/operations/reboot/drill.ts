/**
 * `picket drill`, on the coordinator. A drill is a reboot directive whose drained node is fenced like any other node
 * (reset/executor.ts), or tests its watchdog (quorum/watchdog-test.ts).
 * This module checks the preconditions, aborts a drill that fails, and records the result.
 */
import type { DrillCommand, NodePlan, PlanResult } from '#src/api/types/reboots.ts';
import type { DrillStatus } from '#src/api/types/status.ts';
import { duration } from '#src/base/elapsed-time.ts';
import { result } from '#src/cluster/base/result.ts';
import { failing, isRebootPending, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import { type DrillRecord, drillKey, openDrill } from '#src/cluster/ledger/planned-reboot-records.ts';
import { lastReboot } from '#src/cluster/ledger/reboot-records.ts';
import { type FenceRecord, fenceEpoch, fenceRecords } from '#src/cluster/ledger/records.ts';
import { currentTerms, type WatchdogTestResult } from '#src/cluster/ledger/watchdog-terms.ts';
import { REPAIR_WATCHDOG } from '#src/conditions/drill.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { isFixedLimit, STEP_TIMEOUT_MS } from '#src/config/services/migration-limits.ts';
import { whyNoDrill } from '#src/fencing/drillable.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';
import { migrationRisks, nodePlan, soleNodeRisk, strictObjection } from './plan.ts';
import { type RebootContext, withReadiness } from './plan-context.ts';

export async function beginDrill(
  context: RebootContext,
  node: NodeConfig,
  {
    who = '',
    dryRun,
    allowRestart,
    stay = false,
    timeout,
    excludeMigrations,
    watchdog = false,
  }: DrillCommand,
): Promise<PlanResult> {
  const { id, name } = node;
  const nodes = [nodePlan(context, id)];
  const refuse = (why: string): PlanResult => ({
    ...result('FAIL', `Cannot drill ${name}: ${why}`),
    nodes,
    warnings: [],
  });
  const objection = (now: RebootContext): string | undefined =>
    (watchdog ? watchdogObjection(context, node) : whyNoDrill(node)) ??
    context.operations.objection('drill') ??
    strictObjection(now, id) ??
    (allowRestart === true ? undefined : restartObjection(now, nodePlan(now, id)));
  const before = objection(context);
  if (before !== undefined) return refuse(before);
  const risks = watchdog
    ? [`${name} is reset without a shutdown, along with everything on it that Picket does not manage.`]
    : await powerOffRisks(context, name, who);
  if (typeof risks === 'string') return refuse(risks);
  // The test takes a while.
  const after = objection(await withReadiness(context));
  const target = context.coordinator.view.members.find((member) => member.id === id)?.incarnation;
  if (after !== undefined || target === undefined) return refuse(after ?? 'it is not a member');
  const warnings = [...risks, ...migrationRisks(context, nodes), ...soleNodeRisk(context)];
  const action = watchdog ? 'let its watchdog reset it' : 'power it off and on';
  if (dryRun === true) return { ...result('SUCCESS', `Would drain ${name}, and ${action}`), nodes, warnings };
  const begun = await context.reboot({
    step: 'begin',
    node: name,
    target,
    who,
    stop: false,
    stay,
    patience: timeout ?? STEP_TIMEOUT_MS,
    isFixed: isFixedLimit({ timeout, excludeMigrations }),
    drill: true,
    ...(watchdog && { watchdog }),
  });
  const accepted = result(
    'SUCCESS',
    `${name} will ${watchdog ? 'test its watchdog' : 'be powered off'} once it has no services`,
  );
  return { ...(begun.code === 'SUCCESS' ? accepted : begun), nodes, warnings };
}

/** Tests the fence devices. Resolves with the risks of a power-off, or with the reason to refuse it. */
async function powerOffRisks(
  context: RebootContext,
  name: string,
  who: string,
): Promise<readonly string[] | string> {
  const { code, message, paths } = await context.testFencing({ node: name, who });
  if (code !== 'SUCCESS') {
    const path = paths.find(({ ok }) => !ok);
    const cause = path === undefined ? message : `${path.device} from ${path.from}: ${path.result}`;
    return `the fence test failed (${cause}). For details, run: picket fence ${name} --test`;
  }
  const unverified = [...Map.groupBy(paths, ({ device }) => device)].flatMap(([device, tests]) =>
    tests.some(({ belongs }) => belongs === 'yes') ? [] : device,
  );
  return [
    `${name} loses power without a shutdown, along with everything on it that Picket does not manage.`,
    ...unverified.map(
      (device) =>
        `Cannot verify that ${device} belongs to ${name}. If its address or outlet is wrong, another host loses power.`,
    ),
  ];
}

function watchdogObjection({ config, ledger }: RebootContext, { id, name }: NodeConfig): string | undefined {
  if (config().watchdog === undefined)
    return 'cluster.xml has no <watchdog>. To add one, see docs/watchdog.md';
  const terms = currentTerms(ledger(), id);
  if (terms?.armed === true || terms?.tested?.passed === false) return undefined;
  return `its watchdog is not armed or is unsuitable. For details, run on ${name}: picket status`;
}

function restartObjection(
  { coordinator }: RebootContext,
  { restart: services, stop }: NodePlan,
): string | undefined {
  const yielders = stop.filter((id) => coordinator.services.index.find(id)?.only === undefined);
  if (yielders.length > 0)
    return `${yielders.join(', ')} would be stopped because of yields_to. To accept that, add --allow-restart`;
  if (services.length === 0) return undefined;
  return `${services.join(', ')} cannot migrate live. To accept a restart on another node, add --allow-restart`;
}

export async function advanceDrill(context: RebootContext, node: NodeId): Promise<void> {
  const ledger = context.ledger();
  const view = openDrill(ledger, node);
  const { on, since = 0, reboot } = lastReboot(ledger, node) ?? {};
  if (view === undefined || reboot === undefined) return;
  const fences = fenceRecords(ledger).flatMap(({ id, record }) =>
    record.node === node && fenceEpoch(id) > view.number ? record : [],
  );
  const isLate = context.elapsed(`drill ${view.number}`) >= reboot.patience;
  if (reboot.failed !== undefined || !on) {
    const terms = currentTerms(ledger, node);
    // The node publishes the result of its test shortly after it has rejoined.
    if (reboot.watchdog && reboot.failed === undefined && terms === undefined && !isLate) return;
    const judged = reboot.watchdog ? judgeWatchdog(terms?.tested, reboot.target) : judge(fences, since);
    const outcome = reboot.failed === undefined ? judged : { failed: reboot.failed };
    const record: DrillRecord = { view, at: context.clock.wall(), ...outcome };
    return void (await context.store(drillKey(node, reboot.watchdog), record));
  }
  const why =
    (reboot.watchdog ? undefined : fenceFailure(fences.at(-1))) ??
    (isLate ? `it did not rejoin within ${duration(reboot.patience)}; check its console` : undefined);
  const { directives } = context.coordinator;
  const pending = directives.reboot(node);
  // This also withdraws the fence request, so that a node that is still running can rejoin.
  if (why !== undefined && isRebootPending(pending))
    await directives.update(rebootKey(node), failing(pending, why)).committed;
}

function fenceFailure(fence: FenceRecord | undefined): string | undefined {
  if (fence?.state === 'retrying') return `the power-off failed (${fence.lastError})`;
  if (fence?.powerOnError !== undefined) return `the power-on failed (${fence.powerOnError})`;
  const isByOtherMeans =
    fence?.state === 'fenced' && (fence.method === 'self' || fence.method === 'operator');
  return isByOtherMeans ? NOT_PROVEN : undefined;
}

function judgeWatchdog(test: WatchdogTestResult | undefined, target: Incarnation): Omit<DrillStatus, 'at'> {
  if (test === undefined || !sameIncarnation(test.target, target)) return { failed: INTERRUPTED };
  if (test.passed) return { failed: null, resetMs: test.survived };
  return {
    failed: `the host was still running ${duration(test.survived)} after the last feeding of ${test.identity}. To fix this, ${REPAIR_WATCHDOG}`,
  };
}

const INTERRUPTED =
  'the test was interrupted before the timeout, so it proves nothing. Check "journalctl -u picket" on that host, and repeat the drill';
const NOT_PROVEN = 'no fence device confirmed that it powered off the running node';

/** Judges a drill whose node has rejoined after a boot. `rejoined` is in wall-clock ms. */
function judge(fences: readonly FenceRecord[], rejoined: number): Omit<DrillStatus, 'at'> {
  const fence = fences.find(({ state }) => state === 'fenced');
  const failure = fences.find(({ attempts }) => attempts > 0);
  if (failure !== undefined) return { failed: `a power-off attempt failed (${failure.lastError})` };
  if (fence?.wasOn !== true || fence.offMs === undefined) return { failed: NOT_PROVEN };
  const bootMs = Math.max(0, Math.round(rejoined - (fence.ended ?? rejoined)));
  return { failed: fenceFailure(fence) ?? null, method: fence.method, offMs: fence.offMs, bootMs };
}
