/** Scenario files survive printing and parsing, and mistakes in them are reported clearly. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createDice } from '#src/sim/random.ts';
import type { Action, Simulation } from '#test/simulator/actions/action.ts';
import { randomCluster } from '#test/simulator/scenario/cluster.ts';
import { namesOf } from '#test/simulator/scenario/forms.ts';
import { randomSimulation } from '#test/simulator/scenario/random.ts';
import {
  parseScenario,
  printScenario,
  printSimulation,
  withExpected,
} from '#test/simulator/scenario/text.ts';

const CLUSTER = randomCluster(createDice(4), 3);
const NODE = fc.constantFrom(...CLUSTER.nodes);
const MS = fc.nat(10_000_000);
const SHARE = fc.nat(100).map((percent) => percent / 100);
const LINK = fc.nat(CLUSTER.links - 1);
const SERVICE = fc.constantFrom(...CLUSTER.services);

function one<Kind extends Action['kind']>(
  kind: Kind,
  fields: Readonly<Record<string, fc.Arbitrary<unknown>>> = {},
  maybe: Readonly<Record<string, fc.Arbitrary<unknown>>> = {},
): fc.Arbitrary<Action> {
  return fc
    .record({ ...fields, ...maybe }, { requiredKeys: Object.keys(fields) })
    .map((rest) => ({ kind, ...rest }) as unknown as Action);
}

/** One generator per kind. A new kind does not compile until it has one. */
const KINDS: { readonly [Kind in Action['kind']]: fc.Arbitrary<Action> } = {
  'power-on': one('power-on', { node: NODE }),
  'power-off': one('power-off', { node: NODE }),
  reset: one('reset', { node: NODE }),
  'kill-daemon': one('kill-daemon', { node: NODE, restart: fc.boolean() }),
  'start-daemon': one('start-daemon', { node: NODE }),
  'restart-daemon': one('restart-daemon', { node: NODE }),
  leave: one('leave', { node: NODE }),
  pause: one('pause', { node: NODE, ms: MS }),
  'stop-daemon': one('stop-daemon', { node: NODE, ms: MS }),
  'restart-network': one('restart-network', { node: NODE, ms: MS }),
  cut: one('cut', { from: NODE, to: NODE, oneWay: fc.boolean() }, { link: LINK }),
  isolate: one('isolate', { node: NODE }, { link: LINK }),
  split: one('split', {
    groups: fc.array(fc.array(NODE, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 3 }),
  }),
  heal: one('heal'),
  interface: one('interface', { node: NODE, link: LINK, mode: fc.constantFrom('up', 'down', 'no-address') }),
  socket: one('socket', {
    node: NODE,
    link: LINK,
    call: fc.constantFrom('bind', 'connect', 'send'),
    error: fc.constantFrom('ok', 'ENETUNREACH', 'EPERM'),
  }),
  mtu: one('mtu', { link: LINK, bytes: fc.nat(9_000) }),
  memory: one('memory', { node: NODE, mebibytes: fc.nat(9_000) }),
  key: one('key', { node: NODE, file: fc.constantFrom('shared', 'own', 'other-cluster') }),
  kernel: one('kernel', { node: NODE, version: fc.constantFrom('6.1', '6.19') }),
  unit: one('unit', { service: SERVICE, node: NODE, missing: fc.boolean() }),
  'drbd-backing': one('drbd-backing', { resource: fc.constant('r0'), node: NODE, missing: fc.boolean() }),
  'drbd-disk': one('drbd-disk', { resource: fc.constant('r0'), node: NODE, dead: fc.boolean() }),
  'drbd-outdate': one('drbd-outdate', { node: NODE, fails: fc.boolean() }),
  'drbd-timeout': one('drbd-timeout', { ms: MS }),
  reinstall: one('reinstall', { node: NODE }),
  loss: one('loss', { lost: SHARE, doubled: SHARE, late: SHARE }),
  latency: one('latency', { ms: MS }),
  'watchdog-latency': one('watchdog-latency', { node: NODE, ms: MS }),
  'ipmi-latency': one('ipmi-latency', { node: NODE, ms: MS }),
  'watchdog-clock': one('watchdog-clock', { node: NODE, tick: MS, drift: SHARE, isFast: fc.boolean() }),
  'watchdog-resets': one('watchdog-resets', {
    node: NODE,
    by: fc.constantFrom('both', 'hardware', 'software', 'nothing'),
  }),
  'watchdog-untested': one('watchdog-untested', { node: NODE }),
  'watchdog-lost': one('watchdog-lost', { node: NODE }),
  deadtime: one('deadtime', { node: NODE, ms: MS }),
  'fast-failover': one('fast-failover', { node: NODE, on: fc.boolean() }),
  flap: one('flap', { node: NODE, down: MS, up: MS, times: fc.nat(100) }),
  'break-sessions': one('break-sessions', { node: NODE }),
  replay: one('replay', { node: NODE }),
  'unauthenticated-peer': one('unauthenticated-peer', { node: NODE }),
  'ping-target': one('ping-target', { up: fc.boolean() }, { node: NODE }),
  witness: one('witness', { up: fc.boolean() }, { node: NODE }),
  device: one(
    'device',
    { node: NODE, mode: fc.constantFrom('ok', 'slow', 'lies', 'late', 'shares-power') },
    { ms: MS },
  ),
  'device-path': one('device-path', { node: NODE, by: NODE, up: fc.boolean() }),
  disk: one('disk', {
    node: NODE,
    mode: fc.constantFrom('ok', 'slow', 'fails', 'hangs', 'full', 'read-only'),
  }),
  tear: one('tear', { node: NODE }),
  corrupt: one('corrupt', { node: NODE }),
  clock: one('clock', { node: NODE, by: fc.integer({ min: -10_000_000, max: 10_000_000 }) }),
  crash: one('crash', { service: SERVICE }, { resource: fc.constantFrom('web-part', 'disk') }),
  'manual-start': one('manual-start', { service: SERVICE, node: NODE }),
  backup: one('backup', {
    service: SERVICE,
    node: NODE,
    scheduled: fc.boolean(),
    outcome: fc.constantFrom('succeeds', 'fails', 'is-killed'),
    ms: MS,
  }),
  'manual-migration': one('manual-migration', { service: SERVICE, target: NODE }),
  behave: one('behave', {
    service: SERVICE,
    node: NODE,
    operation: fc.constantFrom('start', 'stop', 'monitor'),
    manner: fc.constantFrom('ok', 'fail', 'hang', 'slow'),
  }),
  operator: one(
    'operator',
    {
      node: NODE,
      verb: fc.constantFrom('enable', 'relocate', 'stop', 'convalesce', 'freeze'),
      service: SERVICE,
    },
    { target: NODE },
  ),
  standby: one('standby', { node: NODE, on: fc.boolean(), target: NODE }),
  reboot: one('reboot', { node: NODE, target: NODE }),
  'reboot-all': one('reboot-all', { node: NODE }),
  'config-edit': one('config-edit', { node: NODE }),
  'key-rotate': one('key-rotate', { node: NODE }),
  'watchdog-drill': one('watchdog-drill', { node: NODE, target: NODE }),
  drill: one('drill', { node: NODE, target: NODE }),
  shutdown: one('shutdown', { node: NODE, poweroff: fc.boolean() }, { within: fc.nat(600_000) }),
  'cancel-shutdown': one('cancel-shutdown', { node: NODE }),
  restrict: one('restrict', {
    node: NODE,
    verb: fc.constantFrom('lock', 'unlock', 'maintenance-on', 'maintenance-off'),
  }),
  fence: one('fence', { node: NODE, target: NODE, action: fc.constantFrom('off', 'reboot') }),
  'confirm-blindly': one('confirm-blindly', { node: NODE, target: NODE }),
  'follow-advice': one('follow-advice', { node: NODE }),
  'confirm-down': one('confirm-down', { node: NODE, target: NODE }),
  mount: one('mount', { node: NODE, resource: fc.constantFrom('r0', 'images') }),
  unmount: one('unmount', { node: NODE, resource: fc.constantFrom('r0', 'images') }),
  'resolve-split-brain': one('resolve-split-brain', { node: NODE }),
  'use-data': one('use-data', { node: NODE, resource: fc.constantFrom('r0', 'web') }),
};

