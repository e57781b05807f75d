/** What status, doctor and confirm-down advise in the recommended setup, and that the advice restores the guests. */
import { expect, test } from 'vitest';
import type { Code } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { expectedFailovers } from '#src/reporting/status/failover-times.ts';
import { clusterFindings } from '#src/views/doctor/cluster.ts';
import { powerLossNotes } from '#src/views/doctor/power-loss.ts';
import { check } from '#src/views/status/check.ts';
import { confirmDown, statusOf } from '#test/cluster/support/cluster.ts';
import { useAllData } from '#test/simulator/actions/drbd-operator.ts';
import { pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { pullCords } from '#test/simulator/pair/faults.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

async function started(): Promise<Pair> {
  const pair = createPair(RECOMMENDED, 1);
  await pair.start();
  pair.setBootTime(2, 10_000);
  return pair;
}

/** Advances time until node 2 reports the condition. */
async function reported({ world, until }: Pair, code: Code): Promise<Condition> {
  const find = (): Condition | undefined =>
    world
      .host(2)
      .daemon?.status()
      .conditions?.find((one) => one.code === code);
  await until(code, () => find() !== undefined, 600_000);
  return find() as Condition;
}

function endings({ ends = [] }: Condition): string {
  return ends.map(({ text }) => text).join('\n');
}

/** The times for a total power loss by node 2's ledger. The simulated device is omitted, because it may have its own power. */
function powerLossTimes({ world }: Pair, absent?: number): readonly (number | undefined)[] {
  const nodes = world.config.nodes.map((node) => ({ ...node, fence: node.fence.filter(({ self }) => self) }));
  return expectedFailovers({
    config: { ...world.config, nodes },
    ledger: toLedger(readLedger(world.host(2).disk)?.records ?? []),
    feedsBmc: () => false,
    isAbsent: (id) => id === absent,
  }).map(({ failures }) => failures.find(({ kind }) => kind === 'power-loss')?.time?.total);
}

test('after the loss of a host and the witness, a new witness and confirm-down restore the guests', async () => {
  const pair = await started();
  const { world, lan } = pair;
  lan.set('witness', 'down');
  pullCords(pair, 1);

  await reported(pair, 'watchdog.expiring');
  expect(check(statusOf(world, 2), true)).toMatchObject({
    state: 'CRITICAL',
    reasons: expect.arrayContaining(['the watchdog is about to reset this node']),
  });
  expect((await reported(pair, 'quorum.lost')).text).toContain('unless its watchdog resets it first');
  await pair.until('the reset', () => world.host(2).daemon === undefined, 30_000);

  expect(endings(await reported(pair, 'fence.device-failed'))).toMatch(/^if node1 has lost all power/);
  const booted = statusOf(world, 2);
  expect(booted.view).toBeNull();
  expect(clusterFindings(booted, [booted]).map(({ text }) => text)).toContainEqual(
    expect.stringContaining('(if node1 has lost all power, restore it'),
  );

  const remedy = /start picket-witness.*verify that it is off.*new witness at the same address/s;
  expect(endings(await reported(pair, 'quorum.lost'))).toMatch(remedy);
  expect(endings(await reported(pair, 'witness.vote-pending'))).toMatch(remedy);

  world.witness.replace();
  lan.set('witness', 'forwarding');
  const shows = (text: string): boolean => JSON.stringify(statusOf(world, 2)).includes(text);
  await pair.until('quorum', () => statusOf(world, 2).view?.quorate === true, 30_000);
  expect(await confirmDown(world, 2, 'node1')).toMatchObject({ code: 'SUCCESS' });
  await pair.run(20_000);
  if (shows('use-data --all')) useAllData(world, 2, false);
  const runsAll = (): boolean => world.config.services.every(({ id }) => world.where(id)[0] === 2);
  await pair.until('the guests to run', runsAll, 60_000);
});

test('while the witness is down, status and doctor advise starting it', async () => {
  const pair = await started();
  pair.lan.set('witness', 'down');
  await pair.run(40_000);
  const warning = await reported(pair, 'witness.unreachable');
  expect(warning.summary).toContain('a pulled power cord now needs an operator');
  expect(endings(warning)).toMatch(/^start picket-witness/);
  // Unlike a real BMC, the simulated device may have its own power.
  const status = statusOf(pair.world, 2);
  const nodes = status.nodes.map((node) => ({
    ...node,
    ...(node.fencing && { fencing: { ...node.fencing, powerLoss: { survives: 'no' as const } } }),
  }));
  expect(powerLossNotes({ ...status, nodes }).flatMap(({ remedies }) => remedies)).toEqual([
    expect.stringMatching(/^start picket-witness on 10.20.0.250/),
    expect.stringContaining('PDU'),
  ]);
});

test('no self-fencing is promised for a sole survivor or its absent peer', async () => {
  const pair = await started();
  expect(powerLossTimes(pair)).toEqual([23_000, 23_000]);
  expect(powerLossTimes(pair, 1)).toEqual([undefined, 23_000]);
  pullCords(pair, 1);
  await pair.run(15_000);
  expect(statusOf(pair.world, 2).waits.map(({ ends }) => ends)).toContainEqual(
    expect.stringContaining(
      '23 s after its last contact with any node or witness, or after their last restart',
    ),
  );
  await pair.run(60_000);
  expect(powerLossTimes(pair, 1)).toEqual([undefined, undefined]);
});

test('a witness with a read-only disk is reported, and a failover then works without it', async () => {
  const pair = await started();
  const { world } = pair;
  world.witness.setDisk('read-only');
  await pair.run(60_000);
  expect((await reported(pair, 'witness.cannot-store')).text).toContain(
    '(read-only file system), so the two-node rule applies',
  );
  world.apply({ kind: 'power-off', node: 1 });
  await pair.until('the failover', () => world.where('service:guest1').includes(2), 10_000);
});

test('failover is not ready while a required witness cannot store its vote', async () => {
  const xml = pairXml(RECOMMENDED).replace('<witness', '$& optional="no"');
  const world = createWorldFrom(readSimulationConfig(xml, 'cluster.xml').config, 1);
  world.witness.setDisk('read-only');
  world.powerOnAll();
  await world.run(120_000);
  expect(statusOf(world, 2).readiness?.state).toBe('not-ready');
  expect(JSON.stringify(statusOf(world, 2).readiness)).toContain('cannot store its vote');
});
