/** Node 2 of the recommended pair loses its peer and the witness. The simulator checks S1 and S6 at every step. */
import { expect, test } from 'vitest';
import { redundancy } from '#src/views/derived/redundancy.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { useAllData } from '#test/simulator/actions/drbd-operator.ts';
import { CABLE, pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { pullCords, stopPicket } from '#test/simulator/pair/faults.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

const COMMAND = 'picket drbd use-data --all node2 --confirm-down';

async function started(edit = (xml: string) => xml): Promise<Pair> {
  const pair = createPair(RECOMMENDED, 1, { generate: (wiring) => edit(pairXml(wiring)) });
  await pair.start();
  for (const node of [1, 2]) pair.setBootTime(node, 10_000);
  return pair;
}

const places = ({ world }: Pair): string => world.config.services.map(({ id }) => world.where(id)).join(' ');
const runsAll = (pair: Pair) => pair.until('both guests on node2', () => places(pair) === '2 2', 60_000);
const shown = ({ world }: Pair, code: string): string =>
  JSON.stringify(statusOf(world, 2).conditions?.filter((one) => one.code === code));

function setCable({ world }: Pair, mode: 'up' | 'no-carrier'): void {
  for (const node of [1, 2]) world.apply({ kind: 'interface', node, link: CABLE, mode });
}

async function loseBoth(pair: Pair): Promise<void> {
  pair.lan.set('witness', 'down');
  pullCords(pair, 1);
  await pair.run(60_000);
}

async function runCommand(pair: Pair): Promise<void> {
  expect(shown(pair, 'drbd.undecided')).toContain(COMMAND);
  pair.world.apply({ kind: 'follow-advice', node: 2, command: COMMAND });
  await runsAll(pair);
}

test('the guests start when the witness returns, and the peer later resyncs', async () => {
  const pair = await started();
  await loseBoth(pair);
  expect(pair.world.host(2).losses).toBe(1);
  pair.lan.set('witness', 'forwarding');
  await runsAll(pair);
  pair.world.apply({ kind: 'power-on', node: 1 });
  await pair.until('readiness', () => statusOf(pair.world, 2).readiness?.state === 'ready', 120_000);
});

test('after its reset, the survivor does not claim to know when its peer went offline', async () => {
  const pair = await started();
  await loseBoth(pair);
  await runCommand(pair);
  expect(redundancy(statusOf(pair.world, 2))?.text).toMatch(/node1 offline since \S+ \([^)]+\) or earlier/);
});

test('the command asks the operator to wait while the survivor still expects its peer', async () => {
  const pair = await started((xml) =>
    xml.replace(/ initdead="[^"]*"/, '').replace('<heartbeat', '$& initdead="120s"'),
  );
  await loseBoth(pair);
  const command = { node: 'node2', who: 'operator', confirmDown: true };
  expect(await pair.world.host(2).daemon?.drbd.useAllData(command)).toMatchObject({
    code: 'QUORUM',
    message: expect.stringMatching(/^node2 waits another [7-9]\d s for the missing nodes/),
  });
  await pair.run(120_000);
  await runCommand(pair);
});

test.each([
  ['the witness', loseBoth],
  [
    'this node',
    async (pair: Pair) => {
      pullCords(pair, 1);
      pair.world.apply({ kind: 'reset', node: 2 });
    },
  ],
])('a disk that detached just before the peer failed with %s is not used', async (_, fail) => {
  const pair = await started();
  const [device] = pair.world.drbd.devices;
  if (device === undefined) throw new Error('no device');
  // No daemon is notified, and the metadata still shows a complete copy.
  device.sides[1].missing = true;
  await pair.run(200);
  expect(device.sides[1].data).toBeLessThan(device.written);
  await fail(pair);
  device.sides[1].missing = false;
  pair.lan.set('witness', 'forwarding');
  await pair.run(90_000);
  expect(pair.world.where('service:guest1')).toEqual([]);
  await runCommand(pair);
});

