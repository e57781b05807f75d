/** The failover times in `picket status --timing` match the simulated cluster, and doctor shows how to shorten them. */
import { expect, test } from 'vitest';
import type { FailureKind } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { expectedFailovers } from '#src/reporting/status/failover-times.ts';
import { speedups } from '#src/reporting/status/speedups.ts';
import { createSimulatedCluster } from '#src/sim/whatif/cluster.ts';
import type { Happening } from '#src/sim/whatif/event.ts';
import { happen } from '#src/sim/whatif/happen.ts';
import { bringUp } from '#src/sim/whatif/today.ts';
import { usualTimes } from '#src/sim/whatif/usual-times.ts';
import { failoverTimeNotes } from '#src/views/doctor/failover-time.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import { clusterXml, read, type Written } from './support.ts';

const FAST = '';
const SLOW = 'fast_failover="no" keepalive="1s"';
const TIMER = '<bmc_timer/>';
const BMC = (node: number): string => `<method name="ipmi"><device name="bmc${node}"/></method>`;
const PDU: Written = {
  fence: (node) => `${BMC(node)}<method name="pdu"><device name="pdu" port="${node}"/></method>`,
  devices: '<fencedevice name="pdu" agent="fence_apc" ip="192.168.9.9" username="a" password="b"/>',
};

function cluster(heartbeat: string, written: Written = {}, agent = 'fence_ipmi'): ClusterConfig {
  const xml = clusterXml({ rm: '', ...written });
  return read(xml.replace('<heartbeat ', `<heartbeat ${heartbeat} `).replaceAll('fence_ipmilan', agent));
}

const CLUSTERS = {
  old: cluster(SLOW),
  'old with a timer': cluster(SLOW, { more: TIMER }),
  fast: cluster(FAST),
  new: cluster(FAST, { more: TIMER }),
  watchdog: cluster(FAST, { more: '<watchdog timeout="60s"/>' }),
  delayed: cluster(FAST, { more: `${TIMER}<fence_daemon post_fail_delay="4s"/>` }),
  three: cluster(FAST, { nodes: 3, more: TIMER }),
  'three delayed': cluster(FAST, { nodes: 3, more: `${TIMER}<fence_daemon post_fail_delay="4s"/>` }),
  witness: cluster(FAST, { more: `${TIMER}<witness address="10.0.0.9"/>` }),
  'witness without evidence': cluster(FAST, { more: '<witness address="10.0.0.9"/>' }),
  self: cluster(FAST, {
    nodes: 3,
    more: '<watchdog timeout="10s"/>',
    fence: (node) => `${BMC(node)}<method name="self"/>`,
  }),
  lease: cluster(FAST, {
    more: '<watchdog timeout="5s" lease="8s"/><witness address="10.0.0.9"/><cman no_quorum_policy="stop"/>',
    fence: (node) => `${BMC(node)}<method name="self"/>`,
  }),
  pdu: cluster(FAST, PDU),
  'external pdu': cluster(SLOW, PDU, 'fence_ipmilan'),
};

const EVENTS = {
  'power-off': 'power-off',
  'kernel-crash': 'crash',
  'daemon-hang': 'daemon-ends',
  'links-down': 'cut',
  'power-loss': 'unplug',
} as const satisfies Record<FailureKind, Happening['kind']>;

