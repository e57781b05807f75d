/** Predicts `picket move` and `picket standby` on the coordinator, by running them on a copy of the services. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { MovePlan, MovePlanCommand, PlannedMove, PlannedStay } from '#src/api/types/move-plans.ts';
import { pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { createDrain } from '#src/cluster/services/drain.ts';
import {
  createDryRun,
  type DryRun,
  type DryRunDeps,
  STEPS_PER_SERVICE,
} from '#src/cluster/services/dry-run.ts';
import { onlyCopyRefusal } from '#src/cluster/services/only-copies.ts';
import type { NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import type { NodeId } from '#src/membership/types.ts';
import { stopWaves } from '#src/resources/rules/dependents.ts';
import { explainTogether } from '#src/resources/rules/placement.ts';
import { VIEW_CHANGED } from './queue.ts';
import { refusedTargets } from './refused-targets.ts';
import { createServiceCommands } from './service-commands.ts';
import { stopRefusal } from './stop-check.ts';

export interface PlanContext
  extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'nodeName' | 'rpc'>,
    Pick<DryRunDeps, 'migrationFault'> {
  readonly coordinator: Coordinator;
  readonly hasGuest: (service: ServiceConfig) => boolean;
  /** A fault of the node that placement ignores, because the finding can be wrong. */
  readonly hostFault: (service: string, node: NodeId, isLive: boolean) => string | undefined;
  /** Warns about untested migrations, and about the guests that could not return after these moves. */
  readonly migrationRisks: (moves: readonly PlannedMove[]) => readonly string[];
}

export async function planMove(
  context: PlanContext,
  { services: names, node }: MovePlanCommand,
): Promise<MovePlan> {
  const { coordinator, config } = context;
  const dryRun = dryRunOf(context, coordinator.directives.standbyText);
  const services = { ...dryRun.services, evaluate: dryRun.settle, committed: () => Promise.resolve(true) };
  const commands = createServiceCommands({
    coordinator: { ...coordinator, services, perform: dryRun.perform },
    nodes: () => config().nodes,
    clock: dryRun.clock,
  });
  // No time passes in a dry run, so a command that would have to wait must return immediately.
  commands.stop();
  const outcomes = new Map<string, CommandResult>();
  const ids = [...new Set(names.map(serviceId))];
  // A dependent can only follow its dependency.
  const waves = stopWaves(ids.flatMap((id) => services.index.find(id) ?? []));
  const waveOf = (id: string): number => waves.findIndex((wave) => wave.some((one) => one.id === id));
  for (const service of ids.toSorted((a, b) => waveOf(b) - waveOf(a))) {
    const found = services.index.find(service);
    const verb = found !== undefined && context.hasGuest(found) ? 'migrate' : 'relocate';
    // The copy has already completed the migration, so it would plan the opposite move.
    if (coordinator.services.entry(service)?.state === 'migrating') {
      outcomes.set(service, result('AGAIN', `${service} is migrating; try again when that has finished`));
      continue;
    }
    // The service may have moved along with an earlier one.
    if (dryRun.moves().some((one) => one.service === service)) continue;
    const move = { service, ...(node !== undefined && { node }) };
    const refused = await refusedTargets(context, coordinator, move);
    const outcome =
      (await stopRefusal(context, coordinator, { verb, service })) ??
      (await commands.run({ verb, ...move }, () => undefined, refused));
    const waits = `${service} is waiting for another operation; try again when that has finished`;
    // The real result would describe the predicted failure as one that has happened.
    const fault = outcome.code === 'SUCCESS' ? undefined : dryRun.failure(service);
    const message = fault === undefined ? outcome.message : `${service} cannot migrate live: ${fault}`;
    outcomes.set(service, { ...outcome, message: message === VIEW_CHANGED.message ? waits : message });
    // This gives the heartbeats their turn.
    await pause(context.clock, 0);
  }
  const stays = [...outcomes].flatMap(([service, { code, message, owner }]) =>
    code === 'SUCCESS' || code === 'NOSERVICE' ? [] : { service, node: owner, why: message },
  );
  const refusal = [...outcomes.values()].find(({ code }) => code !== 'SUCCESS' && code !== 'RUN');
  const plan = planOf(context, dryRun, stays, ({ service, why }) => {
    if (outcomes.has(service)) return '';
    const leader = services.companions(service).find((id) => outcomes.has(id));
    return leader === undefined ? why : `kept together with ${leader}`;
  });
  return refusal === undefined ? plan : { ...plan, ...refusal };
}

