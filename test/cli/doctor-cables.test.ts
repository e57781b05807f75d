/** `picket doctor` reports a pulled cable of the reference pair once, and does not blame a firewall or a BMC for it. */
import { expect, onTestFinished, test } from 'vitest';
import type { PortReport } from '#src/api/types/doctor.ts';
import type { PortTest } from '#src/api/types/shared-status.ts';
import type { DrbdResource } from '#src/base/ports.ts';
import type { Finding } from '#src/conditions/findings.ts';
import { withCablesFirst } from '#src/views/doctor/cables.ts';
import { clusterFindings } from '#src/views/doctor/cluster.ts';
import { portFindings } from '#src/views/doctor/ports.ts';
import { drbdFindings } from '#src/views/doctor/storage.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE, CABLE, NODES } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

const DRBD = {
  from: 'node1',
  to: 'node2',
  purpose: 'drbd',
  resource: 'guest1',
  address: '10.30.0.2',
  port: 7789,
} as const;
const MIGRATION = {
  from: 'node1',
  to: 'node2',
  purpose: 'migration',
  port: 16_509,
  result: 'refused',
} as const;

async function startedPair(): Promise<Pair> {
  const pair = createPair(AS_IN_THE_GUIDE, 1);
  onTestFinished(() => pair.world.end());
  await pair.start();
  return pair;
}

/** The simulator has no TCP ports, so their results are given. */
function doctor(
  { world }: Pair,
  tests: readonly PortTest[],
  more: readonly Finding[] = [],
): readonly string[] {
  const [status, all] = [statusOf(world, 1), NODES.map((node) => statusOf(world, node))];
  const ports: PortReport = { tests, tooOld: [] };
  const found = [...more, ...clusterFindings(status, all, ports), ...portFindings(ports)];
  return withCablesFirst(found, status, all, ports)
    .map(({ text }) => text)
    .filter((text) => !text.includes('never been tested'));
}

function copy(disk: string): readonly Finding[] {
  const connections = [{ name: 'peer', peerId: 1, state: 'Connecting', peerRole: 'Unknown', peerDisks: [] }];
  const resource: DrbdResource = {
    name: 'guest1',
    role: 'Secondary',
    suspended: [],
    disks: [disk],
    connections,
  };
  return drbdFindings('node2', [resource]);
}

test('the replication cable is the only finding, but does not hide a failed disk or BMC', async () => {
  const pair = await startedPair();
  const tests = [
    { ...DRBD, result: 'unconnected' },
    { ...MIGRATION, address: '10.30.0.2' },
  ] as const;
  const cable = expect.stringMatching(
    /^link cable has no carrier on node1 and node2\. .*DRBD does not replicate.*live migration/,
  );
  for (const node of NODES) pair.world.apply({ kind: 'interface', node, link: CABLE, mode: 'no-carrier' });
  for (const ms of [7_000, 30_000]) {
    await pair.run(ms);
    expect(doctor(pair, tests, copy('Outdated'))).toEqual([cable]);
  }
  pair.lan.set('bmc2', 'down');
  await pair.run(70_000);
  expect(doctor(pair, tests, copy('Diskless'))).toEqual([
    cable,
    expect.stringContaining('node2 cannot be fenced'),
    expect.stringContaining('Diskless'),
  ]);
});

test('a LAN cable explains an unreachable BMC and ping target, but not a port on the other link', async () => {
  const pair = await startedPair();
  pair.lan.set('host2', 'down');
  await pair.run(90_000);
  expect(
    doctor(pair, [
      { ...DRBD, result: 'open' },
      { ...MIGRATION, address: '10.30.0.2' },
    ]),
  ).toEqual([
    expect.stringMatching(/^link lan has no carrier on node2\. .*fence device of node1.*ping target/),
    expect.stringContaining('16509'),
    expect.stringContaining('A guest network is down on node2'),
  ]);
});

test('a BMC that failed before the LAN cable keeps its own finding', async () => {
  const pair = await startedPair();
  pair.lan.set('bmc1', 'down');
  await pair.run(70_000);
  pair.lan.set('host2', 'down');
  await pair.run(20_000);
  expect(doctor(pair, [])).toContainEqual(expect.stringContaining('node1 cannot be fenced'));
});
