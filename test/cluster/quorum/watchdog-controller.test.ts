/** How a node handles its watchdog when it leaves, and which timeout it reports to the other nodes. */

import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { HostError, type Watchdog } from '#src/base/ports.ts';
import { createWatchdogController } from '#src/cluster/quorum/watchdog-controller.ts';
import { publisherOf } from '#test/cluster/support/publisher.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

type Deps = Parameters<typeof createWatchdogController>[0];

function controllerWith(
  deps: Pick<Deps, 'watchdogs'> & Partial<Deps> & { readonly received?: (json: string) => unknown },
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
    publisher: publisherOf(1, deps.clock ?? manualClock(), (_, json) => deps.received?.(json)),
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
  opened.resolve({ ...FACTS, feed: async () => true, close: async (disarm) => void closed.push(disarm) });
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
    watchdogs: { open: async () => ({ ...FACTS, identity, feed: async () => true, close: async () => {} }) },
    received: (json) => reported.push(json),
  });
  await controller.begin();
  expect(reported.map((text) => JSON.parse(text))).toContainEqual(
    expect.objectContaining({ armed: true, timeout }),
  );
  expect(controller.status()?.timeout).toBe(timeout);
  controller.stop();
});

test.each([
  [true, ['watchdog.stops-on-crash']],
  [false, []],
])('a watchdog that stops on a crash is not offered for self-fencing (self: %s)', async (self, warnings) => {
  const base = clusterConfig({ nodes: 3, services: [] });
  const nodes = base.nodes.map((node) => ({ ...node, fence: [{ name: 'self', self, devices: [] }] }));
  const device = { ...FACTS, stopsOnCrash: true, feed: async () => true, close: async () => {} };
  const reported: string[] = [];
  const controller = controllerWith({
    config: () => ({ ...base, nodes, watchdog: { device: '/dev/watchdog0', timeout: 10_000 } }) as never,
    watchdogs: { open: async () => device },
    received: (json) => reported.push(json),
  });
  await controller.begin();
  expect(reported.map((text) => JSON.parse(text).armed)).toEqual([!self]);
  expect(controller.warnings().map(({ code }) => code)).toEqual(warnings);
  controller.stop();
});

test.each([
  [9_000, ['watchdog.pretimeout']],
  [0, []],
])('a pretimeout of %i ms causes the warnings %j', async (pretimeout, warnings) => {
  const device = { ...FACTS, pretimeout, feed: async () => true, close: async () => {} };
  const controller = controllerWith({ watchdogs: { open: async () => device } });
  await controller.begin();
  expect(controller.warnings().map(({ code }) => code)).toEqual(warnings);
  controller.stop();
});

test.each([
  ['iTCO_wdt', 'failed', undefined],
  ['wdat_wdt', 'never', undefined],
  ['Software Watchdog', 'never', expect.stringContaining('not a hardware watchdog')],
])('after iTCO_wdt has failed a drill, the result for %s is "%s"', async (identity, tested, objection) => {
  const result = { target: { boot: 'a', count: 1 }, identity: 'iTCO_wdt', passed: false, survived: 23_000 };
  const controller = controllerWith({
    watchdogs: { open: async () => ({ ...FACTS, identity, feed: async () => true, close: async () => {} }) },
    test: { load: async () => {}, run: async () => {}, result: () => result },
  });
  await controller.begin();
  expect([controller.status()?.tested, controller.whyNoTest()]).toEqual([tested, objection]);
  controller.stop();
});

/** A restarted daemon in a three-node cluster. Its node runs a service, and no majority has acknowledged it yet. */
async function restarted(write = async (): Promise<boolean> => true) {
  const clock = manualClock();
  const node = { owns: true, supportedAt: undefined as number | undefined, hang: Promise.resolve() };
  const calls: string[] = [];
  const reported: string[] = [];
  const terms = { boot: 'b', timeout: 10_000, lease: 5_000, strict: true };
  const close = async (disarm: boolean): Promise<void> => void calls.push(disarm ? 'disarm' : 'close');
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
        await node.hang;
        return { ...FACTS, feed: () => node.hang.then(() => true), close };
      },
    },
    owns: () => node.owns,
    supportedAt: () => node.supportedAt,
    received: (json) => reported.push(json),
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

