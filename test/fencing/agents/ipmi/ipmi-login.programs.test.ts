/** How fence_ipmi chooses a cipher suite and a privilege level, and how many failed logins it causes. */
import { describe, expect, test, vi } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { ipmiDriver, readBmcWatchdog } from '#src/fencing/drivers/ipmi/index.ts';
import { LOGIN_PAUSE } from '#src/fencing/drivers/login-limit.ts';
import { agentDirectory } from '#test/fencing/support/agents.ts';
import { BMC_PASSWORD } from '#test/fencing/support/bmc.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { createTap, hasType, LOSE, OPEN_SESSION, only, RAKP_1, RAKP_3 } from '#test/fencing/support/tap.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';

/** Offsets in a handshake datagram. */
const [STATUS, OPEN_LEVEL, OPEN_ALGORITHM, RAKP_LEVEL, RAKP_CODE] = [17, 17, 28, 40, 56];
const [OPERATOR, ADMINISTRATOR] = [3, 4];
const ON = { kind: 'power', on: true };

/** Modifies a response of the BMC. */
type Quirk = (packet: Buffer, asked: { readonly suite: number; readonly level: number }) => void;

const status =
  (type: number, code: number): Quirk =>
  (packet) => {
    if (hasType(packet, type + 1)) packet.writeUInt8(code, STATUS);
  };
const zeros: Quirk = (packet) => {
  if (hasType(packet, RAKP_1 + 1)) packet.fill(0, RAKP_CODE);
};
const withSuite17 =
  (quirk: Quirk): Quirk =>
  (packet, asked) =>
    asked.suite === 17 ? quirk(packet, asked) : undefined;

async function stage(options: Parameters<typeof smallBmc>[0] = {}) {
  // The BMC opens the sessions that a quirk reports as refused.
  const bmc = await smallBmc({ slots: 32, ...options });
  const tap = createTap();
  const asked = { suite: 0, level: 0 };
  const world = {
    quirk: (() => {}) as Quirk,
    skipped: 0,
    suites: [] as number[],
    logins: [] as number[],
    aborts: 0,
  };
  tap.toBmc = (packet, pass) => {
    if (hasType(packet, OPEN_SESSION)) {
      asked.suite = packet[OPEN_ALGORITHM] === 3 ? 17 : 3;
      asked.level = packet[OPEN_LEVEL] || ADMINISTRATOR;
      world.suites.push(asked.suite);
    }
    if (hasType(packet, RAKP_1)) world.logins.push(packet.readUInt8(RAKP_LEVEL) & 0x0f);
    if (hasType(packet, RAKP_3) && packet[STATUS] !== 0) world.aborts += 1;
    pass(packet);
  };
  tap.fromBmc = (packet, pass) => {
    world.quirk(packet, asked);
    pass(packet);
  };
  const { clock } = tap.ports;
  const ports = {
    ...tap.ports,
    commands: realPorts().commands,
    clock: { ...clock, now: () => clock.now() + world.skipped },
  };
  const read = (attributes = {}) => callAgent(ports, bmc.ipmi(attributes), 'status', 'node2');
  return { bmc, tap, ports, world, read };
}

describe.each([
  ['Open Session status 0x09', status(OPEN_SESSION, 0x09)],
  ['Open Session status 0x0a', status(OPEN_SESSION, 0x0a)],
  ['Open Session status 0x12', status(OPEN_SESSION, 0x12)],
  ['Open Session status 0x01', status(OPEN_SESSION, 0x01)],
  ['an undefined Open Session status', status(OPEN_SESSION, 0x7f)],
  ['RAKP 2 status 0x09', status(RAKP_1, 0x09)],
  ['RAKP 2 status 0x0d', status(RAKP_1, 0x0d)],
  ['a RAKP 2 code of zeros', zeros],
])('suite 17 is refused with %s', (_, quirk) => {
  test('suite 3 is used and remembered', async () => {
    const { world, read } = await stage();
    world.quirk = withSuite17(quirk);
    expect(await read({ ipmitool_timeout: '5' })).toMatchObject(ON);
    world.suites = [];
    expect(await read()).toMatchObject(ON);
    expect(world.suites).toEqual([3]);
  });

  test('a BMC that has worked with suite 17 is not downgraded permanently', async () => {
    const { world, read } = await stage();
    await read();
    world.quirk = withSuite17(quirk);
    expect(await read()).toMatchObject(ON);
    Object.assign(world, { quirk: () => {}, suites: [] });
    expect(await read()).toMatchObject(ON);
    expect(world.suites).toEqual([17]);
  });

  test('a configured suite is the only one tried', async () => {
    const { world, read } = await stage();
    world.quirk = withSuite17(quirk);
    expect(await read({ cipher: '17' })).toMatchObject({ reason: expect.not.stringContaining('password') });
    expect(world.suites).not.toContain(3);
  });
});

