/** Hardware warnings. The files have the format of the kernel's drivers/md/md.c. */

import { describe, expect, test } from 'vitest';
import { parseInterfaces } from '#src/base/interfaces.ts';
import { createSensorWatch } from '#src/cluster/health/hardware-sensors.ts';
import { publishedByPeers } from '#src/cluster/health/published-warnings.ts';
import { OWN_WARNINGS } from '#src/cluster/ledger/warning-records.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import type { SensorFault } from '#src/fencing/drivers/driver.ts';
import type { Ledger, View } from '#src/membership/types.ts';
import { createHardwareWatch } from '#src/reporting/hardware/part.ts';
import { createRaidParser } from '#src/reporting/hardware/raid.ts';
import { relayed } from '#src/reporting/status/relayed-warning.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, eventsOf, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { realPorts } from '#test/fencing/support/world.ts';
import { fakeContext } from '#test/reporting/fake-context.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

function mdstat(members: string, counts: string, sync?: string, metadata = '1.2'): string {
  return `Personalities : [raid1] [raid6] [raid5] [raid4] [raid0] 
md127 : inactive sdf[1](S) sde[0](S)
      10402 blocks super external:imsm
       
md1 : ${members}
      976630464 blocks super ${metadata} ${counts}
      ${sync === undefined ? '' : `${sync}\n      `}bitmap: 2/8 pages [8KB], 65536KB chunk

md0 : active raid1 sdb2[1] sda2[0]
      523264 blocks super 1.2 [2/2] [UU]
      
unused devices: <none>
`;
}

const syncing = (action: string, percent: number): string =>
  `[=>...................]  ${action} =${percent.toFixed(1).padStart(5)}% (83013589/976630464) finish=74.4min speed=200000K/sec`;
const PAIR = 'active raid1 sdb1[1] sda1[0]';
const HEALTHY = mdstat(PAIR, '[2/2] [UU]');
const FAILED = mdstat('active raid1 sdb1[1](F) sda1[0]', '[2/1] [U_]');
const PULLED = mdstat('active (auto-read-only) raid1 sda1[0]', '[2/1] [U_]');
const rebuilding = (percent: number): string => mdstat(PAIR, '[2/1] [U_]', syncing('recovery', percent));

describe('/proc/mdstat', () => {
  test.each([
    ['a healthy array', HEALTHY],
    ['a routine check', mdstat(PAIR, '[2/2] [UU]', syncing('check', 8.5))],
    ['a resync after a crash', mdstat(PAIR, '[2/2] [UU]', syncing('resync', 8.5))],
    ['a delayed check', mdstat(PAIR, '[2/2] [UU]', '\tresync=DELAYED')],
    ['a spare', mdstat(`${PAIR} sdc1[2](S)`, '[2/2] [UU]')],
    ['RAID 0', mdstat('active raid0 sdb1[1] sda1[0]', '512k chunks')],
    ['a kernel without md', ''],
  ])('%s is not a fault', (_, text) => {
    expect(createRaidParser()(text)).toEqual([]);
  });

  test.each([
    [FAILED, { problem: 'md1 is degraded (1 of 2 members working; sdb1 failed)', state: 'replace' }],
    [PULLED, { problem: 'md1 is degraded (1 of 2 members working; the array contains only sda1)' }],
    [rebuilding(38.5), { state: 'rebuilding', percent: 30 }],
    [mdstat(PAIR, '[2/1] [U_]', '\tresync=DELAYED'), { state: 'rebuilding', percent: undefined }],
    [
      mdstat(`${PAIR} nvme0n1p1[2](W)(F)`, '[2/2] [UU]'),
      { problem: 'md1 has a failed disk (nvme0n1p1 failed)' },
    ],
    [
      mdstat(
        'active raid6 sdc[4] sdb[1] sda[0]',
        'level 6, 512k chunk, algorithm 2 [4/2] [UU__]',
        syncing('recovery', 5),
      ),
      { state: 'replace', percent: 0 },
    ],
    [mdstat('broken raid0 sdb1[1] sda1[0]', '512k chunks'), { problem: 'md1 has failed', state: 'failed' }],
    [mdstat('active raid1 sde[0]', '[2/1] [U_]', undefined, 'external:/md127/0'), { container: 'md127' }],
  ])('fault %#', (text, fault) => {
    expect(createRaidParser()(text)).toMatchObject([{ name: 'md1', ...fault }]);
  });

  test.each([
    ['was working', HEALTHY],
    ['had already failed at the first reading', FAILED],
  ])('names a member that has disappeared, and %s', (_, first) => {
    const parse = createRaidParser();
    parse(first);
    expect(parse(PULLED)[0]?.problem).toBe('md1 is degraded (1 of 2 members working; sdb1 missing)');
  });
});

