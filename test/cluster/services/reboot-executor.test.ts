/** The final checks that a node makes before it leaves to reboot, so that it does not take down running services. */
import { describe, expect, test } from 'vitest';
import type { DirectiveRecord, Reboot } from '#src/cluster/ledger/directive-records.ts';
import { createRebootExecutor, type RebootExecutorDeps } from '#src/cluster/operations/reboot/executor.ts';
import type { Ledger, View } from '#src/membership/types.ts';
import { incarnation, ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const SELF = { id: 2, incarnation: incarnation(2) };
const HERE = view(5, 1, 1, 2);
const CONFIG = clusterConfig({
  nodes: 2,
  services: [{ name: 'web' }, { name: 'base', only: 2, instanceOf: 'service:all' }],
});

function directive(reboot: Partial<Reboot> = {}, more: Partial<DirectiveRecord> = {}): DirectiveRecord {
  const instruction = { target: SELF.incarnation, patience: 60_000, told: HERE.epoch };
  return { on: true, who: 'erika', since: 0, reboot: { ...instruction, ...reboot }, ...more };
}

interface SessionOutput {
  readonly reboots: number;
  readonly refusals: readonly string[];
}

/** Follows the given ledger. `doubting` is what the node finds after a stall. */
async function follow(
  ledger: Ledger,
  more: Partial<RebootExecutorDeps> = {},
  doubting?: { readonly view: View },
): Promise<SessionOutput> {
  let reboots = 0;
  const refusals: string[] = [];
  const agreement = { ledger, ledgerBeforeDoubt: undefined, activeView: HERE };
  const confirmed = async (): Promise<void> => {
    if (doubting !== undefined) agreement.activeView = doubting.view;
  };
  const rebootExecutor = createRebootExecutor({
    self: SELF,
    config: () => CONFIG,
    membership: () =>
      ({ agreement, stallCheck: { confirmed } }) as unknown as ReturnType<RebootExecutorDeps['membership']>,
    leaving: () => false,
    reboot: () => {
      reboots += 1;
    },
    refuse: async (why) => void refusals.push(why),
    ...more,
  });
  rebootExecutor.follow();
  rebootExecutor.follow();
  await new Promise((resolve) => setImmediate(resolve));
  return { reboots, refusals };
}

const NOTHING: SessionOutput = { reboots: 0, refusals: [] };

describe('a node that is instructed to reboot', () => {
  test('reboots once, even with a per-node instance', async () => {
    const base = record('service:base', entry('started', { owner: 2 }));
    const web = record('service:web', entry('started', { owner: 1 }));
    expect(await follow(ledgerOf(record('reboot:2', directive()), base, web))).toEqual({
      reboots: 1,
      refusals: [],
    });
  });

  test.each([
    ['it has not been drained yet', directive({ told: undefined as never })],
    ['the instruction is from another view', directive({ told: view(4, 1, 1, 2).epoch })],
    ['the instruction is for another incarnation', directive({ target: { ...SELF.incarnation, count: 99 } })],
    ['the reboot has failed', directive({ failed: 'so' })],
    ['the reboot was canceled', directive({}, { on: false })],
  ])('does nothing when %s', async (_, value) => {
    expect(await follow(ledgerOf(record('reboot:2', value)))).toEqual(NOTHING);
  });

  test('does nothing if it finds itself in another view after a stall', async () => {
    const ledger = ledgerOf(record('reboot:2', directive()));
    expect(await follow(ledger, {}, { view: view(6, 1, 1, 2) })).toEqual(NOTHING);
  });

  test('does nothing between two views if it has not been drained yet', async () => {
    const ledger = ledgerOf(record('reboot:2', directive({ told: undefined as never })));
    const membership = {
      agreement: { ledger, ledgerBeforeDoubt: undefined, activeView: undefined },
      stallCheck: { confirmed: async () => {} },
    } as unknown as ReturnType<RebootExecutorDeps['membership']>;
    expect(await follow(ledger, { membership: () => membership })).toEqual(NOTHING);
  });

  test.each([
    ['started', { owner: 2 }],
    ['failed', { owner: 2 }],
    ['migrating', { owner: 1, migration: { to: 2, by: 'picket', since: 0, why: '' } }],
  ] as const)('refuses while a service that is %s may be running on it', async (state, more) => {
    const web = record('service:web', entry(state, more));
    expect(await follow(ledgerOf(record('reboot:2', directive()), web))).toEqual({
      reboots: 0,
      refusals: ['service:web may still be running on it'],
    });
  });

  test.each([
    ['it is already leaving', { leaving: () => true }, 'it is already leaving the cluster'],
    ['it cannot reboot its host', { reboot: undefined }, 'picketd cannot reboot that host'],
  ])('refuses when %s', async (_, more, why) => {
    expect(await follow(ledgerOf(record('reboot:2', directive())), more)).toEqual({
      reboots: 0,
      refusals: [why],
    });
  });
});
