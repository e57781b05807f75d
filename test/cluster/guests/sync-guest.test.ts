/** One round of synchronization for a guest that is not defined on this node. */
import { expect, test } from 'vitest';
import type { Baseline } from '#src/cluster/guests/baselines.ts';
import { syncGuest } from '#src/cluster/guests/sync-guest.ts';
import { libvirtOf } from '#src/preflight/guests/definition-here.ts';
import { play } from '#test/agents/vm/play.ts';

test('the snapshots of a guest that was undefined here are no longer treated as current', async () => {
  const { operation, during } = play({ dumpxml: [{ error: "failed to get domain 'g'" }] });
  let baseline: Baseline = { snapshots: { cluster: 'a', local: 'a' } };
  const context = {
    self: 1,
    guest: 'g',
    purpose: 'poll',
    ports: operation.ports,
    virsh: await libvirtOf(operation.ports, operation.resource.attributes),
    ledger: () => new Map(),
    baselines: {
      get: async () => baseline,
      update: async (_guest: string, change: Baseline) => {
        baseline = { ...baseline, ...change };
      },
    },
  };
  expect(await during(syncGuest(context as never))).toEqual({ problems: [] });
  expect(baseline.snapshots).toBeUndefined();
});
