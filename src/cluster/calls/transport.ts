/** Transports requests, reports and operator commands between the coordinator and the members, including this node. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterRpc, FenceOrder } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { reportEchoAge } from '#src/cluster/fencing/withheld-echoes.ts';
import type { OrderExecutor } from '#src/cluster/services/order-executor.ts';
import { LONGEST_MIGRATION_MS } from '#src/config/services/migration-limits.ts';
import { sameEpoch, sameMember } from '#src/membership/epoch.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { coordinatorOf, createExchange, type ExchangeDeps, refuse } from './exchange.ts';
import { handleReport, type ReportDeps } from './reports.ts';

export interface ClusterRpcDeps
  extends Omit<ExchangeDeps, 'coordinator'>,
    ReportDeps,
    Pick<NodeContext, 'nodeName'> {
  readonly orderExecutor: () => OrderExecutor;
  /** See Votes.unsettled. */
  readonly unsettledVoters: () => readonly NodeId[];
  /** Fences a lost node on behalf of a coordinator that cannot do so; see FenceHelper. */
  readonly fence: (from: Member, order: FenceOrder) => Promise<Reply>;
}

/** Upper bound on the wait for a reply. Commands finish earlier, because the member enforces its agents' timeouts. */
const COMMAND_TIMEOUT_MS: Millis = 60 * 60_000;
export function createClusterRpc(deps: ClusterRpcDeps): ClusterRpc {
  const { self } = deps;
  const exchange = createExchange(deps, ask);

  async function ask(to: Member, request: Request, timeout: Millis): Promise<Reply | Error> {
    try {
      return await deps.membership().request(to, request, timeout);
    } catch (error) {
      if (error instanceof Error) return error;
      throw error;
    }
  }

  return {
    async order(view, node, service, operation, target) {
      const member = view.members.find((one) => one.id === node);
      if (member === undefined) return { kind: 'unknown', reason: `${deps.nodeName(node)} is not a member` };
      await deps.membership().stallCheck.confirmed();
      const { activeView } = deps.membership().agreement;
      if (!sameEpoch(activeView?.epoch, view.epoch)) return { kind: 'unknown', reason: 'the view has ended' };
      const work = { service, operation, ...(target !== undefined && { target }) };
      // The ledger version is sent as 0, because a member may not have finished storing the current one.
      const order = { type: 'perform', epoch: view.epoch, version: 0, ...work } as const;
      const reply = sameMember(member, self)
        ? await deps.orderExecutor().perform(self, order)
        : await ask(member, order, operation === 'migrate' ? LONGEST_MIGRATION_MS : COMMAND_TIMEOUT_MS);
      if (reply instanceof Error) return { kind: 'unknown', reason: reply.message };
      if (reply.type === 'performed') {
        const { type: _type, epoch: _epoch, ...outcome } = reply;
        return { kind: 'done', ...outcome };
      }
      return reply.type === 'refused'
        ? { kind: 'unknown', reason: reply.reason, isRefused: true }
        : { kind: 'unknown', reason: `unexpected reply: ${reply.type}` };
    },
    async fence(view, node, order, timeout) {
      const member = view.members.find((one) => one.id === node);
      if (member === undefined) return new Error(`${deps.nodeName(node)} is not a member`);
      const over = (): boolean => !sameEpoch(deps.membership().agreement.activeView?.epoch, view.epoch);
      await deps.membership().stallCheck.confirmed();
      if (over()) return new Error('the view has ended');
      const { version } = deps.membership().agreement;
      const request = { type: 'fence', epoch: view.epoch, version, ...order } as const;
      const reply = await ask(member, request, timeout + deps.deadtime());
      await deps.membership().stallCheck.confirmed();
      return over() ? new Error('the view has ended') : reply;
    },
    async sendReport(report) {
      const coordinator = coordinatorOf(deps.membership().agreement.activeView);
      if (coordinator === undefined) return false;
      const own = sameMember(coordinator, self);
      const reply = own
        ? handleReport(deps, self.id, report)
        : await ask(coordinator, report, deps.deadtime());
      return !(reply instanceof Error) && reply.type === 'done';
    },
    spread(report) {
      const view = deps.membership().agreement.activeView;
      if (view === undefined) return;
      const request = { type: 'report', epoch: view.epoch, resource: '', ...report } as const;
      for (const member of view.members)
        if (!sameMember(member, self)) void ask(member, request, deps.deadtime());
    },
    forward: exchange.forward,
    ask: exchange.ask,
    async echoAge({ epoch }, member, node) {
      const request = { type: 'silence', epoch, node } as const;
      const reply = sameMember(member, self)
        ? reportEchoAge(deps.membership(), self, request)
        : await ask(member, request, deps.deadtime());
      return !(reply instanceof Error) && reply.type === 'silent' ? reply.ms : undefined;
    },
    async handle(from, request) {
      switch (request.type) {
        case 'silence':
          // A node that is being added or removed cannot detect that the lost node may have a majority without it.
          if (deps.unsettledVoters().includes(from.id)) return refuse('a change of the votes is unfinished');
          return reportEchoAge(deps.membership(), from, request);
        case 'perform':
          return deps.orderExecutor().perform(from, request);
        case 'report':
          return handleReport(deps, from.id, request);
        case 'forward':
        case 'configure':
          return exchange.answer(from, request);
        case 'fence':
          return deps.fence(from, request);
        default:
          return refuse(`unexpected ${request.type}`);
      }
    },
  };
}
