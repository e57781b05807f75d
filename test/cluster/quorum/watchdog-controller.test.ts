/** What a node does with its watchdog when it leaves, and what it tells the others to reckon with. */
import { expect, test } from 'vitest';
import { createWatchdogController } from '#src/cluster/quorum/watchdog-controller.ts';
import type { Watchdog } from '#src/host/ports.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { handClock } from '#test/host/hand-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

type Deps = Parameters<typeof createWatchdogController>[0];

function controllerWith(
  deps: Pick<Deps, 'watchdogs'> & Partial<Deps>,
): ReturnType<typeof createWatchdogController> {
  const config = clusterConfig({ nodes: 2, services: [] });
  return createWatchdogController({
    ...{ self: 1, boot: 'b', log: SILENT, clock: handClock() },
    config: () => ({ ...config, watchdog: { device: '/dev/watchdog0', timeout: 10_000 } }),
    notes: { read: async () => undefined, write: async () => true, forget: async () => {} },
    supportedAt: () => undefined,
    owns: () => false,
    joining: () => false,
    mustStop: () => false,
    ledger: () => new Map(),
    epoch: () => undefined,
    tell: async () => true,
    emit: () => {},
    ...deps,
  });
}

const FACTS = { identity: 'one of the test', timeout: 10_000, isFile: false, isBmc: false, nowayout: false };

test('a watchdog that is being opened when the node leaves is stopped', async () => {
  const closed: boolean[] = [];
  const opening = Promise.withResolvers<void>();
  const opened = Promise.withResolvers<Watchdog>();
  const controller = controllerWith({
    watchdogs: {
      open: () => {
        opening.resolve();
        return opened.promise;
      },
    },
  });
  const begun = controller.begin();
  await opening.promise;
  const left = controller.left();
  opened.resolve({ ...FACTS, feed: () => {}, close: (disarm) => closed.push(disarm) });
  await left;
  await begun;
  expect(closed).toEqual([true]);
});

test.each([
  ['softdog', 10_000],
  // Its chipset may count down twice.
  ['iTCO_wdt', 20_000],
])('the others are told by when %s has reset this node: %i ms', async (identity, timeout) => {
  const told: string[] = [];
  const controller = controllerWith({
    watchdogs: { open: async () => ({ ...FACTS, identity, feed: () => {}, close: () => {} }) },
    epoch: () => ({ number: 1, coordinator: 1 }) as never,
    tell: async (report) => {
      told.push(report.reason ?? '');
      return true;
    },
  });
  await controller.begin();
  expect(told.map((text) => JSON.parse(text))).toContainEqual(
    expect.objectContaining({ armed: true, timeout }),
  );
  expect(controller.status()?.timeout).toBe(timeout);
  controller.stop();
});
