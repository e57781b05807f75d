/** The status lists every wait, with its deadline and its end condition. */
import { describe, expect, test } from 'vitest';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import { buildStatus, type StatusInput } from '#src/reporting/status/builder.ts';
import { statusText } from '#src/views/status/text.ts';
import { ledgerOf, nodeEntry, record, view } from '#test/membership/support/samples.ts';
import { entry, NOW, resource } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const FENCE: FenceRecord = {
  node: 2,
  by: 1,
  asked: false,
  lookFirst: false,
  state: 'running',
  method: 'power',
  began: NOW,
  ended: null,
  attempts: 0,
  lastError: '',
  retryAt: null,
  evidence: '',
};

const CALM: StatusInput = {
  version: '0',
  config: clusterConfig({ nodes: 2, services: [{ name: 'web' }] }),
  self: 1,
  now: NOW,
  offFor: () => undefined,
  leaving: false,
  view: view(3, 1, 1, 2),
  quorum: { quorate: true, reason: 'two-node rule, 2 of 2 nodes' },
  ledger: ledgerOf(record('node:1', nodeEntry('member')), record('node:2', nodeEntry('member'))),
  peers: [],
  startUp: { decision: { kind: 'nothing' }, since: NOW - 5_000 },
  devices: { faults: [], wasChecked: () => true },
  warnings: [],
};
const status = (input: Partial<StatusInput>) => buildStatus({ ...CALM, ...input });
const unplaced = (why: string): Partial<StatusInput> => ({
  placement: { delays: new Map([['service:web', { unplaced: why, stop: undefined }]]), left: new Map() },
});
const waits = (input: Partial<StatusInput>) => status(input).waits;

test('a healthy cluster has no waits', () => {
  expect(waits({})).toEqual([]);
});

test('the start of a guest with a liveness check names the check', () => {
  const guest = { ...resource('vm:db'), attributes: { alive: 'agent' } };
  const config = {
    ...CALM.config,
    services: CALM.config.services.map((one) => ({ ...one, resources: [guest] })),
  };
  const ledger = (state: 'starting' | 'started') =>
    ledgerOf(...CALM.ledger.values(), record('service:web', entry(state, { owner: 2 })));
  expect(waits({ config, ledger: ledger('starting') })).toMatchObject([
    { what: 'service:web is booting on node2; waiting for its liveness check (agent)' },
  ]);
  expect(waits({ config, ledger: ledger('started') })).toEqual([]);
});

