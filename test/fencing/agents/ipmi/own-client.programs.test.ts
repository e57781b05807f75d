/** The built-in IPMI client with the small BMC, over a network that drops, duplicates and modifies datagrams. */
import { describe, expect, test, vi } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import type { AgentAction } from '#src/fencing/drivers/driver.ts';
import { belongsTo } from '#src/fencing/drivers/identity.ts';
import { inspectBmc, productOfBmc } from '#src/fencing/drivers/ipmi/inspect.ts';
import { productOf } from '#src/fencing/drivers/ipmi/lan/inventory.ts';
import { BMC_ONLOOKER } from '#test/fencing/support/bmc.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { createTap, type Filter, LOSE, only, PASS } from '#test/fencing/support/tap.ts';
import { realPorts } from '#test/fencing/support/world.ts';

async function stage(options: Parameters<typeof smallBmc>[0] = {}) {
  const bmc = await smallBmc(options);
  const tap = createTap();
  const call = (action: AgentAction, attributes = {}, cancel?: AbortSignal) =>
    callAgent(tap.ports, bmc.ipmi(attributes), action, 'node2', cancel);
  return { bmc, tap, call };
}

/** The exchanges of a call, in order. For status, the sixth is the reading. */
const STEPS = [
  'capabilities',
  'Open Session',
  'RAKP 1',
  'RAKP 3',
  'privilege',
  'order',
  'reading',
  'Close Session',
];
const NUMBERED = STEPS.map((step, index) => [step, index + 1] as const);
const [OPENING, RAKP_1, PRIVILEGE, COMMAND] = [2, 3, 5, 6];

test.each([
  ['suite 17', { suites: [17] }, {}],
  ['suite 3', { suites: [3] }, {}],
  ['a key of any bytes', { kg: Buffer.from('ff0001', 'hex') }, { hexadecimal_kg: 'ff0001' }],
  ['one session at a time', { slots: 1 }, {}],
] as const)(
  'a BMC with %s is switched and read, and no session is left open',
  async (_, options, attributes) => {
    const { bmc, tap, call } = await stage(options);
    expect(await call('off', attributes)).toMatchObject({ kind: 'ok', readOff: true });
    expect(await call('status', attributes)).toMatchObject({ kind: 'power', on: false });
    expect(await call('reboot', attributes)).toMatchObject({ kind: 'ok' });
    expect(bmc.chassis.orders).toEqual(['power 0', 'power 0', 'power 1']);
    await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
  },
);

test.each([
  ['rejected the password', {}, { password: 'wr0ng' }],
  ['has no user', {}, { username: 'nobody' }],
  ['does not support cipher suite 3', { suites: [17] }, { cipher: '3' }],
  ['does not support cipher suite 17 or 3', { suites: [] }, {}],
  ['requires a K_g key', { kg: Buffer.from('abc') }, {}],
  ['denied operator privilege', {}, { username: BMC_ONLOOKER, password: BMC_ONLOOKER }],
  ['denied administrator privilege', {}, { username: BMC_ONLOOKER, privlvl: 'administrator' }],
  ['operator privilege is required', {}, { privlvl: 'user' }],
  ['has no free session', { slots: 0 }, {}],
] as const)('"%s" is reported as it is through ipmitool', async (message, options, attributes) => {
  const { bmc, call } = await stage(options);
  const own = await call('off', attributes);
  const failure = /password|no user|denied/.test(message) ? 'login' : 'refused';
  expect(own).toMatchObject({ failure, reason: expect.stringContaining(message) });
  const device = bmc.ipmi({ ...attributes, ipmitool_path: '/usr/bin/ipmitool' });
  expect(await callAgent(realPorts(), device, 'off', 'node2')).toEqual({
    ...own,
    ms: expect.any(Number),
    ...(failure === 'login' && { retryIn: expect.any(Number) }),
  });
  expect(bmc.chassis.orders).toEqual([]);
});

test('a wrong password leaves no session half open', async () => {
  const { bmc, tap, call } = await stage();
  await call('status', { password: 'wr0ng' });
  await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
});

