/** How a node that is recorded as off halts each kind of service, until it reboots. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { createContainment } from '#src/cluster/fencing/containment.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { TreeResult } from '#src/resources/node/local-types.ts';
import type { LocalState } from '#src/resources/service-entry.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';

const service = (name: string, ...types: string[]) => ({
  name,
  id: name,
  resources: types.map((type) => ({ ...RESOURCE_DEFAULTS, type, name, id: `${type}:${name}` })),
});
const [GUEST, WEB] = [service('guest', 'vm'), service('web', 'script')];
const INSTANCE = { ...service('storage', 'script'), only: 1 };

function daemon(
  services: ClusterPlan['services'],
  { disk = new Map<string, Uint8Array>(), boot = 'a', hasLeft = false } = {},
) {
  const clock = manualClock();
  const config = clusterConfig({ nodes: 2, services });
  const host = { fails: false, hasBegun: true, startedAt: 0 };
  const states = new Map<string, LocalState>();
  const commands: string[] = [];
  const effects: string[] = [];
  async function control(id: string, action: string): Promise<TreeResult> {
    commands.push(`${action} ${id}`);
    await Promise.resolve();
    if (host.fails) return { ok: false, reason: 'timeout', dropped: false };
    if (action === 'stop') states.set(id, 'stopped');
    return { ok: true };
  }
  const containment = createContainment({
    clock,
    config: () => config,
    log: SILENT,
    nodeName: (id) => `node${id}`,
    emit: ({ name }) => void effects.push(name),
    membership: () => ({
      state: hasLeft ? 'left' : 'member',
      contain: () => void effects.push('join no view'),
    }),
    node: {
      agents,
      self: { name: 'node1' },
      runDirectory: '/run',
      incarnation: { boot, count: 1 },
      ports: {
        files: {
          read: async (path) => disk.get(path),
          writeDurably: async (path, data) => void disk.set(path, data),
          remove: async (path) => void disk.delete(path),
        },
      },
    },
    local: {
      control,
      stop: (id) => control(id, 'stop'),
      localState: (id) => states.get(id) ?? 'running',
      hasBegun: () => host.hasBegun,
      startedAt: () => host.startedAt,
      setFrozen: (id, isFrozen) => void effects.push(`${isFrozen ? 'freeze' : 'thaw'} ${id}`),
      breakOff: (id) => void effects.push(`abort ${id}`),
      dropQueued: () => void effects.push('drop queued'),
    },
  });
  /** Returns the commands since the previous call. */
  async function after(seconds: number): Promise<readonly string[]> {
    await setImmediate();
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await setImmediate();
    }
    return commands.splice(0);
  }
  return { ...containment, disk, host, states, effects, after };
}

function contained(services: ClusterPlan['services'], fails = false): ReturnType<typeof daemon> {
  const node = daemon(services);
  node.host.fails = fails;
  node.start();
  node.contain(2);
  return node;
}

test.each<[string, ClusterPlan['services'], readonly string[], readonly string[]]>([
  ['a guest is paused repeatedly', [GUEST], ['pause guest'], ['pause guest']],
  ['another service is stopped', [WEB], ['stop web'], []],
  ['an empty service is stopped', [service('empty')], ['stop empty'], []],
  [
    'a guest with other resources is paused first',
    [service('db', 'drbd', 'vm')],
    ['pause db', 'stop db'],
    [],
  ],
  [
    'an instance keeps running',
    [INSTANCE, { ...GUEST, depend: ['storage'] }],
    ['pause guest'],
    ['pause guest'],
  ],
  [
    'a dependent guest stops first',
    [WEB, { ...GUEST, depend: ['web'] }],
    ['pause guest', 'stop guest'],
    ['stop web'],
  ],
  [
    'a soft dependency is ignored',
    [WEB, { ...GUEST, depend: ['web'], dependMode: 'soft' }],
    ['stop web', 'pause guest'],
    ['pause guest'],
  ],
])('%s', async (_, services, immediately, later) => {
  const { after } = contained(services);
  expect([await after(0), await after(1)]).toEqual([immediately, later]);
});