/** Without services, node 1 has the higher fencing priority, so its failure takes longer. */
test.each<[keyof typeof CLUSTERS, FailureKind, number]>([
  ['old', 'power-off', 1],
  ['old', 'kernel-crash', 2],
  ['old with a timer', 'kernel-crash', 1],
  ['fast', 'kernel-crash', 1],
  ['new', 'power-off', 1],
  ['new', 'kernel-crash', 1],
  ['new', 'kernel-crash', 2],
  ['new', 'daemon-hang', 1],
  ['new', 'links-down', 1],
  ['new', 'power-loss', 1],
  ['delayed', 'kernel-crash', 1],
  ['delayed', 'power-off', 1],
  ['external pdu', 'power-loss', 2],
  ['three delayed', 'power-off', 1],
  ['three delayed', 'kernel-crash', 1],
  ['three', 'kernel-crash', 1],
  ['witness', 'power-off', 1],
  ['witness', 'power-off', 2],
  ['witness', 'kernel-crash', 1],
  ['witness without evidence', 'kernel-crash', 1],
  ['witness', 'links-down', 1],
  ['self', 'power-loss', 1],
  ['lease', 'power-loss', 1],
  ['lease', 'daemon-hang', 1],
  ['pdu', 'power-loss', 2],
])('%s: %s of node %i', async (name, kind, node) => {
  const config = CLUSTERS[name];
  const simulated = createSimulatedCluster(config, usualTimes([], new Map()));
  const { world, heard } = simulated;
  try {
    await bringUp(simulated, undefined, undefined);
    simulated.begin();
    await world.run(15_000);
    const survivor = world.host(node === 1 ? 2 : 1);
    const ledger = toLedger(readLedger(survivor.disk)?.records ?? []);
    const fed = survivor.daemon?.status().timing?.failover ?? [];
    const feedsBmc = (id: number): boolean => fed[id - 1]?.bmcWatchdog !== 'no';
    const { failures } = expectedFailovers({ config, ledger, feedsBmc })[node - 1] ?? {};
    const expected = failures?.find((one) => one.kind === kind)?.time ?? undefined;
    const began = world.now;
    happen(simulated, { kind: EVENTS[kind], node }, () => {});
    await world.run((expected?.total ?? 30_000) + 5_000);
    const after = (event: string): number | undefined => {
      const found = heard.find(
        (one) => one.at >= began && one.by === survivor.name && one.event.name === event,
      );
      return found && found.at - began;
    };
    if (expected === undefined) return expect(after('node.fenced')).toBeUndefined();
    // The simulated devices power off in 3 s, while the estimate assumes 5 s until a fence has been measured.
    const total = expected.total - (expected.fence >= 5_000 ? 2_000 : 0);
    const tolerance = config.heartbeat.keepalive + 1_000;
    expect(Math.abs((after('peer.dead') ?? Infinity) - expected.detect)).toBeLessThan(
      config.heartbeat.keepalive + 200,
    );
    expect(Math.abs((after('node.fenced') ?? Infinity) - total)).toBeLessThan(tolerance);
  } finally {
    world.end();
  }
});

function notesOf(config: ClusterConfig, isFed: boolean): readonly string[] {
  const timing = { speedups: speedups({ config, ledger: new Map(), feedsBmc: () => isFed }) };
  return failoverTimeNotes({ timing } as StatusDocument).map(({ text }) => text);
}

test('doctor shows the gain of each change for an older file', () => {
  expect(notesOf(cluster('', {}, 'fence_ipmilan'), false)).toEqual([
    expect.stringMatching(
      /^The fence agent of node1 and node2 .* crash would take 6\.9 s instead of 2\d\.\d s$/,
    ),
    expect.stringMatching(/^The BMC timer of node1 and node2 .* crash would take 6\.9 s/),
  ]);
});

test('doctor suggests nothing that is in use or unavailable', () => {
  expect(notesOf(CLUSTERS.new, true)).toEqual([]);
  expect(notesOf(cluster(FAST, {}, 'fence_virsh'), false)).toEqual([]);
});

test('doctor shows the conversion only for a BMC timer that is the watchdog', () => {
  const notes = (config: ClusterConfig, isInBmc: boolean) => {
    const failover = expectedFailovers({
      config,
      ledger: new Map(),
      feedsBmc: () => false,
      bmcResets: () => isInBmc,
    });
    return failoverTimeNotes({ timing: { failover } } as StatusDocument);
  };
  expect(notes(CLUSTERS.watchdog, true)).toMatchObject([
    { nodes: ['node1', 'node2'], remedies: [expect.stringContaining('<bmc_timer/>')] },
  ]);
  expect(notes(CLUSTERS.watchdog, false)).toEqual([]);
  expect(notes(CLUSTERS.new, true)).toEqual([]);
});
