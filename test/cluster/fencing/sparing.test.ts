/** A host that has lost only its daemon is fenced only for a service that waits, or on request. */
import { describe, expect, test } from 'vitest';
import { commandLine } from '#src/conditions/step.ts';
import { check } from '#src/views/status/check.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE, pairXml, RECOMMENDED, type Wiring } from '#test/simulator/pair/config.ts';
import { setCable } from '#test/simulator/pair/faults.ts';
import { createPair } from '#test/simulator/pair/pair.ts';

async function started(wiring: Wiring = RECOMMENDED, edit = (xml: string): string => xml) {
  const pair = createPair(wiring, 1, { generate: () => edit(pairXml(wiring)) });
  const client = await pair.start();
  const { world } = pair;
  const outcome = () => ({
    losses: world.hosts.map(({ losses }) => losses),
    servers: client.guests().map(({ servedBy }) => servedBy),
  });
  return {
    ...pair,
    outcome,
    async loseDaemon(node = 2) {
      world.host(node).killDaemon();
      await pair.run(25_000);
    },
    async command(verb: 'enable' | 'disable' | 'migrate', target?: number) {
      world.apply({ kind: 'operator', node: 1, verb, service: 'service:guest1', ...(target && { target }) });
      await pair.run(10_000);
    },
    async standby(on: boolean, ...targets: number[]) {
      for (const target of targets) {
        world.apply({ kind: 'standby', node: 1, on, target });
        await pair.run(1_000);
      }
    },
    async takesOver() {
      await pair.until('the takeover', () => outcome().servers.every((node) => node === 1), 90_000);
      expect(outcome()).toEqual(TAKEN_OVER);
    },
    async rejoinsUnharmed() {
      for (const host of world.hosts) host.startDaemon();
      await pair.until('both nodes to join', () => statusOf(world, 1).view?.members.length === 2, 30_000);
      await pair.run(5_000);
      expect(outcome()).toEqual(UNHARMED);
      expect(client.guests().map(({ boots }) => boots)).toEqual([0, 0]);
    },
  };
}

const UNHARMED = { losses: [0, 0], servers: [1, 2] };
const TAKEN_OVER = { losses: [0, 1], servers: [1, 1] };
const withoutDrbd = (xml: string): string => xml.replaceAll(/<drbd [^>]*>/g, '');

describe.each([
  ['with a keeper', RECOMMENDED],
  ['with only a closed port', AS_IN_THE_GUIDE],
])('a host without a daemon, %s,', (_, wiring) => {
  test('keeps its guest under a critical alert, until the printed command takes it over', async () => {
    const pair = await started(wiring);
    await pair.loseDaemon();
    await pair.run(45_000);
    expect(pair.outcome()).toEqual(UNHARMED);
    const status = statusOf(pair.world, 1);
    const wait = status.conditions?.find(({ code }) => code === 'fence.spared');
    expect(check(status).state).toBe('CRITICAL');
    expect(wait?.steps.map(commandLine)).toEqual(['systemctl start picket', 'picket fence node2']);
    pair.world.apply({ kind: 'follow-advice', node: 1, command: 'picket fence node2' });
    await pair.takesOver();
  });

  test.each([
    ['before', 2_000],
    ['during', -2_000],
  ])('keeps its guest if it loses the daemon %s a stall of its peer', async (_, lead) => {
    const pair = await started(wiring);
    const [lose, stall] = [
      () => pair.world.host(2).killDaemon(),
      () => pair.world.host(1).stopDaemon(20_000),
    ];
    (lead > 0 ? lose : stall)();
    await pair.run(Math.abs(lead));
    (lead > 0 ? stall : lose)();
    await pair.run(90_000);
    await pair.rejoinsUnharmed();
  });

  test('is fenced if it loses power during a stall of its peer', async () => {
    const pair = await started(wiring);
    await pair.loseDaemon();
    pair.world.host(1).stopDaemon(20_000);
    await pair.run(2_000);
    pair.world.host(2).powerOff();
    await pair.takesOver();
  });

  test('is fenced once DRBD has stayed disconnected, but not for a short interruption', async () => {
    const pair = await started(wiring);
    await pair.loseDaemon();
    setCable(pair, 'no-carrier');
    await pair.run(6_000);
    setCable(pair, 'up');
    await pair.run(25_000);
    expect(pair.outcome()).toEqual(UNHARMED);
    setCable(pair, 'no-carrier');
    await pair.takesOver();
  });

  test('is fenced if it loses the LAN', async () => {
    const pair = await started(wiring);
    await pair.loseDaemon();
    pair.lan.set('host2', 'down');
    await pair.run(30_000);
    expect(pair.outcome().losses).toEqual([0, 0]);
    await pair.takesOver();
  });
});