const SIMULATION: fc.Arbitrary<Simulation> = fc
  .record({
    seed: fc.nat(),
    plan: fc.array(fc.record({ at: MS, what: fc.oneof(...Object.values(KINDS)) }), { maxLength: 30 }),
    rest: MS,
  })
  .map(({ seed, plan, rest }) => {
    const sorted = plan.toSorted((a, b) => a.at - b.at);
    return { xml: CLUSTER.xml, seed, plan: sorted, length: (sorted.at(-1)?.at ?? 0) + rest };
  });

const TWO = `<cluster name="c" config_version="1">
  <heartbeat keepalive="1s" deadtime="10s" initdead="20s" auth="/etc/picket/key"><link name="sn"/></heartbeat>
  <clusternodes>
    <clusternode name="node1" nodeid="1"><address link="sn" ip="10.0.0.1"/><fence><method name="p"><device name="b"/></method></fence></clusternode>
    <clusternode name="node2" nodeid="2"><address link="sn" ip="10.0.0.2"/><fence><method name="p"><device name="b"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices><fencedevice name="b" agent="fence_sim"/></fencedevices>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
`;

function read(text: string) {
  return parseScenario(text, 'a.scenario', (name) => (name === 'two.xml' ? TWO : undefined));
}

function simulation(...lines: readonly string[]): string {
  return ['# A title.', 'cluster two.xml', 'seed 7', ...lines].join('\n');
}

