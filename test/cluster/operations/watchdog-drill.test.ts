/** `picket drill --watchdog` passes only if the hardware resets the host in time, and never disturbs a guest. */
import { expect, test } from 'vitest';
import type { NodeStatus } from '#src/api/types/status.ts';
import { check } from '#src/views/status/check.ts';
import { readinessNote } from '#src/views/status/readiness.ts';
import { asked, statusOf } from '#test/cluster/support/cluster.ts';
import { guestOnEachNode, places, powerLosses } from '#test/cluster/support/guests.ts';
import type { Client } from '#test/simulator/pair/client.ts';
import { RECOMMENDED, type Wiring } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import { UNAFFECTED } from '#test/simulator/pair/trial.ts';

const WAIT_MS = 180_000;

async function started(
  wiring: Partial<Wiring> = {},
  untested = [1],
): Promise<Pair & { readonly client: Client }> {
  const pair = createPair({ ...RECOMMENDED, ...wiring }, 1);
  for (const node of [1, 2]) pair.setBootTime(node, 20_000);
  for (const node of untested) pair.world.apply({ kind: 'watchdog-untested', node });
  return { ...pair, client: await pair.start() };
}

/** The node as its peer reports it. */
function shown({ world }: Pair, node = 1): NodeStatus | undefined {
  return statusOf(world, 3 - node).nodes[node - 1];
}

/** Resolves with the reason if the drill has failed. `during` runs once the watchdog is no longer fed. */
async function drill(pair: Pair, node: number, during?: () => unknown): Promise<string | null | undefined> {
  const { world } = pair;
  const before = { at: shown(pair, node)?.watchdogDrill?.at, events: world.events.length };
  world.apply({ kind: 'watchdog-drill', node: 3 - node, target: node });
  const hasBegun = (): boolean =>
    world.events.slice(before.events).some(({ text }) => text.endsWith('tests its watchdog'));
  await pair.until('the test', hasBegun, WAIT_MS);
  await during?.();
  await pair.until('the result', () => shown(pair, node)?.watchdogDrill?.at !== before.at, WAIT_MS);
  await pair.until('the guests to return', () => places(world) === '1 2', WAIT_MS);
  await pair.run(20_000);
  return shown(pair, node)?.watchdogDrill?.failed;
}

function expectUndisturbed(client: Client): void {
  expect(client.guests().filter(({ boots, gap }) => boots > 0 || gap > UNAFFECTED.gap)).toEqual([]);
}

test.each([{}, { withoutLease: true }])('working watchdogs pass without a fence: %o', async (wiring) => {
  const pair = await started(wiring, [1, 2]);
  const { world } = pair;
  expect(check(statusOf(world, 1)).state).toBe('WARNING');
  expect(readinessNote(statusOf(world, 1))?.endsWith('picket drill node1 --watchdog')).toBe(true);
  for (const node of [1, 2]) {
    expect(await drill(pair, node)).toBeNull();
    expect(shown(pair, node)).toMatchObject({ drill: null, watchdog: { armed: true, tested: 'passed' } });
  }
  expect([powerLosses(world), statusOf(world, 1).fences]).toEqual([[1, 1], []]);
  expect(readinessNote(statusOf(world, 1))).not.toContain('drill');
  expect(check(statusOf(world, 1)).state).toBe('OK');
  expectUndisturbed(pair.client);
});

test('a dead watchdog fails despite the reset in software, and only a passed drill clears that', async () => {
  const pair = await started();
  const { world } = pair;
  world.apply({ kind: 'watchdog-resets', node: 1, by: 'software' });
  expect(await drill(pair, 1)).toMatch(/still running.*firmware settings/);
  expect(powerLosses(world)).toEqual([0, 0]);
  expect(await drill(pair, 1, () => powerCycle(pair))).toContain('proves nothing');
  for (const node of [1, 2]) {
    expect(check(statusOf(world, node)).state).toBe('WARNING');
    expect(statusOf(world, node).conditions?.map(({ code }) => code)).toEqual(['watchdog.drill-failed']);
  }
  world.apply({ kind: 'watchdog-resets', node: 1, by: 'both' });
  expect(await drill(pair, 1)).toBeNull();
  expect(check(statusOf(world, 2)).state).toBe('OK');
  expectUndisturbed(pair.client);
});

test.each(['failed', 'never'])(
  'a timeout does not prove that a stalled host is off if its drill is %s',
  async (tested) => {
    const pair = await started({}, tested === 'never' ? [1] : []);
    const { world } = pair;
    world.apply({ kind: 'watchdog-resets', node: 1, by: 'software' });
    if (tested === 'failed') await drill(pair, 1);
    expect(shown(pair)?.watchdog?.tested).toBe(tested);
    world.apply({ kind: 'device', node: 1, mode: 'fails' });
    world.host(1).pause(90_000);
    await pair.run(60_000);
    expect([shown(pair)?.standing, places(world)]).toEqual(['lost', '1 2']);
  },
);

function powerCycle({ world }: Pair): void {
  world.host(1).powerOff();
  world.host(1).powerOn();
}

test.each<[string, (pair: Pair) => unknown]>([
  ['its daemon dies', ({ world }) => world.host(1).killDaemon()],
  ['it stalls', ({ world }) => world.host(1).pause(60_000)],
  ['its disk hangs', ({ world }) => world.host(1).disk.become('hangs')],
  ['its disk fails', ({ world }) => world.host(1).disk.become('fails')],
  [
    'its daemon restarts at the timeout',
    (pair) => pair.run(4_000).then(() => pair.world.host(1).killDaemon(500)),
  ],
])('a host that is reset manually does not pass if %s', async (_, fault) => {
  const pair = await started();
  pair.world.apply({ kind: 'watchdog-resets', node: 1, by: 'software' });
  pair.world.apply({ kind: 'standby', node: 2, on: true, target: 1 });
  const failed = await drill(pair, 1, async () => {
    await fault(pair);
    await pair.run(30_000);
    powerCycle(pair);
    pair.world.host(1).disk.become('ok');
    await pair.run(60_000);
    pair.world.apply({ kind: 'standby', node: 2, on: false, target: 1 });
  });
  expect(failed).toContain('proves nothing');
  expect(shown(pair)?.watchdog).toMatchObject({ armed: true, tested: 'never' });
});

test('refuses a cluster without a watchdog', async () => {
  const world = await guestOnEachNode();
  const reply = await asked(world, world.host(2).daemon?.reboots.drill({ node: 'node1', watchdog: true }));
  expect(reply).toMatchObject({ code: 'FAIL', message: expect.stringContaining('has no <watchdog>') });
});

test('a host with a slow disk is not readmitted before its drill', async () => {
  const pair = await started();
  pair.world.apply({ kind: 'disk', node: 1, mode: 'slow' });
  expect(await drill(pair, 1, () => pair.world.apply({ kind: 'disk', node: 1, mode: 'ok' }))).toBeNull();
});