test('an Outdated copy is used on command, and the peer keeps its data until the next decision', async () => {
  const pair = await started();
  const { world } = pair;
  setCable(pair, 'no-carrier');
  await pair.run(15_000);
  await loseBoth(pair);
  const newer = world.drbd.devices[0]?.sides[0];
  const data = newer?.data;
  expect(shown(pair, 'drbd.undecided')).toContain('everything that node1 has written alone would be lost');
  await runCommand(pair);
  await pair.run(40_000);

  setCable(pair, 'up');
  pair.lan.set('witness', 'forwarding');
  world.apply({ kind: 'power-on', node: 1 });
  await pair.run(60_000);
  expect(shown(pair, 'drbd.split-brain')).toContain('guest1');
  expect(newer).toMatchObject({ data, role: 'Secondary' });
  world.apply({ kind: 'resolve-split-brain', node: 2 });
  await pair.until('readiness', () => statusOf(world, 2).readiness?.state === 'ready', 120_000);
  expect(world.host(2).losses).toBe(1);
});

test('a peer that returns with the witness starts nothing while the survivor is cut off', async () => {
  const pair = await started();
  setCable(pair, 'no-carrier');
  await pair.run(15_000);
  await loseBoth(pair);
  await runCommand(pair);
  for (const port of ['host2', 'bmc2'] as const) pair.lan.set(port, 'down');
  pair.lan.set('witness', 'forwarding');
  pair.world.apply({ kind: 'power-on', node: 1 });
  await pair.run(120_000);
  expect(places(pair)).toBe('2 2');
});

async function waivedAgainstSurvivor(): Promise<Pair> {
  const pair = await started();
  pullCords(pair, 2);
  await pair.run(40_000);
  pair.world.apply({ kind: 'power-on', node: 2 });
  await loseBoth(pair);
  expect(shown(pair, 'drbd.undecided')).toContain('node1 is disconnected from power, and stays so until');
  await runCommand(pair);
  return pair;
}

test('the warning about a waiver outlasts a reboot, and ends with the vote', async () => {
  const pair = await waivedAgainstSurvivor();
  expect(JSON.stringify(statusOf(pair.world, 2))).not.toMatch(/power it on|restore it/);
  pair.world.apply({ kind: 'reset', node: 2 });
  await pair.run(20_000);
  expect(shown(pair, 'witness.waived')).toContain('node1 must stay disconnected');
  pair.lan.set('witness', 'forwarding');
  await pair.until('the end of the warning', () => shown(pair, 'witness.waived') === '[]', 60_000);
});

test('a former survivor that boots first after a blackout waits for the chosen copies', async () => {
  const pair = await waivedAgainstSurvivor();
  pair.setBootTime(2, 100_000);
  pair.world.apply({ kind: 'reset', node: 2 });
  pair.lan.set('witness', 'forwarding');
  pair.world.apply({ kind: 'power-on', node: 1 });
  await pair.run(95_000);
  expect(places(pair)).toBe(' ');
  await runsAll(pair);
  expect(shown(pair, 'witness.waived')).toBe('[]');
});

test('a former survivor starts nothing next to an isolated peer that has power', async () => {
  const pair = await waivedAgainstSurvivor();
  setCable(pair, 'no-carrier');
  pair.lan.set('host2', 'down');
  pair.lan.set('witness', 'forwarding');
  pair.world.apply({ kind: 'power-on', node: 1 });
  await pair.run(80_000);
  expect(places(pair)).toBe('2 2');
  // Without a fence, the end of the boot time proves nothing.
  pair.lan.set('bmc2', 'down');
  await pair.run(400_000);
  expect(places(pair)).toBe('2 2');
});

test.each(['hangs in its boot', 'has stopped Picket'])(
  'a sole survivor restarts its guests after a reboot next to a peer that %s',
  async (state) => {
    const pair = await started();
    pair.setBootTime(1, 3_600_000);
    if (state === 'has stopped Picket') await stopPicket(pair, 1);
    else pair.world.apply({ kind: 'reset', node: 1 });
    await pair.run(40_000);
    pair.world.apply({ kind: 'reset', node: 2 });
    await pair.until('both guests on node2', () => places(pair) === '2 2', 450_000);
  },
);

test('a sole survivor restarts its guests after a reboot if the BMC of its peer reports off', async () => {
  const pair = await started();
  pair.setBootTime(1, 3_600_000);
  pair.world.apply({ kind: 'reset', node: 1 });
  await pair.run(40_000);
  pair.world.apply({ kind: 'power-off', node: 1 });
  pair.world.apply({ kind: 'reset', node: 2 });
  await runsAll(pair);
});

