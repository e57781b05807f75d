/** `drbdadm adjust` forbids two Primaries, so it must not coincide with a migration. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { hasCode } from '#src/conditions/catalog.ts';
import type { OperationResult } from '#src/config/agent.ts';
import { createPrerequisiteKeeper, type PrerequisiteDeps } from '#src/resources/node/prerequisites.ts';
import { RECOMMENDED } from '#test/simulator/pair/config.ts';
import { createPair } from '#test/simulator/pair/pair.ts';
import { program, web } from './local-fixture.ts';

test.each([1, 5])('no resource is restored until the source has released it (seed %i)', async (seed) => {
  const pair = createPair(RECOMMENDED, seed);
  const { world } = pair;
  await pair.start();
  world.apply({ kind: 'standby', node: 2, on: true, target: 1 });
  for (let step = 0; step < 100; step++) {
    await pair.run(200);
    const conditions = world.hosts.flatMap(({ daemon }) => daemon?.status().conditions ?? []);
    expect(conditions.filter((one) => hasCode(one, 'resource.not-ready'))).toEqual([]);
  }
  expect(world.config.services.map(({ id }) => world.where(id))).toEqual([[2], [2]]);
});

test('a migration postpones a queued restore, and the failure of a running one is not reported', async () => {
  const { promise, resolve } = Promise.withResolvers<OperationResult>();
  let migrates = false;
  let restores = 0;
  const keeper = createPrerequisiteKeeper({
    registry: { find: () => ({ prerequisites: {} }) },
    runner: {
      restore: () => {
        restores += 1;
        return promise;
      },
      checkPrerequisites: async () => ({}),
      watch: () => () => {},
    },
    clock: { now: () => 0, after: () => () => {} },
    migrates: () => migrates,
    isUnmanaged: () => false,
    forbidsPrerequisites: () => undefined,
    prerequisitesChanged: () => {},
  } as unknown as PrerequisiteDeps);
  keeper.follow(['a', 'b', 'c'].map((id) => ({ ...web(program(id, {})), id })));
  await setImmediate();
  expect(restores).toBe(2);
  migrates = true;
  resolve({ ok: false, reason: 'both nodes are Primary', timedOut: false });
  await setImmediate();
  expect(restores).toBe(2);
  expect(keeper.warnings()).toEqual([]);
});

test('failed checks keep the last known fault, and a changed resource is watched without a gap', async () => {
  const disconnected = { code: 'disconnected', stops: 'move' };
  let fault = disconnected;
  const watchers = new Set<() => void>();
  const counts: number[] = [];
  const keeper = createPrerequisiteKeeper({
    registry: { find: () => ({ prerequisites: {} }) },
    runner: {
      restore: async () => ({ ok: true }),
      checkPrerequisites: async () => ({ fault }),
      watch(_service: string, _resource: unknown, changed: () => void) {
        watchers.add(changed);
        return () => {
          watchers.delete(changed);
          counts.push(watchers.size);
        };
      },
    },
    clock: { now: () => 0, after: () => () => {} },
    migrates: () => false,
    isUnmanaged: () => false,
    forbidsPrerequisites: () => undefined,
    prerequisitesChanged: () => {},
  } as unknown as PrerequisiteDeps);
  const resource = program('a', {});
  keeper.follow([web(resource)]);
  for (const code of ['unknown', 'unknown']) {
    await setImmediate();
    fault = { code, stops: 'start' };
    for (const changed of watchers) changed();
  }
  await setImmediate();
  expect(keeper.known(resource.type)[0]?.state).toEqual({ fault, earlier: disconnected });
  keeper.follow([web({ ...resource, attributes: { changed: 'yes' } })]);
  expect(counts).toEqual([1]);
});
