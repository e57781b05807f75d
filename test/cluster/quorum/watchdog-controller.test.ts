/** How a node handles its watchdog when it leaves, and which timeout it reports to the other nodes. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createWatchdogController } from '#src/cluster/quorum/watchdog-controller.ts';
import { HostError, type Watchdog } from '#src/host/ports.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

type Deps = Parameters<typeof createWatchdogController>[0];

function controllerWith(
  deps: Pick<Deps, 'watchdogs'> & Partial<Deps>,
): ReturnType<typeof createWatchdogController> {
  const config = clusterConfig({ nodes: 2, services: [] });
  return createWatchdogController({
    self: 1,
    boot: 'b',
    log: SILENT,
    clock: manualClock(),
    config: () => ({ ...config, watchdog: { device: '/dev/watchdog0', timeout: 10_000 } }),
    notes: { read: async () => undefined, write: async () => true, forget: async () => {} },
    supportedAt: () => undefined,
    owns: () => false,
    joining: () => false,
    mustStop: () => false,
    refused: () => {},
    ledger: () => new Map(),
    epoch: () => undefined,
    sendReport: async () => true,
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
])('the reported reset time for %s is %i ms', async (identity, timeout) => {
  const reported: string[] = [];
  const controller = controllerWith({
    watchdogs: { open: async () => ({ ...FACTS, identity, feed: () => {}, close: () => {} }) },
    epoch: () => ({ number: 1, coordinator: 1 }) as never,
    sendReport: async (report) => {
      reported.push(report.reason ?? '');
      return true;
    },
  });
  await controller.begin();
  expect(reported.map((text) => JSON.parse(text))).toContainEqual(
    expect.objectContaining({ armed: true, timeout }),
  );
  expect(controller.status()?.timeout).toBe(timeout);
  controller.stop();
});

/** A restarted daemon in a three-node cluster. Its node runs a service, and no majority has acknowledged it yet. */
async function restarted(write = async (): Promise<boolean> => true) {
  const clock = manualClock();
  const node = { owns: true, supportedAt: undefined as number | undefined };
  const calls: string[] = [];
  const reported: string[] = [];
  const terms = { boot: 'b', timeout: 10_000, patience: 5_000, strict: true };
  const close = (disarm: boolean): void => void calls.push(disarm ? 'disarm' : 'close');
  const controller = controllerWith({
    clock,
    config: () => clusterConfig({ nodes: 3, services: [] }),
    notes: {
      read: async () => ({ ...terms, device: '/dev/watchdog0', heard: true }),
      write,
      forget: async () => {},
    },
    watchdogs: {
      async open() {
        calls.push('open');
        return { ...FACTS, feed: () => {}, close };
      },
    },
    owns: () => node.owns,
    supportedAt: () => node.supportedAt,
    epoch: () => ({ number: 1, coordinator: 1 }) as never,
    sendReport: async ({ reason = '' }) => reported.push(reason) > 0,
  });
  await controller.begin();
  return { clock, node, calls, reported, controller };
}

test('a restarted daemon waits for a majority before it opens the watchdog, and never reports it as not armed', async () => {
  const { clock, node, calls, reported, controller } = await restarted();
  controller.follow();
  await turn(clock.advance(2_000));
  expect(calls).toEqual([]);
  node.supportedAt = clock.now();
  await turn(clock.advance(2_000));
  expect(calls).toEqual(['open']);
  expect(new Set(reported.map((text) => JSON.parse(text).armed))).toEqual(new Set([true]));
});

test('the watchdog is not opened if the acknowledgment expires while the note is being written', async () => {
  const written = Promise.withResolvers<boolean>();
  const { clock, node, calls } = await restarted(() => written.promise);
  node.supportedAt = clock.now();
  await turn(clock.advance(6_000));
  await turn(written.resolve(true));
  expect(calls).toEqual([]);
});

test("a restarted daemon that leaves without a majority stops its predecessor's watchdog", async () => {
  const { node, calls, controller } = await restarted();
  node.owns = false;
  await controller.left();
  expect(calls).toEqual(['open', 'disarm']);
});

/** A BMC watchdog that only one process may open, and that rejects feeding while `isDeaf`. */
async function withBmc() {
  const clock = manualClock();
  const bmc = { isOpen: false, isDeaf: false, fedAt: 0 };
  const feed = (): void => {
    if (bmc.isDeaf) throw new HostError('EINVAL', 'cannot feed the watchdog');
    bmc.fedAt = clock.now();
  };
  const close = (): void => {
    bmc.isOpen = false;
  };
  async function open(): Promise<Watchdog> {
    if (bmc.isOpen) throw new HostError('EBUSY', 'busy');
    feed();
    bmc.isOpen = true;
    return { ...FACTS, isBmc: true, feed, close };
  }
  const controller = controllerWith({ watchdogs: { open }, clock });
  await controller.begin();
  async function pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) await turn(clock.advance(1_000));
  }
  return { clock, bmc, controller, pass };
}

test('temporary feeding failures do not reset the node, because feeding is retried within the timeout', async () => {
  const { bmc, controller, pass } = await withBmc();
  bmc.isDeaf = true;
  await pass(5);
  expect(controller.armed()).toBe(false);
  bmc.isDeaf = false;
  await pass(3);
  expect(controller.armed()).toBe(true);
  expect(bmc.fedAt).toBeGreaterThan(5_000);
});

test('a node that cannot feed before fencing is treated as stalled, because its peer may see it that way', async () => {
  const { clock, bmc, controller, pass } = await withBmc();
  await pass(2);
  expect(controller.feedBeforeFence()).toBe(-Infinity);
  bmc.isDeaf = true;
  expect(controller.feedBeforeFence()).toBe(clock.now());
});
