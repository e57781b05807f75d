/** A member's report is valid only in the view in which it was sent, because it may be outdated in any other. */
import { expect, test } from 'vitest';
import type { Log } from '#src/base/ports.ts';
import { createClusterRpc } from '#src/cluster/calls/transport.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { epoch, member, view } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const silentLog = { warn() {} } as unknown as Log;

function never(): never {
  throw new Error('not to be asked here');
}

function coordinatorOf(number: number) {
  const applied: unknown[] = [];
  const coordinator = {
    view: view(number, 1, 1, 2),
    services: {
      entry: () => entry('started', { owner: 2 }),
      apply: (_: string, event: unknown) => void applied.push(event),
      evaluate() {},
    },
  } as unknown as Coordinator;
  const rpc = createClusterRpc({
    self: member(1),
    membership: never,
    nodeName: never,
    unsettledVoters: never,
    orderExecutor: never,
    coordinator: () => coordinator,
    handlers: never,
    onProgress: never,
    onGuestReport: never,
    onLockspacesReport: never,
    clock: manualClock(),
    log: silentLog,
    fence: never,
    deadtime: () => 5_000,
  });
  const report = (sent: number) =>
    rpc.handle(member(2), {
      type: 'report',
      epoch: epoch(sent),
      service: 'service:web',
      resource: 'sim:web',
      reason: 'it is gone',
    });
  return { applied, report };
}

test('a report from this view is accepted', async () => {
  const { applied, report } = coordinatorOf(4);
  expect(await report(4)).toEqual({ type: 'done' });
  expect(applied).toEqual([{ type: 'resource-failed', node: 2, reason: 'sim:web: it is gone' }]);
});

test.each([3, 5])('a report from view %i is ignored in view 4', async (sent) => {
  const { applied, report } = coordinatorOf(4);
  expect(await report(sent)).toMatchObject({ type: 'refused' });
  expect(applied).toEqual([]);
});