describe('in a cluster', () => {
  const plan = { nodes: 2, services: [{ name: 'web' }, { name: 'db' }] };
  const put = (world: World, path: string, text: string): void =>
    world.host(2).disk.put(path, new TextEncoder().encode(text));
  const warnings = (world: World) => [1, 2].map((node) => statusOf(world, node).warnings);
  const events = (world: World) =>
    eventsOf(world, 2).flatMap(({ name, message }) => (name.startsWith('hardware.') ? message : []));

  test('both nodes show a failed disk until the array is rebuilt, and no service moves', async () => {
    const world = await runningCluster(plan);
    put(world, '/proc/mdstat', FAILED);
    await world.run(20_000);
    const text =
      'node2 has a RAID fault: md1 is degraded (1 of 2 members working; sdb1 failed). Run on node2: mdadm /dev/md1 --remove failed. Then replace the disk, partition it like the others, and run on node2: mdadm /dev/md1 --add /dev/NEW; or if this is intended, add "md1" to the ignore_hardware attribute of <clusternode name="node2">, using picket config edit';
    expect(warnings(world)).toEqual([[text], [text]]);
    const since = statusOf(world, 1).conditions?.[0]?.since;
    for (const percent of [30.1, 39.9]) {
      put(world, '/proc/mdstat', rebuilding(percent));
      await world.run(20_000);
      expect(statusOf(world, 1).conditions).toMatchObject([
        {
          code: 'hardware.raid',
          since,
          cause: 'md1 is degraded (1 of 2 members working); the rebuild is 30% complete',
        },
      ]);
    }
    put(world, '/proc/mdstat', HEALTHY);
    await world.run(20_000);
    expect(warnings(world)).toEqual([[], []]);
    expect(events(world)).toHaveLength(3);
    expect(events(world).at(-1)).toBe('the fault of md1 on node2 has cleared');
    expect(world.services.starts).toHaveLength(2);
  });

  test('a restart of the reporter neither repeats nor forgets a fault', async () => {
    const world = await runningCluster(plan);
    put(world, '/proc/mdstat', FAILED);
    await world.run(20_000);
    const before = warnings(world);
    world.host(2).daemon?.restartParts();
    expect(warnings(world)).toEqual(before);
    await world.run(20_000);
    expect(events(world)).toHaveLength(1);
  });

  test('no remedy writes to an array on a logical volume', async () => {
    const world = await runningCluster(plan);
    put(world, '/sys/class/block/dm-3/dm/uuid', 'LVM-abc\n');
    put(world, '/proc/mdstat', mdstat('active raid1 dm-3[0] dm-4[1](F)', '[2/1] [U_]'));
    await world.run(20_000);
    expect(warnings(world).join()).toContain('mdadm --stop /dev/md1');
    expect(warnings(world).join()).not.toMatch(/--add|--remove/);
  });

  test('both nodes show a bond member that is down, until it is ignored', async () => {
    const world = await runningCluster(plan);
    for (const [index, state] of ['UP', 'DOWN', 'GOING_BACK'].entries()) {
      const linkinfo = { info_slave_kind: 'bond', info_slave_data: { mii_status: state } };
      const entry = { ifname: `eth${index}`, flags: ['UP'], addr_info: [], master: 'bond0', linkinfo };
      for (const one of parseInterfaces(JSON.stringify([entry]))) world.bridges.override(2, one.name, one);
    }
    await world.run(20_000);
    for (const node of [1, 2])
      expect(statusOf(world, node).conditions).toMatchObject([
        { code: 'hardware.bond', node: 'node2', cause: 'eth1 in bond0 is down (2 of 3 links working)' },
      ]);
    const config = clusterConfig(plan);
    const nodes = config.nodes.map((node) => ({ ...node, ignoreHardware: node.id === 2 ? ['eth1'] : [] }));
    const text = configText({ ...config, version: 2, nodes });
    await asked(world, world.host(1).daemon?.config.push({ text, who: 'root', why: '' }));
    await world.run(10_000);
    expect(warnings(world)).toEqual([[], []]);
  });
});