test('a host is not fenced for a LAN that its peer has lost', async () => {
  const pair = await started(AS_IN_THE_GUIDE);
  await pair.loseDaemon();
  pair.lan.set('host1', 'blocking');
  await pair.run(80_000);
  pair.lan.set('host1', 'forwarding');
  await pair.run(40_000);
  await pair.rejoinsUnharmed();
});

describe('a host keeps its guest', () => {
  test.each([
    ['with a witness', RECOMMENDED, ''],
    ['with only a watchdog', AS_IN_THE_GUIDE, '<watchdog/>'],
  ])('while its daemon hangs, %s', async (_, wiring, watchdog) => {
    const pair = await started(wiring, (xml) => xml.replace('<bmc_timer/>', `$&${watchdog}`));
    pair.world.host(2).stopDaemon(60_000);
    await pair.run(60_000);
    await pair.rejoinsUnharmed();
  });

  test.each([100, 1_000])('while its daemon keeps crashing, with gaps of %i ms', async (gap) => {
    const pair = await started();
    for (let crashes = 0; crashes < 30; crashes += 1) {
      pair.world.host(2).killDaemon(gap);
      await pair.run(gap + 1_000);
    }
    await pair.rejoinsUnharmed();
  });

  test('after its daemon has failed to return from a restart', async () => {
    const pair = await started();
    const host = pair.world.host(2);
    const { daemon } = host;
    host.restartDaemon();
    while (host.daemon === daemon || host.daemon === undefined) await pair.world.run(1);
    host.killDaemon();
    await pair.run(pair.world.config.heartbeat.restartHold + 30_000);
    expect(statusOf(pair.world, 1).nodes[1]?.standing).toBe('lost');
    await pair.rejoinsUnharmed();
  });

  test('while its returning daemon cannot write', async () => {
    const pair = await started();
    await pair.loseDaemon();
    pair.world.apply({ kind: 'disk', node: 2, mode: 'read-only' });
    pair.world.host(2).startDaemon();
    await pair.run(70_000);
    pair.world.apply({ kind: 'disk', node: 2, mode: 'ok' });
    await pair.rejoinsUnharmed();
  });

  test.each([
    ['with a keeper', RECOMMENDED],
    ['without a watchdog', { ...RECOMMENDED, watchdog: 'bmc' } as const],
  ])('when the first of two failed daemons returns, %s', async (_, wiring) => {
    const pair = await started(wiring);
    for (const host of pair.world.hosts) host.killDaemon();
    await pair.run(30_000);
    pair.world.host(1).startDaemon();
    await pair.run(60_000);
    await pair.rejoinsUnharmed();
  });

  test('while a guest of its peer restarts in place', async () => {
    const pair = await started();
    await pair.loseDaemon();
    pair.world.apply({ kind: 'crash', service: 'service:guest1', resource: 'guest1' });
    await pair.run(40_000);
    expect(pair.outcome()).toEqual(UNHARMED);
  });

  test('from a peer that has booted, and does not know that it has taken over', async () => {
    const pair = await started(RECOMMENDED, withoutDrbd);
    pair.setBootTime(1, 40_000);
    pair.world.apply({ kind: 'reset', node: 1 });
    await pair.run(30_000);
    pair.world.host(2).killDaemon();
    await pair.run(100_000);
    expect([pair.world.host(2).losses, pair.world.where('service:guest1')]).toEqual([0, [2]]);
  });
});

