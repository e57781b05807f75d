/** A member fences only for its coordinator, only nodes that are lost in its own ledger, and only within that view. */
import { expect, test } from 'vitest';
import type { Command, CommandOutcome, Commands } from '#src/base/ports.ts';
import { createFenceAgentRuns } from '#src/cluster/fencing/agent-runs.ts';
import { createFenceHelper } from '#src/cluster/fencing/helper.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { Request } from '#src/wire/frames.ts';
import { UNUSED_BY_PROGRAMS } from '#test/fencing/support/world.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const FENCE = newFence(3, 1, { asked: false, lookFirst: false }, NOW);
const LOST = ledgerOf(record('node:3', nodeEntry('lost', incarnation(3))), record(fenceKey('9-3'), FENCE));
const ORDER: Extract<Request, { type: 'fence' }> = {
  type: 'fence',
  epoch: epoch(9),
  version: 4,
  id: '9-3',
  node: 3,
  step: 'off',
  action: 'configured',
  method: '',
};

/** Node 2 in view 9 of coordinator 1, with agents that exit when the test allows it. */
function fixture(
  given: { readonly ledger?: Ledger; readonly version?: number; readonly dies?: boolean } = {},
) {
  let ledger = given.ledger ?? LOST;
  const asked: string[] = [];
  const ends: ((outcome: CommandOutcome) => void)[] = [];
  const run: Commands['run'] = (command: Command, cancel) => {
    const action = /action=(\w+)/.exec(command.input ?? '')?.[1] ?? '';
    if (action === 'metadata') return Promise.resolve({ kind: 'exited', code: 1, stdout: '', stderr: '' });
    asked.push(action);
    const { promise, resolve } = Promise.withResolvers<CommandOutcome>();
    ends.push(resolve);
    const stop = (): void => resolve({ kind: 'cancelled', stdout: '', stderr: '' });
    if (given.dies !== false) cancel?.addEventListener('abort', stop);
    return promise;
  };
  const clock = manualClock();
  const ports = { commands: { run } as Commands, clock, log: SILENT };
  const agreement = {
    obeys: (from: { readonly id: number }, of: typeof ORDER.epoch) =>
      from.id === 1 && sameEpoch(of, epoch(9)),
    version: given.version ?? 4,
    highestEpoch: 9,
    get ledger() {
      return ledger;
    },
  } as unknown as Agreement;
  const deps = {
    self: 2,
    config: () => clusterConfig({ nodes: 3, services: [] }),
    agreement: () => agreement,
    confirmed: () => undefined,
    liveness: () => ({ check: async () => undefined, contradicted: () => {} }),
    restarting: () => false,
    silentFor: () => Infinity,
    ports: { ...ports, ...UNUSED_BY_PROGRAMS, catalog: createAgentCatalog(ports) },
    emit: () => {},
    deadtime: () => 10_000,
    clock,
  };
  return {
    deps,
    clock,
    asked,
    end: (code: number) => {
      for (const resolve of ends.splice(0)) resolve({ kind: 'exited', code, stdout: '', stderr: '' });
    },
    became: (next: Ledger) => {
      ledger = next;
    },
    turn: () => new Promise((resolve) => setImmediate(resolve)),
  };
}

test('a request from the coordinator of the active view is executed and returns the evidence', async () => {
  const { deps, asked, end, turn } = fixture();
  const answer = createFenceHelper(deps).answer(member(1), ORDER);
  await turn();
  end(0);
  for (let reading = 1; reading <= 2; reading += 1) {
    await turn();
    end(2);
  }
  expect(await answer).toMatchObject({ type: 'fenced', ok: true, method: 'power', verified: true });
  expect(asked).toEqual(['off', 'status', 'status']);
});

test.each([
  ['another node', {}, member(3), ORDER, /not the coordinator/],
  ['another view', {}, member(1), { ...ORDER, epoch: epoch(8) }, /not the coordinator/],
  ['a later ledger', { version: 3 }, member(1), ORDER, /the local ledger is at version 3/],
  ['an unknown fence', {}, member(1), { ...ORDER, id: '8-3' }, /no record of that fence/],
  ['fencing the helper itself', {}, member(1), { ...ORDER, node: 2 }, /no record of that fence/],
  [
    'a node that is recorded as down',
    {
      ledger: ledgerOf(record('node:3', nodeEntry('fenced', incarnation(3))), record(fenceKey('9-3'), FENCE)),
    },
    member(1),
    ORDER,
    /not recorded as being fenced/,
  ],
  [
    'a fence that waits',
    {
      ledger: ledgerOf(
        record('node:3', nodeEntry('lost', incarnation(3))),
        record(fenceKey('9-3'), { ...FENCE, state: 'waiting' }),
      ),
    },
    member(1),
    ORDER,
    /not recorded as being fenced/,
  ],
  [
    'powering on a lost node',
    {},
    member(1),
    { ...ORDER, step: 'power-on' as const },
    /not recorded as fenced/,
  ],
])('a request is refused for %s', async (_, given, from, order, reason) => {
  const { deps, asked } = fixture(given);
  expect(await createFenceHelper(deps).answer(from, order)).toMatchObject({
    type: 'refused',
    reason: expect.stringMatching(reason),
  });
  expect(asked).toEqual([]);
});

test('a confirmation that the node is down cancels the attempt', async () => {
  const { deps, asked, became, turn } = fixture();
  const helper = createFenceHelper(deps);
  const answer = helper.answer(member(1), ORDER);
  await turn();
  became(ledgerOf(record('node:3', nodeEntry('fenced', incarnation(3))), record(fenceKey('9-3'), FENCE)));
  helper.follow();
  expect(await answer).toMatchObject({ type: 'fenced', ok: false, reason: 'canceled' });
  expect(asked).toEqual(['off']);
});

test('the end of the view cancels the attempt, and the node joins a new view after its agent exits', async () => {
  const { deps, asked, end, turn } = fixture({ dies: false });
  const room = createFenceAgentRuns(deps);
  expect(room.quiet()).toBeUndefined();
  const answer = room.answer(member(1), ORDER);
  await turn();
  room.viewEnded(undefined);
  let quiet = false;
  void room.quiet()?.then(() => {
    quiet = true;
  });
  await turn();
  expect(quiet).toBe(false);
  end(0);
  expect(await answer).toMatchObject({ type: 'fenced', ok: false });
  await turn();
  expect([quiet, room.quiet(), asked]).toEqual([true, undefined, ['off']]);
});

test('an agent that cannot be killed does not keep this node out of a view', async () => {
  const { deps, clock, turn } = fixture({ dies: false });
  const room = createFenceAgentRuns(deps);
  void room.answer(member(1), ORDER);
  await turn();
  room.viewEnded(undefined);
  const quiet = room.quiet();
  clock.advance(4_999);
  let over = false;
  void quiet?.then(() => {
    over = true;
  });
  await turn();
  expect(over).toBe(false);
  clock.advance(1);
  await quiet;
});
