/** The use and lifetime of sessions that are opened while a node is late. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { createDeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { AgentAction } from '#src/fencing/drivers/driver.ts';
import { readBmcWatchdog } from '#src/fencing/drivers/ipmi/index.ts';
import { keepSessions } from '#src/fencing/drivers/ipmi/obtain.ts';
import { BMC_PASSWORD } from '#test/fencing/support/bmc.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { createTap, only } from '#test/fencing/support/tap.ts';
import { method, request, watchFence } from '#test/fencing/support/world.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const [READING, ORDER] = ['0 0x01', '0 0x02'];
const KEPT = 20_000;

/** The clock only advances when the test moves it, so a call that succeeds has not waited. */
async function stage(options: Parameters<typeof smallBmc>[0] = {}, attributes = {}) {
  const bmc = await smallBmc(options);
  const tap = createTap();
  const clock = manualClock();
  const run = vi.fn(async () => ({ kind: 'exited', code: 0, stdout: BMC_PASSWORD, stderr: '' }) as const);
  const after: Clock['after'] = (delay, fn) => (delay > 0 ? clock : tap.ports.clock).after(delay, fn);
  const ports = { ...tap.ports, clock: { ...clock, after }, commands: { ...tap.ports.commands, run } };
  const device = bmc.ipmi(attributes);
  const counts = { logins: 0, sent: 0 };
  tap.toBmc = (packet, pass) => {
    counts.sent += 1;
    if (packet[4] === 6 && packet[5] === 0x10) counts.logins += 1;
    pass(packet);
  };
  return {
    bmc,
    tap,
    clock,
    ports,
    device,
    counts,
    run,
    call: (action: AgentAction) => callAgent(ports, device, action, 'node2'),
    fence: () => watchFence(request({ methods: [method('ipmi', device)] }), ports).first('confirmed'),
    sessionsOf: (command: string) =>
      bmc.heard.filter((one) => one.command === command).map(({ session }) => session),
  };
}

test('a fence needs no login or password_script, and its second reading uses a separate session', async () => {
  const { bmc, ports, device, counts, run, fence, sessionsOf } = await stage(
    {},
    { password_script: 'vault' },
  );
  await keepSessions(ports, device, KEPT)?.open();
  expect([bmc.sessions(), bmc.chassis.orders]).toEqual([2, []]);
  expect(await fence()).toMatchObject({ evidence: 'status read off twice on ipmi-node2' });
  expect(counts.logins).toBe(2);
  expect(run).toHaveBeenCalledOnce();
  const [first, second] = sessionsOf(READING);
  expect(sessionsOf(ORDER)).toEqual([first]);
  expect(second).not.toBe(first);
  await expect.poll(() => bmc.sessions()).toBe(0);
});

test('a turn that ends during the login postpones the command, and the next turn uses that session', async () => {
  const { bmc, clock, ports, device, counts } = await stage();
  keepSessions(ports, device, KEPT);
  const nextTurn = clock.now() + 100;
  const untilTurn = (): number => (counts.logins === 0 ? 0 : Math.max(0, nextTurn - clock.now()));
  const fence = watchFence(request({ methods: [method('ipmi', device)], untilTurn }), ports);
  await fence.first('postponed');
  expect(bmc.chassis.orders).toEqual([]);
  clock.advance(100);
  await fence.first('confirmed');
  expect([bmc.chassis.orders.length, counts.logins]).toEqual([1, 2]);
});

test('a device that never fits into a turn receives its command after two postponements', async () => {
  const { bmc, ports, device, counts } = await stage();
  // Every login ends a turn, and the next turn begins immediately.
  let turns = 0;
  const untilTurn = (): number => {
    const isOver = counts.logins > turns;
    turns = counts.logins;
    return Number(isOver);
  };
  await watchFence(request({ methods: [method('ipmi', device)], untilTurn }), ports).first('confirmed');
  expect(turns).toBe(2);
  expect(bmc.chassis.orders).toHaveLength(1);
});

test.each([
  ['is resent in the next turn', true, ['power 0']],
  ['is not resent if the power goes off first', false, []],
])('a command that is lost at the end of a turn %s', async (_, staysOn, orders) => {
  const { bmc, tap, clock, ports, device } = await stage();
  let checks = 0;
  // The first check precedes the command, and the second one finds that the turn has ended.
  const isInTurn = (): boolean => {
    checks += 1;
    if (checks === 1) tap.toBmc = only(1, () => void setImmediate(() => clock.advance(1_000)));
    if (checks !== 2) return true;
    bmc.chassis.on = staysOn;
    setImmediate(() => clock.advance(250));
    return false;
  };
  const answer = await callAgent({ ...ports, isInTurn }, device, 'off', 'node2');
  expect(answer).toMatchObject({ kind: 'ok', readOff: true });
  expect([checks, bmc.chassis.orders]).toEqual([staysOn ? 3 : 2, orders]);
});