test('the containment begins once, cancels other work, and covers only the services that can move', () => {
  const node = contained([GUEST, WEB, INSTANCE]);
  node.contain(3);
  node.report(2, 1);
  expect(node.effects).toEqual([
    'join no view',
    'drop queued',
    'freeze guest',
    'abort guest',
    'freeze web',
    'abort web',
    'fence.recorded-off',
  ]);
  expect(['guest', 'storage'].map(node.covers)).toEqual([true, false]);
  expect(node.warnings()).toMatchObject([
    { code: 'fence.recorded-off', text: expect.stringContaining('node2') },
  ]);
});

test.each([
  ['continues after a daemon restart', 'a', true],
  ['ends with a reboot', 'b', false],
])('the containment %s', async (_, boot, continues) => {
  const next = daemon([GUEST], { disk: contained([GUEST]).disk, boot });
  await next.begin();
  expect([next.effects.includes('join no view'), next.covers('guest')]).toEqual([continues, continues]);
  next.start();
  expect(await next.after(0)).toEqual(continues ? ['pause guest'] : []);
});

test.each([
  [{ by: 2, since: 1 }, true],
  [{ by: 2 }, false],
  [{ since: 1 }, false],
])('whether the stored note %j is valid', async (note, isValid) => {
  const node = daemon([GUEST]);
  node.disk.set('/run/contained.json', Buffer.from(JSON.stringify({ boot: 'a', ...note })));
  await node.begin();
  expect(node.covers('guest')).toBe(isValid);
});

test('commands are sent only between the start and the stop of the daemon', async () => {
  const node = daemon([GUEST]);
  node.contain(2);
  expect(await node.after(1)).toEqual([]);
  node.start();
  node.stop();
  expect(await node.after(3)).toEqual(['pause guest']);
});

test('a node that has left is not contained', () => {
  const node = daemon([GUEST], { hasLeft: true });
  node.contain(2);
  expect([node.effects, node.warnings()]).toEqual([[], []]);
});

test.each([
  ['paused', GUEST, 5],
  ['stopped', WEB, 1],
])('a service that cannot be %s is reported and retried', async (verb, one, attempts) => {
  const node = contained([one], true);
  expect(await node.after(4)).toHaveLength(attempts);
  expect(node.warnings()[0]?.text).toContain(`${verb} (timeout)`);
  node.host.fails = false;
  await node.after(2);
  expect(node.warnings()[0]?.text).not.toContain('timeout');
});

test.each<
  [LocalState, hasBegun: boolean, startedAt: number, mayRun: boolean, isActive: boolean, isInherited: boolean]
>([
  ['stopped', true, -Infinity, false, false, false],
  ['may-run', false, -Infinity, true, false, false],
  ['may-run', true, 5, true, true, false],
  ['running', true, 5, true, true, false],
  ['running', false, -Infinity, true, true, true],
])(
  'the evidence from a service in state %s (started here: %s)',
  (state, hasBegun, startedAt, ...expected) => {
    const node = daemon([GUEST, INSTANCE]);
    node.states.set('guest', 'stopped').set('storage', state);
    Object.assign(node.host, { hasBegun, startedAt });
    expect([node.mayRunServices(), node.hasActiveServices(), node.runsInheritedServices()]).toEqual(expected);
  },
);

test.each<[string, (node: ReturnType<typeof daemon>) => unknown]>([
  ['stopped', ({ states }) => states.set('guest', 'stopped')],
  ['restarted', ({ host }) => Object.assign(host, { startedAt: 10 })],
])('a service that ran twice is reported once, until it is %s', (_, change) => {
  const node = daemon([GUEST, WEB]);
  node.states.set('web', 'stopped');
  node.report(2, 10);
  node.report(2, 10);
  node.states.set('web', 'may-run');
  expect([node.effects, node.warnings()]).toMatchObject([['fence.ran-twice'], [{ code: 'fence.ran-twice' }]]);
  change(node);
  expect(node.warnings()).toEqual([]);
});