describe.each(['toBmc', 'fromBmc'] as const)('a datagram is lost %s', (way) => {
  test.each(NUMBERED)('%s: the command is executed once', async (_, number) => {
    const { bmc, tap, call } = await stage();
    tap[way] = only(number, LOSE);
    expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
    expect(bmc.chassis.orders).toEqual(['power 0']);
    await expect.poll(() => tap.sockets).toBe(0);
    // If the response that opens a session is lost, only the BMC has the session ID.
    expect(bmc.sessions()).toBe(way === 'fromBmc' && number === OPENING ? 1 : 0);
  });
});

test('every datagram from the BMC may be duplicated', async () => {
  const { tap, call } = await stage();
  tap.fromBmc = (packet, pass) => {
    pass(packet);
    setImmediate(() => pass(packet));
  };
  expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
});

test('a BMC that answers RAKP 1 only after it was repeated gets one login', async () => {
  const { tap, call } = await stage();
  let held: Buffer | undefined;
  const replies: number[] = [];
  tap.fromBmc = (packet, pass) => {
    if (replies.push(packet[5] ?? 0) === RAKP_1) held = packet;
    else if (replies.length !== RAKP_1 + 1 || held === undefined) pass(packet);
    else {
      pass(held);
      setImmediate(() => pass(packet));
    }
  };
  expect(await call('status')).toMatchObject({ kind: 'power', on: true });
  expect(replies.filter((type) => type === 0x11)).toHaveLength(1);
});

test('a replayed "off" from an earlier session is ignored', async () => {
  const { bmc, tap, call } = await stage();
  const recorded: Buffer[] = [];
  bmc.chassis.on = false;
  tap.fromBmc = (packet, pass) => {
    recorded.push(packet);
    pass(packet);
  };
  await call('status');
  await expect.poll(() => tap.sockets).toBe(0);
  bmc.chassis.on = true;
  tap.fromBmc = only(COMMAND, (packet, pass) => {
    for (const one of [...recorded, packet]) pass(one);
  });
  expect(await call('status')).toMatchObject({ kind: 'power', on: true });
  await expect.poll(() => tap.sockets).toBe(0);

  // Replay the whole session in place of the BMC.
  tap.fromBmc = (_, pass) => {
    for (const one of recorded) pass(one);
  };
  const device = bmc.ipmi({}, 1_500);
  expect(await callAgent(tap.ports, device, 'status', 'node2')).toMatchObject({ kind: 'failed' });
});

test.each(NUMBERED.slice(0, PRIVILEGE))(
  'a call that is canceled at the response to %s sends no command',
  async (_, number) => {
    const { bmc, tap, call } = await stage();
    const cancel = new AbortController();
    tap.fromBmc = only(number, (packet, pass) => {
      pass(packet);
      cancel.abort();
    });
    expect(await call('off', {}, cancel.signal)).toMatchObject({ failure: 'cancelled' });
    await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
    expect(bmc.chassis.orders).toEqual([]);
  },
);

test('a lost command is not resent once its call is canceled', async () => {
  const { bmc, tap, call } = await stage();
  const cancel = new AbortController();
  tap.toBmc = only(COMMAND, () => cancel.abort());
  expect(await call('off', {}, cancel.signal)).toMatchObject({ failure: 'cancelled' });
  await expect.poll(() => [bmc.sessions(), tap.sockets]).toEqual([0, 0]);
  expect(bmc.chassis.orders).toEqual([]);
});

test.each(['off', 'status'] as const)(
  '%s: a node that stalled and lost its view sends no command and accepts no reading',
  async (action) => {
    const { bmc, tap } = await stage();
    const cancel = new AbortController();
    const confirmed = async (): Promise<void> => cancel.abort();
    const answer = await callAgent({ ...tap.ports, confirmed }, bmc.ipmi(), action, 'node2', cancel.signal);
    expect(answer).toMatchObject({ failure: 'cancelled' });
    await expect.poll(() => tap.sockets).toBe(0);
    expect(bmc.chassis.orders).toEqual([]);
  },
);