describe('a scenario', () => {
  test('with any actions is unchanged by printing and parsing', async () => {
    await fc.assert(
      fc.property(SIMULATION, (given) => {
        const text = printSimulation(given, 'Printed.');
        expect(read(text).simulation).toEqual(given);
      }),
    );
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])('from seed %i is unchanged by printing and parsing', (seed) => {
    const given = randomSimulation(seed);
    const text = printSimulation(given, `Seed ${seed}.`);
    const scenario = read(text);
    expect(scenario.simulation).toEqual(given);
    expect(scenario.ending).toBe('repair');
    expect(printScenario(scenario, namesOf(scenario.config))).toBe(text);
  });
});

describe('a scenario file', () => {
  const FILE = simulation(
    '  0s     boot all',
    '  # Then it gets serious.',
    '  30s    cut node1 -> node2 on sn',
    '  30s    operator node1 relocate web to node2',
    '  60s    check service web runs on node2',
    '  60s    check status of node1 shows "node2 is late"',
    '  1.5min end',
    '',
    'expect',
    '    30.0s  node1  peer.late  node2 is late',
    '',
  );

  test('specifies the cluster, seed, actions, checks and log', () => {
    const scenario = read(FILE);
    expect(scenario.title).toBe('A title.');
    expect(scenario.ending).toBe('end');
    expect(scenario.simulation).toMatchObject({ xml: TWO, seed: 7, length: 90_000 });
    expect(scenario.simulation.plan).toEqual([
      { at: 0, what: { kind: 'power-on', node: 1 } },
      { at: 0, what: { kind: 'power-on', node: 2 } },
      { at: 30_000, what: { kind: 'cut', from: 1, to: 2, oneWay: true, link: 0 } },
      {
        at: 30_000,
        what: { kind: 'operator', node: 1, verb: 'relocate', service: 'service:web', target: 2 },
      },
    ]);
    expect(scenario.steps.slice(4)).toEqual([
      { at: 60_000, line: 8, check: { kind: 'runs-on', service: 'service:web', node: 2 } },
      { at: 60_000, line: 9, check: { kind: 'status-shows', node: 1, text: 'node2 is late' } },
    ]);
    expect(scenario.expected).toEqual(['30.0s  node1  peer.late  node2 is late']);
  });

  test('keeps all handwritten text when its log is recorded again', () => {
    const again = withExpected(FILE, ['1.0s  node1  new']);
    expect(again).toBe(`${FILE.slice(0, FILE.indexOf('    30.0s'))}     1.0s  node1  new\n`);
    expect(withExpected(again, ['1.0s  node1  new'])).toBe(again);
  });

  test.each([
    [
      simulation('  0s  bot node1', '1s end'),
      'a.scenario:4: unknown keyword "bot"; expected one of: backup, behave, break-sessions, clock,',
    ],
    [
      simulation('  0s  power-off node3', '1s end'),
      'a.scenario:4: unknown node "node3" (node1, node2); usage: power-off NODE',
    ],
    [
      simulation('  0s  device node1 dead', '1s end'),
      '"dead" is not one of ok, slow, fails, hangs, wrong-password, does-nothing, drops-on, refuses-on, reads-on, late, lies, restarts, shares-power',
    ],
    [
      simulation('  0s  cut node1 - node2 on bcn', '1s end'),
      'unknown link "bcn" (sn); usage: cut NODE ->|- NODE [on LINK]',
    ],
    [simulation('  0s  heal it', '1s end'), 'unexpected "it" at the end; usage: heal'],
    [simulation('  0s  pause node1', '1s end'), 'expected "for" at the end; usage: pause NODE for TIME'],
    [
      simulation('  9s  heal', '  8s heal', '10s end'),
      'a.scenario:5: 8s is earlier than the previous line (9s)',
    ],
    [simulation('  soon  heal', '10s end'), 'a line must start with a time such as 500ms or 30s, not "soon"'],
    [simulation('  9s  heal'), 'the scenario has no end; add a line such as "90s end" or "90s repair"'],
    [simulation('  9s  check service db runs nowhere', '10s end'), 'unknown service "db" (web)'],
    [
      simulation('  9s  check node1 is dead', '10s end'),
      '"dead" is not one of member, left, lost, held, fenced, never',
    ],
    [simulation('10s end', 'log'), 'only "expect" may follow the end, but found "log"'],
    ['cluster one.xml\nseed 1\n1s end', 'a.scenario:1: clusters/one.xml does not exist'],
    ['seed 1', 'a.scenario:1: expected "cluster"'],
    ['cluster two.xml\nseed x\n1s end', 'a.scenario:2: invalid seed "x"; expected a number'],
    [
      'cluster inline\n  <cluster name="c" config_version="1"/>\nseed 1\n1s end',
      'a.scenario (cluster):1:1: error: <clusternodes> is missing',
    ],
  ])('with a mistake is rejected with the file, the line and the valid syntax', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});
