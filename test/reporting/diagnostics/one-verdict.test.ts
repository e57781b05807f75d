/** `picket doctor` never reports an error while the status of any member is OK. */

import { readdirSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ControlError } from '#src/api/client-error.ts';
import type { StrayCopy } from '#src/api/types/doctor.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import { examine } from '#src/apps/cli/doctor/command.ts';
import type { Drbd, DrbdProblem, DrbdResource } from '#src/base/ports.ts';
import type { Core } from '#src/cluster/reporter/contract.ts';
import { type Code, condition } from '#src/conditions/catalog.ts';
import { ALL_WAITS, ALL_WARNINGS, classify } from '#src/conditions/full-catalog.ts';
import type { HostFaultCode } from '#src/conditions/host-faults.ts';
import type { Condition } from '#src/conditions/types.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { KeyProblem } from '#src/config/key-file.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { check } from '#src/views/status/check.ts';
import { asked, isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

const MINUTE = 60_000;

/** How node2 differs from a healthy host. */
interface Fault {
  readonly host?: Partial<HostFacts>;
  readonly key?: KeyProblem;
  readonly drbd?: readonly DrbdResource[] | DrbdProblem;
  readonly problems?: readonly ConfigProblem[];
  /** The time that the host check needs. */
  readonly checkMs?: number;
  readonly strays?: readonly StrayCopy[];
  /** A condition that the core does not publish. */
  readonly local?: Condition;
}

const VOLUME = { kind: 'lvm', name: 'vg/a', size: 2 ** 31, refresh: [['lvchange', '--refresh']] } as const;
const BACKING = { resource: 'r0', index: 0, path: '/dev/sdb', sectorSize: 512 };
const PEER = { name: 'node1', peerId: 0, state: 'Connected', peerRole: 'Primary', peerDisks: ['UpToDate'] };
const R0 = { name: 'r0', role: 'Secondary', suspended: [], disks: ['UpToDate'], connections: [PEER] };
const NO_FENCING = {
  severity: 'error',
  area: 'storage',
  check: 'drbd',
  file: 'cluster.xml',
  line: 1,
  column: 1,
  path: '/',
  message: 'DRBD fencing is off',
  hint: 'enable it',
} as const;

/** The type requires a case for each new code. */
const FAULTS: Record<HostFaultCode, Fault & { readonly staysReady?: true; readonly printedAs?: Code }> = {
  'check.unavailable': { drbd: { problem: 'drbdsetup timed out', silent: true } },
  'daemon.not-enabled': {
    host: { unit: { state: 'active', atBoot: false, restarts: 0, since: null } },
    staysReady: true,
  },
  'disk.read-only': {
    host: { disk: { path: '/var/lib/picket', mount: '/', readOnly: true, free: 1, size: 1 } },
  },
  'drbd.disconnected': { drbd: [{ ...R0, connections: [{ ...PEER, state: 'StandAlone' }] }] },
  'drbd.disk-unusable': { drbd: [{ ...R0, disks: ['Diskless'] }] },
  'drbd.io-suspended': { drbd: [{ ...R0, suspended: ['user'] }], printedAs: 'drbd.suspended' },
  'drbd.sector-size': { host: { backingDisks: [{ ...BACKING, sectorSize: 4096 }] } },
  'host.check-failed': { problems: [{ ...NO_FENCING, severity: 'warning', preventsFailover: true }] },
  'key.unusable': { key: { problem: 'no key', summary: 'no key', steps: [] }, staysReady: true },
  'node.has-errors': {
    local: condition('watchdog.plain-file', {}),
    staysReady: true,
    printedAs: 'watchdog.plain-file',
  },
  'service.stray': { strays: [{ service: 'service:web', resources: ['ip:a'] }], staysReady: true },
  'volume.size-differs': { host: { volumes: [{ ...VOLUME, size: 2 ** 30 }] } },
};

/** DRBD's commands are probed only if a service uses DRBD. This one never starts. */
const DB = {
  name: 'db',
  autostart: false,
  resources: [{ ...RESOURCE_DEFAULTS, type: 'drbd', name: 'r0', id: 'drbd:r0' }],
};

async function startPair(...services: ClusterPlan['services']) {
  let fault: Fault = {};
  let inspections = 0;
  /** The host checks in progress, with the time of their end. */
  const slow = new Map<() => void, number>();
  const on = (node: number): Fault => (node === 2 ? fault : {});
  const world = createWorldFrom(
    clusterConfig({ nodes: 2, services: [{ name: 'web' }, ...services] }),
    1,
    undefined,
    {
      hostCheckOf:
        (node) =>
        async (_what, _before, within = 15_000) => {
          const { problems = [], checkMs } = on(node);
          if (checkMs !== undefined)
            await new Promise<void>((done) => slow.set(done, world.now + Math.min(checkMs, within)));
          return problems;
        },
      inspectedOf: (node) => ({
        async inspectHost() {
          inspections += 1;
          return { silent: [], volumes: [VOLUME], backingDisks: [BACKING], ...on(node).host };
        },
        rereadKeys: async () => on(node).key as KeyProblem,
        drbd: { query: async () => on(node).drbd ?? [R0] } as Drbd,
      }),
    },
  );
  onTestFinished(() => world.end());
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  const { daemon } = world.host(2);
  if (daemon === undefined) throw new Error('node2 is down');
  const { observe, act } = daemon.core;
  Object.assign(daemon.core, {
    observe() {
      const list = fault.local?.kind === 'wait' ? 'waits' : 'warnings';
      return { ...observe(), ...(fault.local && { [list]: [fault.local] }) };
    },
    act: async (part, action, args) =>
      action === 'findStrays' ? { strays: fault.strays ?? [], isComplete: true } : act(part, action, args),
  } satisfies Partial<Core>);
  daemon.restartParts();
  await world.run(70_000);
  const statuses = () => [1, 2].map((node) => statusOf(world, node));
  const verdicts = () => statuses().map((status) => check(status).state);
  return {
    world,
    daemon,
    verdicts,
    endSlowChecks() {
      for (const [done, end] of slow) if (world.now >= end) done();
    },
    inspections: () => inspections,
    readiness: () => statuses().map(({ readiness }) => readiness?.state),
    codes: () => statusOf(world, 1).conditions?.map(({ code }) => code),
    set(next: Fault) {
      fault = next;
    },
    async errors(node = 1) {
      const client = { doctor: world.host(node).daemon?.doctor, status: async () => statusOf(world, node) };
      const { report } = await asked(world, examine(client as never, statusOf(world, node), 0));
      return report.findings.flatMap(({ severity, code }) => (severity === 'error' ? code : []));
    },
  };
}

test.each(Object.entries(FAULTS))(
  '%s is in every status when doctor returns, and clears without doctor',
  async (code, fault) => {
    const pair = await startPair();
    for (const node of [1, 2]) {
      pair.set(fault);
      expect(await pair.errors(node)).toEqual([fault.printedAs ?? code]);
      expect(pair.verdicts()).toEqual(['WARNING', 'WARNING']);
      expect(pair.codes()?.filter((one) => one !== 'failover.unknown')).toEqual([code]);
      expect(pair.readiness()).toEqual(Array(2).fill(fault.staysReady ? 'ready' : 'unknown'));
      pair.set({});
      await pair.world.run(20_000);
      expect(pair.verdicts()).toEqual(['OK', 'OK']);
    }
  },
);

test('faults are detected without doctor, and clear in about a minute', async () => {
  const pair = await startPair();
  const codes = [
    'daemon.not-enabled',
    'disk.read-only',
    'drbd.sector-size',
    'volume.size-differs',
    'drbd.disconnected',
    'host.check-failed',
    'key.unusable',
  ] as const;
  const faults = codes.map((code) => FAULTS[code]);
  pair.set(Object.assign({}, ...faults, { host: Object.assign({}, ...faults.map(({ host }) => host)) }));
  pair.world.host(2).jump(3_000);
  await pair.world.run(25 * MINUTE);
  expect(pair.codes()).not.toContain('clock.skew');
  await pair.world.run(6 * MINUTE);
  expect(pair.codes()).toEqual(expect.arrayContaining([...codes]));
  await pair.world.run(2 * MINUTE);
  expect(pair.codes()).toContain('clock.skew');
  pair.world.host(2).jump(-3_000);
  pair.set({});
  await pair.world.run(70_000);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
  const before = pair.inspections();
  pair.set(FAULTS['node.has-errors']);
  await pair.world.run(90_000);
  expect(pair.codes()).toEqual(['node.has-errors']);
  expect(pair.inspections()).toBe(before);
});

test('a finding clears on a host whose check takes longer than doctor waits', async () => {
  const pair = await startPair();
  pair.set(FAULTS['host.check-failed']);
  expect(await pair.errors()).toEqual(['host.check-failed']);
  pair.set({ checkMs: 40_000 });
  for (let second = 0; second < 120; second += 1) await pair.world.run(1_000).then(pair.endSlowChecks);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('blocked DRBD commands end "Failover ready" within four minutes', async () => {
  const pair = await startPair(DB);
  pair.set(FAULTS['check.unavailable']);
  await pair.world.run(4 * MINUTE);
  expect(pair.codes()).toContain('check.unavailable');
  expect(pair.readiness()).toEqual(['unknown', 'unknown']);
  pair.set({});
  await pair.world.run(80_000);
  expect(pair.codes()).not.toContain('check.unavailable');
  // The core's warning about the resource lasts until its next complete reading.
  await pair.world.run(MINUTE);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('a failing drbdsetup is no fault if no service uses DRBD', async () => {
  const pair = await startPair();
  pair.set({ drbd: { problem: 'drbdsetup status failed' } });
  await pair.world.run(4 * MINUTE);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('an error that a member does not publish reaches its peer without waiting for the next poll', async () => {
  const pair = await startPair();
  for (const duration of [0, 170_000]) {
    pair.set(FAULTS['node.has-errors']);
    await pair.world.run(25_000);
    expect(pair.verdicts()).toEqual(['WARNING', 'WARNING']);
    await pair.world.run(duration);
    pair.set({});
    await pair.world.run(11_000);
    expect(pair.verdicts()).toEqual(['OK', 'OK']);
  }
});

test('neither a timeout nor a restart of the reporter clears a fault, but doctor does after the repair', async () => {
  const pair = await startPair();
  pair.set(FAULTS['host.check-failed']);
  await pair.errors();
  pair.set({ problems: [{ ...NO_FENCING, severity: 'warning', timedOut: true, unfinished: ['drbd'] }] });
  pair.daemon.restartParts();
  await pair.world.run(MINUTE);
  expect(pair.codes()).toContain('host.check-failed');
  pair.set({});
  expect(await pair.errors()).toEqual([]);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('a program that always times out keeps only the findings of its own check', async () => {
  const pair = await startPair();
  const hung = {
    ...NO_FENCING,
    severity: 'warning',
    check: 'unit',
    timedOut: true,
    unfinished: ['unit'],
  } as const;
  const silent = { silent: ['timed out'], silentAreas: ['storage'] } as const;
  pair.set({ problems: [NO_FENCING, hung], host: { ...FAULTS['daemon.not-enabled'].host, ...silent } });
  await pair.errors();
  expect(pair.codes()).toEqual(expect.arrayContaining(['host.check-failed', 'daemon.not-enabled']));
  pair.set({ problems: [hung], host: silent });
  await pair.world.run(MINUTE);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test.each<[string, Fault]>([
  ['a busy host', FAULTS['check.unavailable']],
  [
    'a resync',
    {
      drbd: [
        {
          ...R0,
          disks: ['Inconsistent'],
          connections: [{ ...PEER, resyncs: [{ state: 'SyncTarget', done: 5 }] }],
        },
      ],
    },
  ],
  [
    'an unused DRBD resource',
    { drbd: [{ ...R0, connections: [{ ...PEER, state: 'Connecting', peerRole: 'Unknown' }] }] },
  ],
])('%s raises no condition', async (_, fault) => {
  const pair = await startPair();
  pair.set(fault);
  pair.daemon.restartParts();
  await pair.world.run(2 * MINUTE);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('a member whose reporter has failed is an error in every view', async () => {
  const pair = await startPair();
  pair.daemon.breakParts(['diagnostics']);
  expect(await pair.errors()).not.toEqual([]);
  expect(pair.verdicts()).not.toContain('OK');
});

test('no warning or wait of one member is an error in doctor while a status is OK', async () => {
  const pair = await startPair();
  const codes = Object.keys({ ...ALL_WARNINGS, ...ALL_WAITS }) as Code[];
  const failing: Code[] = [];
  for (const code of codes) {
    // A condition only becomes more severe with age.
    pair.set({ local: { ...classify(code), node: 'node2', text: code, steps: [], since: 0 } });
    if ((await pair.errors()).length === 0) continue;
    failing.push(code);
    expect(pair.verdicts(), code).not.toContain('OK');
  }
  expect(failing.length).toBeGreaterThan(codes.length / 2);
});

test('a small clock difference is in every status from doctor until its repair', async () => {
  const pair = await startPair();
  for (const repair of [() => pair.world.run(70_000), () => pair.errors(2)]) {
    pair.world.host(2).jump(3_000);
    expect(await pair.errors()).toEqual(['clock.skew']);
    expect(pair.verdicts()).toEqual(['WARNING', 'WARNING']);
    await pair.world.run(2 * MINUTE);
    expect(pair.codes()).toEqual(['clock.skew']);
    pair.world.host(2).jump(-3_000);
    await repair();
    expect(pair.verdicts()).toEqual(['OK', 'OK']);
  }
});

test('checks that time out make the report incomplete, but are no errors while the status is OK', async () => {
  const pair = await startPair();
  const healthy = statusOf(pair.world, 1);
  const status = { ...healthy, services: healthy.services.map((one) => ({ ...one, hasGuest: true })) };
  const late = { look: () => Promise.reject(new ControlError('timeout', 'timed out')) };
  const client = { doctor: pair.world.host(1).daemon?.doctor, status: async () => healthy };
  const collected = await asked(pair.world, client.doctor?.look());
  const doctor = { look: async () => ({ ...collected, guests: 1 }) };
  const { report } = await examine(
    { ...client, doctor, withTimeout: () => ({ guests: late }) } as never,
    status as never,
    0,
  );
  expect(report.isIncomplete).toBe(true);
  expect(report.findings.filter(({ area }) => area === 'guests')).toMatchObject([{ severity: 'warning' }]);
});

test('a long migration is no error', async () => {
  const pair = await startPair();
  const since = statusOf(pair.world, 2).at - 30 * MINUTE;
  pair.set({ local: { ...classify('migration.running'), text: 'migrating', steps: [], since } });
  expect(await pair.errors()).toEqual([]);
  expect(pair.verdicts()).toEqual(['OK', 'OK']);
});

test('the views of doctor take the severity of an error from a condition', () => {
  const deciding = [...readdirSync('src/views/doctor'), '../../apps/cli/doctor/command.ts'].filter((name) =>
    /(?<![=!]== )'error'/.test(readFileSync(`src/views/doctor/${name}`, 'utf8')),
  );
  expect(deciding).toEqual(['finding.ts']);
});
