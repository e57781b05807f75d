/** Alerts, pings and notifications while the reporting parts fail and restart. */
import { expect, test } from 'vitest';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import type { Notification } from '#src/reporting/alerts/notifier.ts';
import type { Program } from '#src/sim/processes.ts';
import { asked, eventsOf, isWhole } from '#test/cluster/support/cluster.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import type { TestNode } from '#test/simulator/node.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import { type AlertedPair, MINUTE, PROGRAM, startAlertedPair } from './alerted-pair.ts';

const XML = `${PROGRAM}<alert ping="http://switch.invalid/id" interval="10s"/>`;
const service = 'service:guest1';

const start = (): Promise<AlertedPair> => startAlertedPair({ ...AS_IN_THE_GUIDE, guests: 1 }, 1, XML);
const daemon = ({ world }: Pick<AlertedPair, 'world'>, node: number) => world.host(node).daemon as TestNode;
const sent = ({ alerts }: AlertedPair) =>
  alerts.map(({ sender, phase, severity }) => `${sender} ${phase} ${severity}`);
const codes = (alert?: Alert) => alert?.problems.map(({ code }) => code);
const untilAlerts = (pair: AlertedPair, count: number, within = 2 * MINUTE) =>
  pair.until(`alert ${count}`, () => pair.alerts.length >= count, within);

function restartAll({ world }: AlertedPair): void {
  for (const host of world.hosts) host.daemon?.restartParts();
}

function breakService({ world }: AlertedPair): void {
  for (const node of [1, 2])
    world.apply({ kind: 'behave', service, node, operation: 'start', manner: 'fail' });
  world.apply({ kind: 'operator', node: 1, verb: 'restart', service });
}

async function pingsWithin(pair: AlertedPair, ms: number): Promise<readonly string[]> {
  pair.pings.length = 0;
  await pair.run(ms);
  return [...new Set(pair.pings)];
}

test('restarts neither lose nor repeat the alert about a blackout', async () => {
  const pair = await start();
  for (const node of [1, 2]) pair.setBootTime(node, 10_000);
  for (const kind of ['power-off', 'power-on'] as const)
    for (const node of [1, 2]) pair.world.apply({ kind, node });
  await pair.until('a view', () => pair.world.host(1).daemon?.activeView !== undefined, MINUTE);
  await pair.run(10_000);
  restartAll(pair);
  await pair.untilCleared();
  restartAll(pair);
  await pair.run(MINUTE);
  expect(codes(pair.alerts[0])).toContain('cluster.restarted');
  expect(sent(pair)).toEqual(['node1 began warning', 'node1 cleared ok']);
});

test('a restart does not treat a fenced node as late for the planned start', async () => {
  const pair = await start();
  pair.world.apply({ kind: 'power-off', node: 1 });
  pair.setBootTime(1, 60 * MINUTE);
  for (const ms of [15_000, 40_000]) {
    await pair.run(ms);
    restartAll(pair);
  }
  await pair.run(MINUTE);
  expect(sent(pair)).toEqual(['node2 began warning']);
  expect(codes(pair.alerts[0])).toContain('node.fenced');
});

test("a restarted member still has its peer's report, which the peer does not send again", async () => {
  const pair = await start();
  await pair.run(20_000);
  daemon(pair, 2).restartParts();
  expect(await pingsWithin(pair, 30_000)).toEqual(['node1']);
});

test('the peer takes over from a sender whose alerting is down, and its alert is not repeated', async () => {
  const pair = await start();
  await pair.run(20_000);
  const repair = daemon(pair, 1).breakParts(['alerts']);
  await untilAlerts(pair, 1, 45_000);
  expect(codes(pair.alerts[0])).toEqual(['reporting.failed']);
  expect(await pingsWithin(pair, 20_000)).toEqual(['node2']);
  repair();
  await pair.run(MINUTE);
  expect(await pingsWithin(pair, 30_000)).toEqual(['node1']);
  expect(sent(pair)).toEqual(['node2 began warning']);
});

test('a restart during an outage causes no ping and no second alert, even if the disks are full', async () => {
  const pair = await start();
  for (const node of [1, 2]) pair.world.apply({ kind: 'disk', node, mode: 'full' });
  breakService(pair);
  await pair.run(45_000);
  restartAll(pair);
  expect(await pingsWithin(pair, 25_000)).toEqual([]);
  expect(sent(pair)).toEqual(['node1 began critical']);
});

test('a node with only the summary sends no ping, but reports a service that is down', async () => {
  const pair = await start();
  daemon(pair, 1).breakParts(['status']);
  expect(await pingsWithin(pair, 20_000)).toEqual(['node2']);
  daemon(pair, 2).breakParts(['status']);
  expect(await pingsWithin(pair, 20_000)).toEqual([]);
  breakService(pair);
  await pair.run(30_000);
  expect(sent(pair)).toEqual(['node1 began warning', 'node1 changed critical']);
  expect(codes(pair.alerts[1])).toContain('service.down');
});

test('an improvement is announced only when the detailed status confirms it', async () => {
  const pair = await start();
  breakService(pair);
  await untilAlerts(pair, 1);
  const repairs = [1, 2].map((node) => daemon(pair, node).breakParts(['status']));
  pair.world.apply({ kind: 'operator', node: 1, verb: 'disable', service });
  await pair.run(100_000);
  expect(sent(pair)).toEqual(['node1 began critical']);
  for (const repair of repairs) repair();
  await untilAlerts(pair, 2, 3 * MINUTE);
  expect(sent(pair)[1]).toBe('node1 changed warning');
});

test('readiness.lost and readiness.restored each occur once across restarts', async () => {
  const pair = await start();
  const names = () =>
    eventsOf(pair.world, 1).flatMap(({ name }) => (name.startsWith('readiness.') ? name : []));
  await asked(pair.world, daemon(pair, 1).restrict({ verb: 'lock' }));
  await pair.until('the event', () => names().length > 0, 2 * MINUTE);
  await asked(pair.world, daemon(pair, 1).restrict({ verb: 'unlock' }));
  restartAll(pair);
  await pair.run(90_000);
  expect(names()).toEqual(['readiness.lost', 'readiness.restored']);
});

test('the next notification counts the events that were queued at the fault or occurred after it', async () => {
  const received: Notification[] = [];
  const receive: Program = ({ command, exit }) => {
    // The first delivery hangs.
    if (received.push(JSON.parse(String(command.input)) as Notification) > 1) exit(0);
  };
  const notify = [{ kind: 'program', target: '/bin/page', events: ['cluster.*'], timeout: 30_000 } as const];
  const config = { ...clusterConfig({ nodes: 2, services: [] }), notify };
  const world = createWorldFrom(config, 1, () => new Map([['/bin/page', receive]]));
  world.powerOnAll();
  await world.until('the cluster is whole', () => isWhole(world));
  const coordinator = daemon({ world }, 1);
  async function causeTwoEvents(): Promise<void> {
    for (const verb of ['lock', 'unlock'] as const) await asked(world, coordinator.restrict({ verb }));
    await world.run(1_000);
  }
  await causeTwoEvents();
  const repair = coordinator.breakParts(['notifications']);
  await causeTwoEvents();
  repair();
  await world.run(10_000);
  await causeTwoEvents();
  expect(received.map(({ dropped }) => dropped)).toEqual([0, 4, 0]);
});