test('a host is fenced for its own suspended guests', async () => {
  const pair = await started(AS_IN_THE_GUIDE);
  await pair.command('migrate', 2);
  await pair.loseDaemon();
  setCable(pair, 'no-carrier');
  await pair.takesOver();
});

test('a host is fenced for a guest that must start, but only if another node can start it', async () => {
  const pair = await started();
  await pair.command('disable');
  await pair.standby(true, 1, 2);
  await pair.command('enable');
  await pair.loseDaemon();
  await pair.run(20_000);
  expect(pair.outcome().losses).toEqual([0, 0]);
  await pair.standby(false, 1);
  await pair.takesOver();
});

test('a command that would need the fence is refused, and names it', async () => {
  const pair = await started();
  await pair.command('disable');
  await pair.loseDaemon();
  const result = pair.world.host(1).daemon?.service({ verb: 'enable', service: 'service:guest1' });
  await pair.run(20_000);
  expect(await result).toMatchObject({
    code: 'AGAIN',
    message: expect.stringContaining('picket fence node2'),
  });
  expect(pair.outcome().losses).toEqual([0, 0]);
});

test('a host with a keeper is not mistaken for one that is booting, when the guest of its rebooted peer waits', async () => {
  const pair = await started();
  await pair.loseDaemon();
  pair.setBootTime(1, 30_000);
  pair.world.apply({ kind: 'reset', node: 1 });
  await pair.run(65_000);
  expect(pair.outcome()).toEqual({ losses: [1, 1], servers: [1, 1] });
});

test('a start waits until DRBD has updated the copy that the guest of the fenced host will need', async () => {
  const pair = await started();
  await pair.command('disable');
  setCable(pair, 'no-carrier');
  await pair.run(30_000);
  await pair.standby(true, 1, 2);
  await pair.command('enable');
  pair.world.drbd.setResyncTime(70_000);
  setCable(pair, 'up');
  await pair.loseDaemon();
  await pair.standby(false, 1);
  await pair.run(24_000);
  expect(pair.outcome().losses).toEqual([0, 0]);
  await pair.takesOver();
});

test('a host is fenced if its daemon died while it was starting a guest', async () => {
  const pair = await started();
  await pair.command('disable');
  pair.world.apply({
    kind: 'behave',
    service: 'service:guest1',
    node: 2,
    operation: 'start',
    manner: 'hang',
  });
  await pair.command('enable', 2);
  await pair.loseDaemon();
  expect(pair.outcome()).toEqual(TAKEN_OVER);
});

test('a host is fenced if its daemon has stopped the guests, but could not record its departure', async () => {
  const pair = await started(AS_IN_THE_GUIDE, withoutDrbd);
  pair.world.apply({ kind: 'disk', node: 2, mode: 'read-only' });
  await pair.run(10_000);
  pair.world.apply({ kind: 'leave', node: 2 });
  await pair.until('the takeover', () => pair.world.where('service:guest2')[0] === 1, 120_000);
});

test.each([false, true])(
  'a host that cannot write is fenced when its only guest crashes (daemon restart: %s)',
  async (restarts) => {
    const pair = await started();
    if (restarts) pair.world.host(2).killDaemon(1_000);
    await pair.run(5_000);
    pair.world.apply({ kind: 'disk', node: 2, mode: 'read-only' });
    await pair.run(10_000);
    pair.world.apply({ kind: 'crash', service: 'service:guest2', resource: 'guest2' });
    await pair.takesOver();
  },
);