test('a returning node resets a former survivor that hangs in its boot, and offers its own copies until then', async () => {
  const pair = await started();
  pullCords(pair, 2);
  await pair.run(40_000);
  pair.setBootTime(1, 3_600_000);
  pair.world.apply({ kind: 'reset', node: 1 });
  pair.world.apply({ kind: 'power-on', node: 2 });
  await pair.run(60_000);
  expect(shown(pair, 'drbd.peer-expected')).toContain('picket drbd use-data --all node2');
  pair.setBootTime(1, 10_000);
  await pair.until('both guests', () => /^\d \d$/.test(places(pair)), 400_000);
});

test('with a shared disk, the peer must stay off until it can rejoin', async () => {
  const pair = await started((xml) => xml.replace('</service>', '<sim name="lun" disk="/dev/sdb"/>$&'));
  await loseBoth(pair);
  expect(shown(pair, 'drbd.undecided')).toContain('stays so until it can rejoin node2');
  useAllData(pair.world, 2, true);
  await pair.run(30_000);
  expect(shown(pair, 'quorum.waived')).toContain('power on node1 only while');
});

test('after a blackout, a service without DRBD starts once the unplugged peer has timed out', async () => {
  const pair = await started((xml) =>
    xml.replace('</rm>', '<service name="mail"><sim name="mail"/></service>$&'),
  );
  pullCords(pair, 1);
  pair.world.apply({ kind: 'reset', node: 2 });
  await pair.until('mail on node2', () => places(pair) === '  2', 90_000);
});

test('a former survivor that returns with the witness starts nothing next to a peer without a daemon', async () => {
  const pair = await waivedAgainstSurvivor();
  const { world } = pair;
  world.apply({ kind: 'kill-daemon', node: 2, restart: false });
  pair.lan.set('witness', 'forwarding');
  world.apply({ kind: 'power-on', node: 1 });
  await pair.run(60_000);
  expect(places(pair)).toBe('2 2');
  world.apply({ kind: 'start-daemon', node: 2 });
  await pair.run(30_000);
  expect(shown(pair, 'drbd.split-brain')).toContain('guest1');
  expect(places(pair)).toBe('2 2');
});

test.each(['down', 'forwarding'] as const)(
  'after a blackout of two independent nodes, the command works with the port of the witness %s',
  async (state) => {
    const pair = await started();
    pair.lan.set('witness', 'down');
    await pair.run(30_000);
    pullCords(pair, 1);
    pair.world.apply({ kind: 'reset', node: 2 });
    pair.lan.set('witness', state);
    await pair.run(70_000);
    expect(places(pair)).toBe(' ');
    await runCommand(pair);
  },
);

test('the witness is not waived without a confirmation, or for a peer that has power', async () => {
  const pair = await started();
  pair.lan.set('witness', 'down');
  pair.setBootTime(1, 3_600_000);
  pair.world.apply({ kind: 'reset', node: 1 });
  await pair.run(60_000);
  for (const confirmDown of [false, true]) {
    useAllData(pair.world, 2, confirmDown);
    await pair.run(20_000);
    expect(shown(pair, 'quorum.lost')).toContain('quorum');
    expect(places(pair)).toBe(' ');
  }
});

test.each(['started', 'unplugged'])(
  'a migration that has lost the witness and the daemon of its source ends when the source is %s',
  async (remedy) => {
    const pair = createPair({ ...RECOMMENDED, watchdog: 'bmc' }, 1);
    const { world, run } = pair;
    await pair.start();
    world.apply({ kind: 'operator', service: 'service:guest1', node: 1, verb: 'migrate', target: 2 });
    await run(600);
    pair.lan.set('witness', 'down');
    world.apply({ kind: 'kill-daemon', node: 1, restart: false });
    await run(30_000);
    expect(places(pair)).toBe('2 2');
    for (const text of ['systemctl start picket', COMMAND])
      expect(shown(pair, 'drbd.peer-unmanaged')).toContain(text);
    if (remedy === 'started') {
      const early = world.host(2).daemon?.drbd.useAllData({ node: 'node2', who: 'root', confirmDown: true });
      await run(61_000);
      expect(await early).toMatchObject({
        code: 'FAIL',
        message: expect.stringContaining('still connected'),
      });
      world.apply({ kind: 'start-daemon', node: 1 });
    } else {
      pullCords(pair, 1);
      world.apply({ kind: 'follow-advice', node: 2, command: COMMAND });
    }
    await pair.until('both guests', () => /^\d 2$/.test(places(pair)), 90_000);
  },
);