test('no two readings of off come from one session', async () => {
  const { bmc, ports, device, call, sessionsOf } = await stage();
  await keepSessions(ports, device, KEPT)?.open();
  bmc.chassis.on = false;
  for (let reading = 0; reading < 4; reading += 1) expect(await call('status')).toMatchObject({ on: false });
  expect(new Set(sessionsOf(READING)).size).toBe(4);
});

test('any number of on readings and watchdog readings reuse the sessions and leave them open', async () => {
  const { bmc, ports, device, call, counts } = await stage();
  await keepSessions(ports, device, KEPT)?.open();
  bmc.feed();
  for (let reading = 0; reading < 50; reading += 1) {
    expect(await call('status')).toMatchObject({ on: true });
    expect(await readBmcWatchdog(ports, device)).toMatchObject({ running: true, initialMs: 60_000 });
  }
  expect([counts.logins, bmc.sessions()]).toEqual([2, 2]);
});

test('sessions that the BMC has dropped delay a fence by 5 ms, once', async () => {
  const { bmc, clock, ports, device, counts, fence } = await stage();
  await keepSessions(ports, device, KEPT)?.open();
  bmc.forget();
  const before = counts.sent;
  const confirmed = fence();
  await expect.poll(() => counts.sent).toBeGreaterThan(before);
  clock.advance(5);
  expect(await confirmed).toMatchObject({ verified: true });
  expect(bmc.chassis.orders).toEqual(['power 0']);
});

test('a BMC with a single session is fenced as well', async () => {
  const { bmc, ports, device, fence } = await stage({ slots: 1 });
  await keepSessions(ports, device, KEPT)?.open();
  expect(await fence()).toMatchObject({ verified: true });
  await expect.poll(() => bmc.sessions()).toBe(0);
});

test('a fence that starts during the early login uses that session', async () => {
  const { bmc, ports, device, fence } = await stage({ slots: 1 });
  const opening = keepSessions(ports, device, KEPT)?.open();
  expect(await fence()).toMatchObject({ verified: true });
  await opening;
  expect(bmc.chassis.orders).toEqual(['power 0']);
});

test('sessions are closed when they expire', async () => {
  const { bmc, tap, clock, ports, device } = await stage();
  await keepSessions(ports, device, KEPT)?.open();
  clock.advance(KEPT);
  await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
});

test('a login with a different password does not reuse sessions', async () => {
  const { bmc, ports, device } = await stage();
  await keepSessions(ports, device, KEPT)?.open();
  expect(await callAgent(ports, bmc.ipmi({ password: 'wr0ng' }), 'off', 'node2')).toMatchObject({
    failure: 'login',
  });
});

async function watched(attributes = {}) {
  const staged = await stage({}, attributes);
  const { ports, device } = staged;
  const plain = clusterConfig({ nodes: 2, services: [] });
  const nodes = plain.nodes.map((node) => ({
    ...node,
    name: `n${node.id}`,
    fence: [method('ipmi', device)],
  }));
  const watch = createDeviceWatch({
    self: 1,
    config: () => ({ ...plain, nodes }),
    catalog: createAgentCatalog(ports),
    ports,
    beingFenced: () => false,
    alive: () => undefined,
    recordedFaults: () => [],
    emit() {},
    changed() {},
  });
  onTestFinished(() => watch.stop());
  return { ...staged, watch };
}

test('two sessions stay open until a late node is back, including the one that its check opened', async () => {
  const { bmc, counts, watch } = await watched();
  watch.checkNow('n2', true);
  await expect.poll(() => bmc.sessions()).toBe(2);
  expect(counts.logins).toBe(2);
  watch.checkOpen('n2');
  await expect.poll(() => bmc.sessions()).toBe(0);
});

test.each([
  ['by a member that would not fence it', false, {}],
  ['where the password is refused', true, { password: 'wr0ng' }],
])('a late node is only checked %s', async (_, ahead, attributes) => {
  const { bmc, tap, counts, watch } = await watched(attributes);
  watch.checkNow('n2', ahead);
  await expect.poll(() => watch.knownFaults().length + bmc.heard.length).toBeGreaterThan(0);
  await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
  expect(counts.logins).toBe(1);
});