describe('sensors', () => {
  const NO_POWER: SensorFault = { kind: 'power', name: 'PS2 Status', problem: 'lost input power' };
  const NOT_REDUNDANT: SensorFault = { kind: 'power', name: 'PS Redundancy', problem: 'lost redundancy' };

  function stage() {
    const timeline = createTimeline();
    const config = clusterConfig({ nodes: 2, services: [] });
    const state = {
      faults: [] as readonly SensorFault[] | undefined,
      isUp: true,
      wouldFence: true,
      isOpen: false,
      readings: 0,
      deviceChecks: 0,
      events: [] as string[],
    };
    const reader = {
      async read() {
        state.readings += 1;
        state.isOpen = true;
        return state.faults;
      },
      close() {
        state.isOpen = false;
      },
    };
    const { context } = fakeContext([], () => '');
    const copy = { sensors: new Map() };
    const part = createHardwareWatch({
      ...context,
      state: copy as unknown as CoreState,
      config: () => config,
      emit: ({ name }) => void state.events.push(name),
    });
    const sensors = createSensorWatch(
      {
        self: 1,
        config: () => config,
        wouldFence: () => state.wouldFence,
        mayRead: () => state.isUp,
        checkDevices() {
          state.deviceChecks += 1;
        },
        openReader: () => ({ label: 'ipmi', reader }),
        ports: { ...realPorts(), clock: createClock(timeline, 0, { over: false }) },
      },
      (node, faults) => {
        copy.sensors = new Map(faults && [[node, faults]]);
        part.follow?.();
      },
    );
    sensors.start();
    const watch = { follow: sensors.follow, warnings: () => part.warnings?.() ?? [] };
    return { config, state, watch, run: (ms: number) => timeline.run(ms, () => {}) };
  }

  test('a fault right after a reading is shown within 30 s, and names the same node everywhere', async () => {
    const { config, state, watch, run } = stage();
    await run(25_000);
    state.faults = [NO_POWER, NOT_REDUNDANT];
    await run(30_000);
    const [own] = watch.warnings();
    expect(own?.summary).toBe(
      'node2 has a power supply fault: sensor "PS2 Status" reports lost input power, sensor "PS Redundancy" reports lost redundancy',
    );
    const ledger = new Map([
      [OWN_WARNINGS.key(1), { value: { warnings: watch.warnings() } }],
    ]) as unknown as Ledger;
    const view = { members: [{ id: 1 }, { id: 2 }] } as unknown as View;
    expect(publishedByPeers({ config, self: 2, view, ledger }).map(relayed)).toMatchObject([
      { code: 'hardware.power', node: 'node2', text: own?.text, cause: own?.cause },
    ]);
    state.faults = [];
    await run(30_000);
    expect(watch.warnings()).toEqual([]);
    expect(state.events).toEqual(['hardware.fault', 'hardware.fault', 'hardware.ok', 'hardware.ok']);
  });

  test('a single wrong reading is ignored', async () => {
    const { state, run } = stage();
    state.faults = [NO_POWER];
    await run(25_000);
    state.faults = [];
    await run(60_000);
    expect(state.events).toEqual([]);
  });

  test('a fault outlasts inconclusive readings, and is never reported as cleared by them', async () => {
    const { state, watch, run } = stage();
    state.faults = [NO_POWER];
    await run(30_000);
    state.faults = undefined;
    await run(5 * 60_000);
    expect(watch.warnings()).toHaveLength(1);
    await run(6 * 60_000);
    expect([watch.warnings(), state.events]).toEqual([[], ['hardware.fault']]);
  });

  test('a BMC that stops responding gets one fence device check within 25 s', async () => {
    const { state, run } = stage();
    await run(50_000);
    expect(state.deviceChecks).toBe(0);
    state.faults = undefined;
    await run(25_000);
    expect(state.deviceChecks).toBe(1);
    await run(5 * 60_000);
    expect(state.deviceChecks).toBe(1);
  });

  test.each(['isUp', 'wouldFence'] as const)('the session is closed as soon as %s is false', async (name) => {
    const { state, watch, run } = stage();
    await run(25_000);
    expect(state.isOpen).toBe(true);
    state[name] = false;
    watch.follow();
    expect(state.isOpen).toBe(false);
    await run(60_000);
    expect(state.readings).toBe(1);
  });
});
