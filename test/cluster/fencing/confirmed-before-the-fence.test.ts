/** A node that an operator confirms down before its fence has begun is not fenced. */
import { expect, test } from 'vitest';
import { createFenceController } from '#src/cluster/fencing/controller.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import type { FenceJob } from '#src/fencing/fence-types.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { epoch, incarnation, ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test('a node that was confirmed down while agents of the previous view were running is not fenced', async () => {
  const agentsGone = Promise.withResolvers<void>();
  const began: string[] = [];
  const controller = createFenceController({
    self: 1,
    config: () => clusterConfig({ nodes: 3, services: [] }),
    epoch: epoch(9),
    ledger: ledgerOf(
      record('node:2', nodeEntry('lost', incarnation(2))),
      record('node:3', nodeEntry('lost', incarnation(3))),
      record(fenceKey('9-2'), newFence(2, 1, { asked: false, lookFirst: false }, NOW)),
      record(fenceKey('9-3'), newFence(3, 1, { asked: false, lookFirst: false }, NOW)),
    ),
    forbidden: undefined,
    submit: async () => true,
    startFence: ({ target }) => {
      began.push(target.name);
      return { cancel: async () => {} } as unknown as FenceJob;
    },
    agentsGone: agentsGone.promise,
    delay: () => ({ delay: 0, why: '' }),
    permit: () => undefined,
    returned: () => false,
    powerOn: () => Promise.resolve({ kind: 'on', verified: true }),
    helpers: [],
    askToFence: () => Promise.resolve(new Error('no helper is available')),
    asked: () => undefined,
    silentFor: () => Infinity,
    answersPing: () => Promise.resolve(undefined),
    clock: createClock(createTimeline(), NOW, { over: false }),
    emit: () => {},
    fenced: () => {},
    changed: () => {},
  });
  controller.begin();
  expect(await controller.confirmDown(3, 'confirmed down by root')).toBe(true);
  agentsGone.resolve();
  await new Promise(setImmediate);
  expect(began).toEqual(['node2']);
});
