/** The alerts and pings of a cluster with three nodes. */
import { expect, test } from 'vitest';
import type { Millis } from '#src/base/ports.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import type { Program } from '#src/sim/processes.ts';
import { isWhole } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { HTTP_PROGRAM } from '#test/simulator/daemon.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import { MINUTE } from './alerted-pair.ts';

const BOOT_MS: Millis = 2_000;
const NODES = [1, 2, 3];
const PAGE = { name: 'page', kind: 'program', target: '/bin/page', severity: 'warning', remind: 0 } as const;
const PING = { name: 'ping', kind: 'ping', target: 'http://switch.invalid/id', interval: 10_000 } as const;

interface Sent {
  readonly alerts: readonly string[];
  readonly titles: readonly string[];
  /** The nodes that sent a ping in the last 20 s. */
  readonly pings: readonly number[];
}

/** Returns a function that applies actions, advances time, and returns what was sent in that time. */
async function start(
  plan: Partial<ClusterPlan> = {},
): Promise<(ms: Millis, ...actions: readonly Action[]) => Promise<Sent>> {
  const alerts: Alert[] = [];
  const pings = new Set<number>();
  const page: Program = ({ command, exit }) => {
    alerts.push(JSON.parse(String(command.input)) as Alert);
    exit(0);
  };
  const ping =
    (node: number): Program =>
    ({ exit }) => {
      pings.add(node);
      exit(0);
    };
  const config = {
    ...clusterConfig({ nodes: 3, services: NODES.map((id) => ({ name: `s${id}` })), ...plan }),
    alerts: [{ ...PAGE, timeout: 10_000 }],
    pings: [{ ...PING, timeout: 10_000 }],
  };
  // A host that Picket powers on hangs in its boot, so only the test ends an absence.
  let bootTime: Millis = BOOT_MS;
  const world = createWorldFrom(
    config,
    1,
    (node) =>
      new Map([
        [PAGE.target, page],
        [HTTP_PROGRAM, ping(node)],
      ]),
    { bootTime: () => bootTime },
  );
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  await world.run(20_000);
  return async (ms, ...actions) => {
    bootTime = BOOT_MS;
    for (const action of actions) world.apply(action);
    bootTime = 60 * MINUTE;
    await world.run(ms - 20_000);
    pings.clear();
    await world.run(20_000);
    const sent = alerts.splice(0);
    return {
      alerts: sent.map(({ sender, phase, severity }) => `${sender} ${phase} ${severity}`).toSorted(),
      titles: sent.map(({ title }) => title),
      pings: [...pings].toSorted(),
    };
  };
}

const CLEARED = { alerts: ['node1 cleared ok'], pings: [1] };
const powerOff = (node: number): Action => ({ kind: 'power-off', node });
const boot = (...nodes: readonly number[]): readonly Action[] =>
  nodes.flatMap((node): readonly Action[] => [powerOff(node), { kind: 'power-on', node }]);
const device = (node: number, mode: 'ok' | 'fails'): Action => ({ kind: 'device', node, mode });

test.each([
  ['coordinator', 1, 2],
  ['member', 3, 1],
])('a dead %s is one incident, which the lowest surviving node reports', async (_, dead, sender) => {
  const after = await start();
  expect(await after(MINUTE, powerOff(dead))).toEqual({
    alerts: [`node${sender} began warning`],
    titles: [expect.stringMatching(`^node${dead} (stopped responding|is lost)`)],
    pings: [sender],
  });
  expect(await after(2.5 * MINUTE, ...boot(dead))).toMatchObject(CLEARED);
});

test.each([
  [1, [2, 3]],
  [3, [1, 2]],
])('each side reports a split from node%i, and one alert clears it', async (alone, rest) => {
  const after = await start();
  // A fence would end the split before the isolated node sends an alert.
  const split: Action = { kind: 'split', groups: [[alone], rest] };
  expect(await after(MINUTE, device(alone, 'fails'), split)).toMatchObject({
    alerts: [alone, rest[0]].map((node) => `node${node} began critical`).toSorted(),
    pings: [],
  });
  expect(await after(2.5 * MINUTE, { kind: 'heal' }, device(alone, 'ok'))).toMatchObject(CLEARED);
});

test('the last node reports the loss of quorum, and sends no pings', async () => {
  const after = await start();
  expect(await after(MINUTE, powerOff(1), powerOff(2))).toEqual({
    alerts: ['node3 began critical'],
    titles: [expect.stringContaining('quorum')],
    pings: [],
  });
  expect(await after(2.5 * MINUTE, ...boot(1, 2))).toMatchObject(CLEARED);
});

const only = (node: number): Partial<ClusterPlan> => ({
  domains: [
    { name: 'one', ordered: false, restricted: true, nofailback: false, members: [{ node, priority: 1 }] },
  ],
  services: [{ name: 's1', domain: 'one' }],
});

test.each<[string, Partial<ClusterPlan>, readonly Action[], RegExp | undefined]>([
  ['no alert', {}, [], undefined],
  ['no alert for a service that only it can run', only(3), [], undefined],
  [
    'an alert for a service that fails to start',
    {},
    [1, 2].map((node) => ({
      kind: 'behave',
      service: 'service:s1',
      node,
      operation: 'start',
      manner: 'fail',
    })),
    /s1/,
  ],
  [
    'an alert for a service that it could not run either',
    only(1),
    [{ kind: 'unit', service: 'service:s1', node: 1, missing: true }],
    /s1/,
  ],
])('a node that is late after a shutdown: %s', async (_, plan, faults, title) => {
  const after = await start(plan);
  await after(30_000, { kind: 'shutdown', node: 1, poweroff: true });
  const { alerts, titles } = await after(MINUTE, ...faults, ...boot(1, 2));
  if (title === undefined) return expect(titles).toEqual([]);
  expect(alerts).toContainEqual(expect.stringMatching(/^node1 \w+ critical$/));
  expect(titles.at(-1)).toMatch(title);
});

test('a node that is late after a shutdown does not explain the loss of another node', async () => {
  const after = await start();
  await after(30_000, { kind: 'shutdown', node: 1, poweroff: true });
  expect(await after(MINUTE, ...boot(1, 2))).toMatchObject({ alerts: [], pings: [1] });
  expect(await after(MINUTE, powerOff(2))).toMatchObject({ alerts: ['node1 began critical'], pings: [] });
});
