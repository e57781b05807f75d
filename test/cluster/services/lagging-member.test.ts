/** A member that is still storing an unrelated ledger change must execute the coordinator's commands. */
import { expect, it } from 'vitest';
import { type ClusterRpcDeps, createClusterRpc } from '#src/cluster/calls/transport.ts';
import { createOrderExecutor, type OrderExecutorDeps } from '#src/cluster/services/order-executor.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { Member } from '#src/membership/types.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { member, view } from '#test/membership/support/samples.ts';

const WEB = 'service:web';
const VIEW = view(3, 1, 1, 2);
const STORED = 7;
const ORDER = { type: 'perform', epoch: VIEW.epoch, version: STORED + 1, service: WEB } as const;

/** Node 2, which owns the service in that state. */
function laggingMember(state: ServiceEntry['state']) {
  const value = { ...UNTOUCHED, state, owner: 2, migration: { to: 1 }, since: 0, why: '' };
  const ledger = toLedger([{ key: WEB, stamp: { epoch: VIEW.epoch, version: STORED }, value }]);
  const succeed = async () => ({ ok: true });
  return createOrderExecutor({
    self: 2,
    agreement: () => ({ ledger, version: STORED, activeView: VIEW, obeys: () => true }),
    local: { start: succeed, lend: succeed, control: succeed, localState: () => 'running' },
    confirmed: () => undefined,
    restarting: () => false,
    forbidsStart: () => undefined,
    heldBack: () => undefined,
    log: SILENT,
  } as unknown as OrderExecutorDeps);
}

it.each([
  ['start', 'starting'],
  ['lend', 'migrating'],
  ['pause', 'started'],
] as const)('executes %s although a released coordinator names a later version', async (operation, state) => {
  const reply = await laggingMember(state).perform(member(1), { ...ORDER, operation });
  expect(reply).toMatchObject({ type: 'performed', ok: true });
});

it('refuses a start that its own ledger does not contain', async () => {
  const reply = await laggingMember('stopping').perform(member(1), { ...ORDER, operation: 'start' });
  expect(reply.type).toBe('refused');
});

it('a released member, which compares the versions, accepts the commands of this coordinator', async () => {
  const request = async (_to: Member, order: Extract<Request, { type: 'perform' }>): Promise<Reply> =>
    order.version > STORED
      ? { type: 'refused', reason: 'the ledger here is at version 7', promised: 0 }
      : { type: 'performed', epoch: order.epoch, ok: true, reason: '', state: 'running' };
  const agreement = { activeView: VIEW, version: STORED + 1 };
  const rpc = createClusterRpc({
    self: member(1),
    membership: () => ({ agreement, request, stallCheck: { confirmed: () => undefined } }),
  } as unknown as ClusterRpcDeps);
  expect(await rpc.order(VIEW, 2, WEB, 'start')).toMatchObject({ kind: 'done', ok: true });
});