describe('an operator account', () => {
  const users = [{ name: 'admin', password: BMC_PASSWORD, level: OPERATOR }];

  test.each([
    ['RAKP 2', { users }, () => {}],
    ['Open Session', {}, status(OPEN_SESSION, 0x09)],
    ['RAKP 4', {}, status(RAKP_3, 0x0a)],
  ] as const)('works if %s refuses administrator privilege', async (_, options, quirk: Quirk) => {
    const { world, read } = await stage(options);
    world.quirk = (packet, asked) => (asked.level === ADMINISTRATOR ? quirk(packet, asked) : undefined);
    expect(await read({ privlvl: 'administrator' })).toMatchObject({
      reason: expect.stringContaining('privlvl="operator" is sufficient'),
    });
    expect(await read()).toMatchObject(ON);
    Object.assign(world, { suites: [], logins: [] });
    expect(await read()).toMatchObject(ON);
    expect(world).toMatchObject({ suites: [17], logins: [OPERATOR] });
  });

  test.each([
    ['RAKP 2', { users }],
    ['Set Session Privilege Level', { highestLevel: OPERATOR }],
  ])('can fence with and without ipmitool if %s refuses administrator privilege', async (_, options) => {
    for (const attributes of [{}, { ipmitool_path: '/usr/bin/ipmitool' }]) {
      const bmc = await smallBmc(options);
      const device = bmc.ipmi(attributes);
      expect(await callAgent(realPorts(), device, 'off', 'node2')).toMatchObject({ readOff: true });
      expect(await ipmiDriver.inspect?.(realPorts(), device)).toMatchObject({ right: 'yes' });
      expect(bmc.chassis.orders).toEqual(['power 0']);
    }
  });
});

describe('a wrong password', () => {
  const WRONG = { password: 'wr0ng' };
  const REJECTED = { failure: 'login', reason: 'the BMC 127.0.0.1 rejected the password of user "admin"' };

  test('causes one failed login across all users of the BMC', async () => {
    const { bmc, ports, world, read } = await stage();
    const device = bmc.ipmi(WRONG);
    const sessions = ipmiDriver.keepSessions?.(ports, device, 60_000);
    const fence = watchFence(request({ methods: [method('ipmi', device)], precheck: 'first' }), ports);
    const [check] = await Promise.all([
      read(WRONG),
      sessions?.open(),
      readBmcWatchdog(ports, device),
      ipmiDriver.inspect?.(ports, device),
      fence.first('attempt-failed'),
    ]);
    await fence.job.cancel();
    await ipmiDriver.sensors?.(ports, device)?.read();
    sessions?.release();
    expect(check).toMatchObject(REJECTED);
    expect(world.logins).toHaveLength(1);
  });

  test('starts ipmitool once', async () => {
    const bmc = await smallBmc();
    const agentStarted = vi.fn();
    const ports = { ...realPorts(), agentStarted };
    const device = bmc.ipmi({ ...WRONG, ipmitool_path: '/usr/bin/ipmitool' });
    expect(await ipmiDriver.inspect?.(ports, device)).toBeUndefined();
    expect(await callAgent(ports, device, 'off', 'node2')).toMatchObject(REJECTED);
    expect(agentStarted).toHaveBeenCalledOnce();
  });

  test('is tried again after the pause, in case it was corrected on the BMC', async () => {
    const user = { name: 'admin', password: 'old', level: ADMINISTRATOR };
    const { world, read } = await stage({ users: [user] });
    expect(await read()).toMatchObject(REJECTED);
    user.password = BMC_PASSWORD;
    expect(await read()).toMatchObject(REJECTED);
    world.skipped += LOGIN_PAUSE;
    expect(await read()).toMatchObject(ON);
  });

  test('is replaced as soon as password_script prints another one', async () => {
    const { read } = await stage();
    const directory = await agentDirectory();
    try {
      const attributes = { password_script: await directory.script('password', 'echo wr0ng') };
      expect(await read(attributes)).toMatchObject(REJECTED);
      await directory.script('password', `echo '${BMC_PASSWORD}'`);
      expect(await read(attributes)).toMatchObject(ON);
    } finally {
      await directory.remove();
    }
  });
});

test.each([
  ['a wrong password', (packet: Buffer) => packet.fill(1, RAKP_CODE)],
  ['an unknown user', (packet: Buffer) => packet.writeUInt8(0x0d, STATUS)],
])('%s is not reported after a repeated request', async (_, damage) => {
  const { tap, world, read } = await stage();
  tap.toBmc = only(2, LOSE);
  world.quirk = (packet) => {
    if (!hasType(packet, RAKP_1 + 1)) return;
    damage(packet);
    world.quirk = () => {};
  };
  expect(await read({ cipher: '17' })).toMatchObject(ON);
});

test('a handshake is aborted only after a successful RAKP 2', async () => {
  const { world, read } = await stage();
  await read({ username: 'nobody' });
  expect(world.aborts).toBe(0);
  await read({ password: 'wr0ng' });
  expect(world.aborts).toBe(1);
});

test('a BMC is detected without a login', async () => {
  const { bmc, tap, ports, world } = await stage();
  const address = { ip: '127.0.0.1', port: bmc.port };
  expect(await ipmiDriver.detect?.(ports, address)).toMatchObject({
    attributes: { ipport: String(bmc.port) },
  });
  expect([world.suites, tap.sockets]).toEqual([[], 0]);
  tap.toBmc = LOSE;
  const hurried = { ...ports.clock, after: (_: number, fn: () => void) => ports.clock.after(0, fn) };
  expect(await ipmiDriver.detect?.({ ...ports, clock: hurried }, address)).toBeUndefined();
});