test.each([
  ['opening', 0],
  ['feeding', 2_000],
])(
  'the device is closed if %s finishes too late, so that a later kill cannot feed it again',
  async (_, before) => {
    const { clock, node, calls, reported } = await restarted();
    const finished = Promise.withResolvers<void>();
    node.supportedAt = clock.now();
    await turn(clock.advance(before));
    node.hang = finished.promise;
    await turn(clock.advance(2_000));
    await turn(clock.advance(6_000));
    expect(calls).toEqual(['open']);
    await turn(finished.resolve());
    await turn(clock.advance(20_000));
    expect(calls).toEqual(['open', 'close']);
    expect(reported.join()).not.toContain('"armed":false');
    node.supportedAt = clock.now();
    await turn(clock.advance(2_000));
    expect(calls).toEqual(['open', 'close', 'open']);
  },
);

test("a restarted daemon that leaves without a majority stops its predecessor's watchdog", async () => {
  const { node, calls, controller } = await restarted();
  node.owns = false;
  await controller.left();
  expect(calls).toEqual(['open', 'disarm']);
});

/** A BMC timer that only one process may open. It rejects feeding while `isDeaf`, and its calls wait for `hang`. */
async function withBmc(deps: Partial<Deps> = {}) {
  const clock = manualClock();
  const bmc = { isOpen: false, isDeaf: false, fedAt: 0, hang: Promise.resolve(), deadlines: [] as number[] };
  const feed = async (within: number): Promise<boolean> => {
    bmc.deadlines.push(clock.now() + within);
    await bmc.hang;
    if (bmc.isDeaf) throw new HostError('EINVAL', 'cannot feed the watchdog');
    bmc.fedAt = clock.now();
    return true;
  };
  const close = async (): Promise<void> => {
    await bmc.hang;
    bmc.isOpen = false;
  };
  async function open(): Promise<Watchdog> {
    if (bmc.isOpen) throw new HostError('EBUSY', 'busy');
    await feed(0);
    bmc.isOpen = true;
    return { ...FACTS, isBmc: true, feed, close };
  }
  const controller = controllerWith({ watchdogs: { open }, clock, ...deps });
  await turn(await controller.begin());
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

test('feedings are not queued behind a blocked one, and a device that stays blocked is reported as not armed', async () => {
  const { clock, bmc, controller, pass } = await withBmc();
  const recovered = Promise.withResolvers<void>();
  bmc.hang = recovered.promise;
  bmc.deadlines.length = 0;
  await pass(7);
  expect(controller.warnings()).toMatchObject([{ code: 'watchdog.blocked' }]);
  await pass(33);
  expect(bmc.deadlines).toHaveLength(1);
  expect(controller.warnings()).toMatchObject([
    { code: 'watchdog.not-armed', text: expect.stringContaining('/dev/watchdog0 does not respond') },
  ]);
  await turn(recovered.resolve());
  await pass(3);
  expect([controller.armed(), bmc.fedAt]).toEqual([true, clock.now()]);
});

test("no feeding may be written after the majority's acknowledgment has expired", async () => {
  const base = clusterConfig({ nodes: 3, services: [] });
  const config = {
    ...base,
    quorum: { ...base.quorum, noQuorumPolicy: 'stop' as const },
    watchdog: { device: '/dev/watchdog0', timeout: 10_000 },
  };
  const supportedAt = -123;
  const { bmc, pass } = await withBmc({
    config: () => config,
    owns: () => true,
    supportedAt: () => supportedAt,
  });
  await pass(60);
  expect(Math.max(...bmc.deadlines)).toBe(
    supportedAt + config.heartbeat.deadtime + config.quorum.noQuorumGrace,
  );
});

/** A node of three with `<watchdog timeout="5s" lease="8s"/>`. `ends` lists the leases that its feeder has received. */
async function withLease(deps: Partial<Deps> = {}) {
  const clock = manualClock();
  const base = clusterConfig({ nodes: 3, services: [] });
  const watchdog = { device: '/dev/watchdog0', timeout: 5_000, lease: 8_000 };
  const node = { supportedAt: undefined as number | undefined };
  const ends: (number | undefined)[] = [];
  const reported: unknown[] = [];
  const controller = controllerWith({
    clock,
    config: () => ({ ...base, quorum: { ...base.quorum, noQuorumPolicy: 'stop' }, watchdog }),
    watchdogs: {
      open: async (_device, timeout, _running, leaseEnd) => ({
        ...FACTS,
        timeout,
        feed: async () => ends.push(leaseEnd?.()) > 0,
        close: async () => {},
      }),
    },
    supportedAt: () => node.supportedAt,
    received: (json) => reported.push(JSON.parse(json)),
    ...deps,
  });
  await controller.begin();
  await turn();
  return { controller, node, ends, reported };
}

test('the terms of a feeder let an older coordinator wait for the lease after the last grant', async () => {
  const { reported } = await withLease();
  expect(reported.at(-1)).toMatchObject({
    armed: true,
    patience: 8_000,
    timeout: 13_000,
    deviceTimeout: 5_000,
  });
});

test('the lease of a node that owned nothing is shortened before a start', async () => {
  const { controller, node, ends } = await withLease();
  expect(ends.at(-1)).toBe(8_000);
  node.supportedAt = -7_000;
  expect(controller.forbidsStart()).toBeUndefined();
  expect(ends.at(-1)).toBe(1_000);
});

test('a watchdog that was armed without a lease keeps its terms, and status reports that', async () => {
  const note = {
    boot: 'b',
    device: '/dev/watchdog0',
    timeout: 10_000,
    lease: 5_000,
    strict: true,
    heard: true,
  };
  const { controller, ends, reported } = await withLease({
    notes: { read: async () => note, write: async () => true, forget: async () => {} },
  });
  expect(ends.filter((end) => end !== undefined)).toEqual([]);
  expect(reported.at(-1)).toEqual({ boot: 'b', armed: true, patience: 5_000, timeout: 10_000, strict: true });
  expect(controller.warnings().map(({ text }) => text)).toEqual([
    expect.stringContaining(
      'the watchdog timeout is 10 s without a lease, not the configured 5 s with a lease of 8 s',
    ),
  ]);
});

test('a canceled reset in software is not reported as missed when the device fails later', async () => {
  const base = clusterConfig({ nodes: 3, services: [] });
  const nodes = base.nodes.map((node) => ({ ...node, fence: [{ name: 'self', self: true, devices: [] }] }));
  const watchdog = { device: '/dev/watchdog', timeout: 10_000 };
  const note = {
    boot: 'b',
    ...watchdog,
    lease: 20_000,
    strict: true,
    guardsDisks: true,
    heard: true,
  } as const;
  const clock = manualClock();
  let isRejected = false;
  const feed = async (): Promise<boolean> => {
    if (isRejected) throw new HostError('EINVAL', 'the BMC is restarting');
    return true;
  };
  const controller = controllerWith({
    clock,
    config: () => ({ ...base, nodes, watchdog }) as never,
    notes: { read: async () => note, write: async () => true, forget: async () => {} },
    supportedAt: () => clock.now(),
    watchdogs: { open: async () => ({ ...FACTS, isBmc: true, feed, close: async () => {} }) },
  });
  await controller.begin();
  for (let second = 0; second < 65; second++) {
    isRejected = second === 60;
    clock.advance(1_000);
    await turn();
  }
  expect([controller.armed(), controller.overdueAt()]).toEqual([true, undefined]);
  controller.stop();
});