export async function planStandby(
  context: PlanContext,
  { id, name }: NodeConfig,
  stop: boolean,
): Promise<MovePlan> {
  const { coordinator, config, clock } = context;
  const refusal = await onlyCopyRefusal(context, (_, node) => node === name);
  if (refusal !== undefined) return { ...refusal, moves: [], stays: [], warnings: [] };
  const real = coordinator.directives;
  let isIssued = false;
  const applies = (node: NodeId): boolean => isIssued && node === id;
  const record = { on: true, who: '', since: clock.wall(), ...(stop && { stop }) };
  const directives: Directives = {
    ...real,
    standby: (node) => (applies(node) ? record : real.standby(node)),
  };
  const dryRun = dryRunOf(context, (node) => (applies(node) ? 'it is in standby' : real.standbyText(node)));
  const { services } = dryRun;
  const drain = createDrain({
    services,
    directives,
    config,
    members: membersOf(coordinator),
    clock: dryRun.clock,
    perform: dryRun.perform,
    startsBlocked: coordinator.movesBlocked,
    returns: { remember: () => {} },
    changed: () => {},
  });
  isIssued = true;
  drain.retry(id);
  for (let steps = STEPS_PER_SERVICE * config().services.length; steps > 0; steps -= 1) {
    // This gives the heartbeats their turn.
    await pause(clock, 0);
    drain.check();
    if (!dryRun.step()) break;
  }
  const left = drain.left(id).stays;
  const stays = services.index.on(id).map(({ id: service, only }) => {
    const others = services.moveRanks(service).filter(({ node }) => node !== id);
    const waits = (): string => `it must wait: ${coordinator.movesBlocked() ?? explainTogether(others)}`;
    const known = failureOf(dryRun, service) ?? left.find((one) => one.service === service)?.why;
    return { service, node: name, why: known ?? (only === id ? 'it runs on every node' : waits()) };
  });
  return planOf(context, dryRun, stays, ({ service, action, from, why }) => {
    const found = services.index.find(service);
    const live = found && context.hasGuest(found) ? services.migratable(found) : undefined;
    if (action === 'restart' && live?.can === false) return `it cannot migrate live: ${live.why}`;
    return from === name && (action === 'migrate' || live === undefined) ? '' : why;
  });
}

function failureOf(dryRun: DryRun, service: string): string | undefined {
  const fault = dryRun.failure(service);
  return fault && `it cannot migrate live: ${fault}`;
}

function membersOf({ view }: Coordinator): ReadonlySet<NodeId> {
  return new Set(view.members.map(({ id }) => id));
}

function dryRunOf(context: PlanContext, standby: DryRunDeps['standby']): DryRun {
  const { coordinator } = context;
  return createDryRun({
    ...context,
    services: coordinator.services,
    members: membersOf(coordinator),
    standby,
  });
}

export function hostWarnings(
  { config, hostFault }: PlanContext,
  moves: readonly PlannedMove[],
): readonly string[] {
  return moves.flatMap(({ service, to, action }) => {
    const node = config().nodes.find(({ name }) => name === to);
    const fault = node && hostFault(service, node.id, action === 'migrate');
    return fault === undefined ? [] : `${service} will probably fail on ${to}: ${fault}`;
  });
}

function planOf(
  context: PlanContext,
  dryRun: DryRun,
  stays: readonly PlannedStay[],
  reason: (move: PlannedMove) => string,
): MovePlan {
  const { services } = dryRun;
  const ownerOf = (id: string): NodeId => services.entry(id)?.owner ?? 0;
  const moves = dryRun.moves().map((move) => {
    if (move.action !== 'stop') return { ...move, why: failureOf(dryRun, move.service) ?? reason(move) };
    const ranks = services.ranks(move.service).filter(({ keptByStandby }) => !keptByStandby);
    return { ...move, why: `no node can run it${ranks.length === 0 ? '' : ` (${explainTogether(ranks)})`}` };
  });
  const starts = dryRun
    .started()
    .map((id) => `${id} is not running, and would start on ${context.nodeName(ownerOf(id))}`);
  const count = `${moves.length} running ${moves.length === 1 ? 'service' : 'services'}`;
  return {
    ...result('SUCCESS', moves.length === 0 ? 'No running service would move' : `Would affect ${count}`),
    moves,
    stays,
    warnings: [...hostWarnings(context, moves), ...context.migrationRisks(moves), ...starts],
  };
}
