/**
 * Executes `picket migrate --cancel` on the coordinator. The cancellation is only a mark in the service's entry, on which
 * the source aborts the transfer. The usual probes of both nodes then determine where the guest runs, so a cancellation
 * that races with the completion or with a crash is as safe as a failed migration.
 */

import type { CancelMigrationCommand, CommandResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { inState } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { noSuchService, serviceId } from '#src/config/services/no-service.ts';
import type { NodeId } from '#src/membership/types.ts';
import { canceledMove } from '#src/resources/rules/canceled-move.ts';
import { awayFrom } from '#src/resources/rules/home.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { type CommandQueue, VIEW_CHANGED } from './queue.ts';
import type { ServiceCommands } from './service-commands.ts';

export interface CancelMigrationDeps extends Pick<NodeContext, 'clock' | 'nodeName'> {
  readonly coordinator: Coordinator;
  readonly rpc: Pick<ClusterRpc, 'ask'>;
  readonly leaving: () => ReadonlySet<NodeId>;
  /** Removes the guest from the queue of a rebalance. Returns false if it is not queued. */
  readonly skipRebalance: (service: string, why: string) => boolean;
  readonly commands: Pick<ServiceCommands, 'wait' | 'check'>;
  readonly queue: Pick<CommandQueue, 'cancelMigrations'>;
}

export async function cancelMigration(
  deps: CancelMigrationDeps,
  { service: name, who = '' }: CancelMigrationCommand,
): Promise<CommandResult> {
  const { nodeName } = deps;
  const { services, directives } = deps.coordinator;
  const id = serviceId(name);

  function reply(code: ResultCode, message: string | Advice): CommandResult {
    const owner = services.entry(id)?.owner ?? 0;
    return { ...result(code, message), owner: owner === 0 ? null : nodeName(owner) };
  }

  const refuse = (code: ResultCode, cause: Advice): CommandResult =>
    reply(code, advise`${id}: cannot cancel the migration: ${cause}`);
  const whereIs = ({ state, owner }: ServiceEntry): string =>
    `${inState(state === 'started' ? 'running' : state)}${owner === 0 ? '' : ` on ${nodeName(owner)}`}`;
  const tooLate = (entry: ServiceEntry): CommandResult =>
    refuse('FAIL', advise`it has already completed, and the guest ${whereIs(entry)}`);
  /** A doubt remains until the target has released the guest's disks, so that only one node is Primary (S5). */
  const isUnsettled = (one: string): boolean =>
    services.entry(one)?.state === 'migrating' || services.inDoubt(one);

  /** Returns the refusal if the source cannot abort the migration. */
  async function askSource(source: NodeId): Promise<CommandResult | undefined> {
    const answer = await deps.rpc.ask(source, 'check-cancel', { service: id });
    if (answer instanceof Error) return refuse('AGAIN', advise`${nodeName(source)} ${answer.clause}`);
    return answer.objection === undefined ? undefined : refuse('FAIL', advise`${answer.objection}`);
  }

  /** Whether a drain or the return after a standby is going to migrate the guest, or was until an earlier cancellation. */
  function isPending(service: ServiceConfig, entry: ServiceEntry): boolean {
    if (entry.state !== 'started' || !services.migratable(service).can) return false;
    const isDrained = directives.standby(entry.owner) !== undefined;
    return isDrained || awayFrom(entry) !== undefined || canceledMove(entry) !== undefined;
  }

  /** Why the guest cannot keep running on the node. */
  function mustLeave(node: NodeId): string | undefined {
    if (deps.leaving().has(node))
      return `${nodeName(node)} is leaving the cluster, so the guest cannot stay there`;
    const needsReset = directives.standby(node)?.reboot?.reset !== undefined;
    return needsReset ? `${nodeName(node)} must be reset, so the guest cannot stay there` : undefined;
  }

  function outcomeOf(from: NodeId): CommandResult {
    const entry = services.entry(id);
    if (entry === undefined) return result('NOSERVICE', noSuchService(id, services.index.services));
    if (entry.state !== 'started')
      return reply('FAIL', `${id} ${whereIs(entry)} after its migration: ${entry.why}`);
    if (entry.owner !== from) return tooLate(entry);
    const node = nodeName(from);
    const done = `${id} keeps running on ${node}; its migration was canceled`;
    const standby = directives.standby(from);
    if (standby === undefined || standby.reboot !== undefined) return reply('SUCCESS', done);
    const later = picket('standby', node);
    return reply(
      'SUCCESS',
      advise`${done}. ${node} remains in standby. To move the guest later, run: ${later}`,
    );
  }

  const source = services.entry(id)?.state === 'migrating' ? services.entry(id)?.owner : undefined;
  const refusal = source === undefined ? undefined : await askSource(source);
  if (refusal !== undefined) return refusal;
  const [service, entry] = [services.index.find(id), services.entry(id)];
  if (service === undefined || entry === undefined)
    return result('NOSERVICE', noSuchService(id, services.index.services));
  const from = source ?? entry.owner;
  const hadCommand = deps.queue.cancelMigrations(
    id,
    `migrate --cancel ${id}${who === '' ? '' : ` (${who})`}`,
  );
  const wasQueued = deps.skipRebalance(id, 'its migration was canceled');
  deps.commands.check();
  if (entry.owner !== from) return tooLate(entry);
  if (
    entry.state !== 'migrating' &&
    !isPending(service, entry) &&
    !((hadCommand || wasQueued) && entry.state === 'started')
  )
    return reply('INVAL', `${id} is not migrating; it ${whereIs(entry)}`);
  const need = mustLeave(from);
  if (need !== undefined) return refuse('FAIL', advise`${need}`);

  const group = [service, ...services.index.together(service)].flatMap((one) =>
    services.entry(one.id)?.owner === from ? one.id : [],
  );
  const request = { who, at: deps.clock.wall() };
  for (const each of group) services.apply(each, { type: 'cancel-move', request });
  services.evaluate();
  const outcome = await deps.commands.wait(
    () => (group.some(isUnsettled) ? undefined : outcomeOf(from)),
    () => reply('AGAIN', advise`${id}: the migration is still being canceled; see ${picket('status')}`),
  );
  // A command is done only when every member has stored its result (S8).
  const committed = await Promise.all(group.map(services.committed));
  return committed.includes(false) ? VIEW_CHANGED : outcome;
}