describe('a node without a view', () => {
  const starting = (decision: StatusInput['startUp']['decision']) => ({
    view: undefined,
    startUp: { ...CALM.startUp, decision },
  });

  test('waits for the missing node until initdead', () => {
    const decision = { kind: 'wait-initdead', missing: [2], timeout: 20_000, alone: true } as const;
    expect(waits(starting({ kind: 'start-up', decision }))).toEqual([
      {
        what: 'waiting for node2 to join; no services are started',
        since: NOW - 5_000,
        until: NOW + 15_000,
        ends: 'node2 joins; or the wait expires and this node continues alone',
      },
    ]);
  });

  test('then waits indefinitely, and shows the command that ends the wait', () => {
    const decision = { kind: 'wait-for-all', missing: [2] } as const;
    const [wait] = waits(starting({ kind: 'start-up', decision }));
    expect(wait).toMatchObject({
      until: null,
      ends: expect.stringContaining('picket confirm-down node2'),
      steps: [
        {
          command: ['picket', 'confirm-down', 'node2'],
          condition: { kind: 'node-is-off', node: 'node2' },
        },
      ],
    });
  });

  test('suggests checking power and cables first if a host does not respond to ping', () => {
    const decision = { kind: 'wait-for-all', missing: [2] } as const;
    const [wait] = waits({ ...starting({ kind: 'start-up', decision }), silent: new Set([2]) });
    expect(wait?.ends).toMatch(/^node2 joins \(power it on, or check its cables .*picket confirm-down node2/);
  });

  test('does not suggest confirm-down for a node that it has just powered on', () => {
    const decision = { kind: 'wait-for-all', missing: [2] } as const;
    const [wait] = waits({ ...starting({ kind: 'start-up', decision }), booting: new Set([2]) });
    expect(wait).toEqual({
      what: expect.any(String),
      since: NOW - 5_000,
      until: null,
      ends: 'node2 joins',
    });
  });

  test('describes several missing nodes in the plural', () => {
    const decision = { kind: 'wait-for-all', missing: [2, 3] } as const;
    const config = clusterConfig({ nodes: 3, services: [] });
    const [wait] = waits({ ...starting({ kind: 'start-up', decision }), config, silent: new Set([2, 3]) });
    expect(wait?.what).toContain('to join: node2 and node3 do not respond to ping: they have lost power');
    expect(wait?.ends).toMatch(/^node2 and node3 join \(power them on, or check their cables/);
  });

  test('shows no node as a member', () => {
    const text = statusText(status({ view: undefined }), { width: 200, palette: palette() });
    expect(text).toMatch(/node1 \(this node\) +joining$/m);
    expect(text).toMatch(/node2 +last known: member$/m);
  });

  test('waits to be admitted', () => {
    expect(waits(starting({ kind: 'join', holders: [2] }))[0]?.what).toBe('joining the cluster with node2');
  });

  test('shows the last known state of services, and none as started', () => {
    const web = entry('started', { since: NOW - 60_000 });
    const ledger = ledgerOf(
      record('node:1', { ...nodeEntry('member'), since: 0 }),
      record('service:web', web),
    );
    const [service] = status({ view: undefined, ledger }).services;
    expect(service).toMatchObject({
      state: 'unknown',
      owner: null,
      lastOwner: 'node1',
      lastKnown: { state: 'started', owner: 'node1', at: NOW - 60_000 },
    });
    const text = statusText(status({ view: undefined, ledger }), { width: 200, palette: palette() });
    expect(text).toMatch(/Services, last known state at \S+ \(none are started while this node waits\)/);
    expect(text).toMatch(/service:web +unknown +\(node1\) .* last known: started on node1/);
  });

  test('is joining', () => {
    expect(status({ view: undefined })).toMatchObject({ state: 'joining', view: null });
    expect(status({ leaving: true }).state).toBe('leaving');
  });
});

test('a service in the error state includes its remedy as steps, on every node', () => {
  const web = entry('error', { owner: 1 });
  const ledger = ledgerOf(record('node:1', nodeEntry('member')), record('service:web', web));
  const nodes = ['node1', 'node2'];
  expect(proposedSteps(status({ ledger }))).toEqual([
    {
      command: ['picket', 'disable', 'service:web'],
      condition: { kind: 'service-is-stopped', service: 'service:web', nodes },
    },
    { command: ['picket', 'enable', 'service:web'] },
  ]);
});

describe('a lost node', () => {
  const lost = (fence?: Partial<FenceRecord>) =>
    ledgerOf(
      record('node:1', nodeEntry('member')),
      record('node:2', { ...nodeEntry('lost'), since: NOW }),
      ...(fence === undefined ? [] : [record('fence:3-2', { ...FENCE, ...fence })]),
    );

  test('blocks all starts, and the reason is shown', () => {
    expect(status({ ledger: lost({}) }).view).toMatchObject({
      quorate: true,
      mayStart: false,
      reason: 'waiting for node2 to be fenced',
    });
  });

  test('is waited for while it is fenced, without a suggestion to confirm it down', () => {
    const [wait, ...others] = waits({ ledger: lost({}), ...unplaced('node2 is lost') });
    expect(wait).toMatchObject({
      since: NOW,
      until: null,
      ends: 'node1 has fenced node2',
    });
    // There is one wait, not one for each blocked service.
    expect(others).toEqual([]);
  });

  test.each([
    ['while the fence is running', {}, true, false],
    ['during a fence delay', { state: 'waiting', retryAt: NOW + 4_000 }, true, false],
    ['while the fence is held back indefinitely', { state: 'waiting' }, true, true],
    ['without quorum', {}, false, true],
    ['after a failed attempt', { state: 'retrying', attempts: 1, retryAt: NOW + 4_000 }, true, true],
  ] as const)(
    'gets confirm-down as a remedy only if fencing is stuck: %s',
    (_, fence, quorate, isOffered) => {
      const shown = status({ ledger: lost(fence), quorum: { quorate, reason: '' } });
      const commands = proposedSteps(shown).map(({ command }) => command.join(' '));
      expect(commands.includes('picket confirm-down node2')).toBe(isOffered);
      expect(statusText(shown, { width: 200, palette: palette() }).includes('confirm-down')).toBe(isOffered);
    },
  );

  test('whose device fails is shown with the reason, the attempts and the next retry', () => {
    const fence = {
      state: 'retrying',
      attempts: 3,
      lastError: 'power/bmc2: login refused',
      retryAt: NOW + 4_000,
    } as const;
    const [wait] = waits({ ledger: lost(fence) });
    expect(wait?.what).toContain('node2 is lost, and fencing failed: on node1, power/bmc2: login refused');
    expect(wait?.ends).toContain('node1 has fenced node2 (failed 3 times so far)');
    expect(wait?.until).toBe(NOW + 4_000);
  });

  test('without a fence method needs an operator', () => {
    const config = clusterConfig({ nodes: 2, services: [], unfenced: [2] });
    const [wait] = waits({ config, ledger: lost({}) });
    expect(wait?.what).toContain('no fence method');
    expect(wait?.ends).toContain('picket confirm-down node2');
  });
});

test('a service that no node can run is shown with the reasons', () => {
  const ledger = ledgerOf(...CALM.ledger.values(), record('service:web', entry('stopped')));
  expect(waits({ ledger, ...unplaced('node1: not eligible') })).toMatchObject([
    { what: 'no node can run service:web: node1: not eligible', since: NOW },
  ]);
});

test('services that were never seen are uninitialized', () => {
  expect(status({}).services).toMatchObject([{ id: 'service:web', state: 'uninitialized', owner: null }]);
});