test('if the BMC drops the session before the command, the command is sent in a new session', async () => {
  const { bmc, tap, call } = await stage();
  tap.toBmc = only(COMMAND, () => bmc.forget());
  expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
  expect(bmc.chassis.orders).toEqual(['power 0']);
});

describe('a BMC whose login the built-in client does not support', () => {
  const garbled: Filter = (packet, pass) => pass(packet[5] === 0x13 ? packet.subarray(0, 20) : packet);

  test('is accessed through ipmitool from then on', async () => {
    const { bmc, tap } = await stage();
    const ports = { ...tap.ports, commands: realPorts().commands };
    tap.fromBmc = garbled;
    expect(await callAgent(ports, bmc.ipmi(), 'status', 'node2')).toMatchObject({ kind: 'power', on: true });
    tap.toBmc = vi.fn(PASS);
    expect(await callAgent(ports, bmc.ipmi(), 'off', 'node2')).toMatchObject({ kind: 'ok' });
    expect(tap.toBmc).not.toHaveBeenCalled();
  });

  test('is reported with the package name if ipmitool is missing', async () => {
    const { tap, call } = await stage();
    tap.fromBmc = garbled;
    expect(await call('status')).toMatchObject({
      failure: 'missing',
      reason: expect.stringMatching(/sent a login response that cannot be verified; .*ipmitool package/),
    });
  });

  test('is not passed to ipmitool once a session has been opened', async () => {
    const { bmc, tap, call } = await stage();
    await call('status');
    tap.fromBmc = garbled;
    const ports = { ...tap.ports, commands: realPorts().commands };
    expect(await callAgent(ports, bmc.ipmi({}, 2_500), 'status', 'node2')).toMatchObject({ kind: 'failed' });
  });
});

test.each([
  [{}, 'ADMINISTRATOR'],
  [{ username: BMC_ONLOOKER, password: BMC_ONLOOKER, privlvl: 'user' }, 'USER'],
])('a device test has the same result with and without ipmitool: %j', async (attributes, privilege) => {
  const { bmc, tap } = await stage();
  const own = await inspectBmc(tap.ports, bmc.ipmi(attributes));
  const serials = ['CHASSIS-0002', 'PRODUCT-0002', 'BOARD-0002'];
  const right = privilege === 'USER' ? 'no' : 'yes';
  expect(own).toEqual({
    right,
    privilege,
    identity: { guids: ['a123456789abcdefa123456789000002'], serials },
  });
  const other = await inspectBmc(
    realPorts(),
    bmc.ipmi({ ...attributes, ipmitool_path: '/usr/bin/ipmitool' }),
  );
  expect(other).toMatchObject({ privilege, identity: { serials } });
  const known = [
    { node: 'n2', identity: { guids: other?.identity?.guids ?? [], serials: [] }, fromItsBmc: true },
  ];
  expect(belongsTo('n2', own?.identity, known)).toEqual({ kind: 'yes', words: 'same GUID' });
});

test('the product is the same with and without ipmitool, and undefined after a rejected login', async () => {
  const { bmc, tap } = await stage();
  const own = await productOfBmc(tap.ports, bmc.ipmi({}));
  expect(own).toBe('manufacturer 0, product 0x0000, firmware 1.00');
  expect(await productOfBmc(realPorts(), bmc.ipmi({ ipmitool_path: '/usr/bin/ipmitool' }))).toBe(own);
  expect(await productOfBmc(tap.ports, bmc.ipmi({ password: 'wrong' }))).toBeUndefined();
});

test('Get Device ID is decoded without its flag and reserved bits', () => {
  const data = Buffer.from('2081871002dfa202f00001001e0000', 'hex');
  expect(productOf(data)).toBe(
    'manufacturer 674, product 0x0100, firmware 7.10, auxiliary revision 001e0000',
  );
  expect(productOf(data.subarray(0, 10))).toBeUndefined();
});
