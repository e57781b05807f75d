/** The built-in Redfish driver discovers the system, switches its power in turn, and accepts only a strict "off". */
import { describe, expect, test } from 'vitest';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { STABLE_FOR } from '#src/fencing/agents/outages.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import { fenceOnce } from '#src/fencing/one-round.ts';
import { planMethod } from '#src/fencing/plan.ts';
import type { Damage, Quirks } from '#test/fencing/support/redfish/quirks.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { method, request } from '#test/fencing/support/world.ts';
import { failure, OFF, ON, setUp, withLatency } from './fixture.ts';

const SYSTEM = '/redfish/v1/Systems/1';
const CHASSIS = '/redfish/v1/Chassis/1';
const RESET = `POST ${SYSTEM}/Actions/ComputerSystem.Reset`;

test.each<Quirks>([
  { strictHeaders: true, basic: 'unadvertised' },
  { strictHeaders: true, basic: 'disabled' },
  { trailingSlash: 'required' },
  { trailingSlash: 'redirected', basic: 'disabled' },
  { redirect: { status: 307 } },
  { framing: 'chunked' },
  { framing: 'close' },
  { fail: { method: 'POST', status: 503, times: 2 } },
  { tooSoon: { status: 409, times: 2 } },
])('powers off and on with %j', async (quirks) => {
  const { bmc, call } = await setUp({ quirks });
  expect(await call('status')).toEqual(ON);
  expect(await call('off')).toMatchObject({ kind: 'ok' });
  expect([bmc.machine.power, await call('status')]).toEqual(['off', OFF]);
  expect(await call('on')).toMatchObject({ kind: 'ok' });
  expect([bmc.machine.power, bmc.openSessions()]).toEqual(['on', 0]);
  await expect.poll(bmc.connections).toBe(0);
});

test('the driver is planned as a power device, and can cycle the power', async () => {
  const { bmc, ports } = await setUp({ quirks: { transitionalReadings: 2 } });
  const metadata = await createAgentCatalog(ports).metadata('fence_redfish_builtin');
  const plan = planMethod(method('bmc', bmc.builtIn()), 'configured', () => metadata);
  expect(plan).toMatchObject({ off: [{ verifiable: true, cutsPower: true }], on: [bmc.builtIn()] });
  expect(await redfishDriver.call(ports, bmc.builtIn(), 'reboot', 'node2')).toMatchObject({ kind: 'ok' });
  expect(bmc.machine.orders).toEqual(['ForceOff', 'On']);
});

describe('discovery', () => {
  test('is not repeated for a fence', async () => {
    const { call, requests } = await setUp();
    await call('status');
    requests();
    await call('off');
    await call('status');
    expect(requests()).toEqual([RESET, `GET ${SYSTEM}`, `GET ${CHASSIS}`]);
  });

  test('is not part of the response time from which the fence delay is estimated', async () => {
    const { bmc, ports, skip } = await setUp();
    const { ms } = await checkDevice(withLatency(ports, skip, 60_000, 60_000), bmc.builtIn(), 'node2');
    expect(Math.floor(ms / 60_000)).toBe(1);
  });

  test('is repeated after a 404', async () => {
    const { bmc, call } = await setUp();
    await call('status');
    const moved = '/redfish/v1/Chassis/New';
    Object.assign(bmc.tree, { [moved]: bmc.tree[CHASSIS] });
    delete bmc.tree[CHASSIS];
    Object.assign(bmc.tree[SYSTEM] ?? {}, { Links: { Chassis: [{ '@odata.id': moved }] } });
    bmc.quirks.fail = { method: 'POST', status: 404, times: 2 };
    expect(await call('off')).toMatchObject({ kind: 'ok' });
    expect(await call('status')).toEqual(OFF);
    expect(bmc.requests.filter(({ path }) => path === '/redfish/v1/Systems')).toHaveLength(2);
  });

  test.each([
    ['the same', undefined, 'ok'],
    ['another', 'ffff7555-7742-3448-3784-823347823834', 'failed'],
  ])('after a 404 finds %s machine under a new path', async (_, uuid, kind) => {
    const { bmc, call } = await setUp();
    await call('status');
    const moved = '/redfish/v1/Systems/2';
    bmc.tree[moved] = { ...bmc.tree[SYSTEM], ...(uuid && { UUID: uuid }), PowerState: 'Off', Links: {} };
    bmc.tree['/redfish/v1/Systems'] = { Members: [{ '@odata.id': moved }] };
    bmc.quirks.fail = { path: SYSTEM, status: 404, times: Infinity };
    expect([await call('monitor'), await call('monitor')]).toMatchObject([{ kind }, { kind }]);
  });

  test('ignores a system without power control', async () => {
    const { bmc, call } = await setUp({ tree: smallTree({ second: 'board' }) });
    await call('off');
    expect(bmc.machine.power).toBe('off');
  });

  test('requires systems_uri for several servers, and ignores their enclosure', async () => {
    const { bmc, call } = await setUp({ tree: smallTree({ second: 'server' }) });
    expect(await call('off')).toMatchObject(failure('refused', `several systems (${SYSTEM}, `));
    expect(bmc.machine.orders).toEqual([]);
    const device = bmc.builtIn({ systems_uri: SYSTEM });
    await call('off', device);
    expect([await call('status', device), bmc.othersOff.size]).toEqual([OFF, 0]);
  });
});

describe('a power command', () => {
  test.each([400, 409] as const)('succeeds after status %d if the power is in that state', async (status) => {
    const { bmc, call } = await setUp({ quirks: { redundantCommand: status } });
    expect(await call('on')).toMatchObject({ kind: 'ok' });
    bmc.machine.power = 'off';
    expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
  });

  test.each([1, 2, 4])('reports an outage if a BMC reads off after %d failed requests', async (times) => {
    const { bmc, call } = await setUp();
    await call('status');
    Object.assign(bmc.quirks, { fail: { status: 503, times }, powerState: 'Off', chassisPowerState: 'Off' });
    expect(await call('off')).toMatchObject(failure('garbage', 'may have restarted'));
  });

  test('fails if the BMC keeps refusing it', async () => {
    const { call } = await setUp({ quirks: { tooSoon: { status: 409, times: 1_000 } } });
    expect(await call('off')).toMatchObject(failure('refused', 'refused ForceOff (HTTP 409'));
  });

  test('names the missing privilege', async () => {
    const { call } = await setUp({ quirks: { readOnly: true } });
    expect(await call('off')).toMatchObject(failure('refused', 'the Operator role'));
  });
});

describe('a fence', () => {
  async function setUpFence(quirks: Quirks) {
    const fixture = await setUp({ quirks });
    const round = request({ methods: [method('bmc', fixture.bmc.builtIn())] });
    const fence = () => fenceOnce(round, fixture.ports, () => {}, new AbortController().signal);
    return { ...fixture, fence };
  }

  test.each([500, 502, 503])('is not confirmed by a false off after status %d', async (status) => {
    const { bmc, ports, fence } = await setUpFence({ fail: { method: 'POST', status, times: Infinity } });
    for (let restart = 0; restart < 2; restart += 1) {
      expect(await checkDevice(ports, bmc.builtIn(), 'node2')).toMatchObject({ power: 'on' });
      Object.assign(bmc.quirks, { powerState: 'Off', chassisPowerState: 'Off' });
      expect([await fence(), await fence()]).toMatchObject([{ kind: 'failed' }, { kind: 'failed' }]);
      Object.assign(bmc.quirks, { powerState: undefined, chassisPowerState: undefined });
    }
  });

  test('is confirmed by a stable off if the BMC always returns status 500 for a host that is off', async () => {
    const { bmc, skip, fence } = await setUpFence({ fail: { method: 'POST', status: 500, times: Infinity } });
    bmc.machine.power = 'off';
    await fence();
    skip(STABLE_FOR);
    expect(await fence()).toMatchObject({ kind: 'proven' });
  });
});

describe('a chassis that stays on', () => {
  const STAYS_ON: Quirks = { chassisPowerState: 'On' };
  async function fence({ bmc, ports, skip }: Awaited<ReturnType<typeof setUp>>, attributes = {}) {
    const round = request({ methods: [method('bmc', bmc.builtIn(attributes))] });
    return fenceOnce(round, withLatency(ports, skip, 30_000, 30_000), () => {}, new AbortController().signal);
  }

  test('prevents the proof, and the error has a remedy that works', async () => {
    const fixture = await setUp({ quirks: STAYS_ON });
    const reason = expect.stringMatching(
      /its chassis \/redfish\/v1\/Chassis\/1 reports On.*ignore_chassis="yes"/,
    );
    expect(await fence(fixture)).toMatchObject({ kind: 'failed', reason });
    expect(await fence(fixture, { ignore_chassis: 'yes' })).toMatchObject({ kind: 'proven' });
  });

  test.each([
    ['is ignored on iLO', { PostState: 'FinishedPost' }, 'proven'],
    ['still applies to other firmware from HPE', {}, 'failed'],
  ])('%s', async (_, Hpe, kind) => {
    const fixture = await setUp({ quirks: STAYS_ON });
    Object.assign(fixture.bmc.tree[SYSTEM] ?? {}, { Oem: { Hpe } });
    expect(await fence(fixture)).toMatchObject({ kind });
  });
});

describe('the fence race', () => {
  test('is checked after the login and the stall check', async () => {
    const { bmc, call } = await setUp({ quirks: { basic: 'disabled' } });
    await call('status');
    let isInTurn = true;
    const confirmed = async (): Promise<void> => {
      await Promise.resolve();
      isInTurn = bmc.openSessions() === 0;
    };
    const answer = await call('off', bmc.builtIn(), { confirmed, isInTurn: () => isInTurn });
    expect(answer).toMatchObject({ failure: 'postponed' });
    expect([bmc.machine.power, bmc.openSessions()]).toEqual(['on', 0]);
  });

  test.each<Quirks>([
    { tooSoon: { status: 409, times: 1 } },
    { redirect: { method: 'POST', status: 307 } },
    { fail: { method: 'POST', status: 404, times: 1 } },
  ])('also applies to a repetition after %j', async (quirks) => {
    const { bmc, call } = await setUp({ quirks });
    const posts = (): number => bmc.requests.filter(({ method }) => method === 'POST').length;
    expect(await call('off', bmc.builtIn(), { isInTurn: () => posts() === 0 })).toMatchObject({
      kind: 'failed',
    });
    expect([posts(), bmc.machine.power]).toEqual([1, 'on']);
  });

  test('does not include the login and the handshake of a slow BMC', async () => {
    const { bmc, call, ports, requests, skip } = await setUp({ quirks: { basic: 'disabled' } });
    const connect: typeof ports.https.connect = (target, cancel) => {
      skip(2_000);
      return ports.https.connect(target, cancel);
    };
    const slow = { ...ports, https: { connect } };
    await call('status', bmc.builtIn(), slow);
    const kept = redfishDriver.keepSessions?.(slow, bmc.builtIn(), 60_000);
    await kept?.open();
    requests();
    expect(await call('off', bmc.builtIn(), { ...slow, isInTurn: () => false })).toMatchObject({
      failure: 'postponed',
    });
    const began = ports.clock.now();
    const isInTurn = (): boolean => ports.clock.now() - began < 2_000 || bmc.machine.power === 'off';
    expect(await call('off', bmc.builtIn(), { ...slow, isInTurn })).toMatchObject({ kind: 'ok' });
    expect(requests()).toEqual([RESET]);
    await kept?.open();
    kept?.release();
    await expect.poll(() => [bmc.openSessions(), bmc.connections()]).toEqual([0, 0]);
  });
});

describe('a reading of a host that is off', () => {
  async function readWith(quirks: Quirks, attributes = {}) {
    const { bmc, call } = await setUp();
    const device = bmc.builtIn(attributes);
    await call('status', device);
    bmc.machine.power = 'off';
    Object.assign(bmc.quirks, quirks);
    const answer = await call('status', device);
    await expect.poll(bmc.connections).toBe(0);
    return answer;
  }

  test.each(['PoweringOff', 'PoweringOn', 'Paused', 'Reset'])('is on for %s', async (state) => {
    expect(await readWith({ powerState: state })).toEqual(ON);
    expect(await readWith({ chassisPowerState: state })).toEqual(ON);
  });

  test.each(['Unknown', 'off', 'Off ', null, 'missing'])('fails for the state %j', async (state) => {
    expect(await readWith({ powerState: state })).toMatchObject(failure('garbage', 'power state'));
    expect(await readWith({ chassisPowerState: state })).toMatchObject(failure('garbage', 'for the chassis'));
  });

  test('ignores a chassis that has never reported a state', async () => {
    const { bmc, call } = await setUp({ quirks: { chassisPowerState: 'missing' } });
    bmc.machine.power = 'off';
    expect(await call('status')).toEqual(OFF);
  });

  test.each([202, 404, 500])('fails if the chassis returns status %d', async (status) => {
    const answer = await readWith({ fail: { path: CHASSIS, status, times: 9 } });
    expect(answer).toMatchObject(failure('refused', `HTTP ${status}`));
  });

  test.each<[Damage, string]>([
    ['oversized', 'larger than 1 MiB'],
    ['endless', 'larger than 1 MiB'],
    ['truncated', 'truncated'],
    ['truncated-chunks', 'truncated'],
    ['truncated-json', 'invalid JSON'],
    ['html', 'invalid JSON'],
    ['not-http', 'not valid HTTP'],
    ['hang-up', 'closed without a complete response'],
  ])('fails if the response is %s', async (kind, reason) => {
    expect(await readWith({ damage: { kind } })).toMatchObject(failure('garbage', reason));
  });

  test('fails if the response never ends', async () => {
    const answer = await readWith({ damage: { kind: 'trickle' } }, { shell_timeout: '1' });
    expect(answer).toMatchObject(failure('silent', 'no complete response within 1 s'));
  });

  test('fails in a redirect loop', async () => {
    const answer = await readWith({ redirect: { status: 308, loop: true } });
    expect(answer).toMatchObject(failure('garbage', 'more than 3 times'));
  });
});

test.each(['127.0.0.1', '127.0.0.2'])('follows no redirect or link to another server at %s', async (host) => {
  const { bmc: other } = await setUp({ address: { host, port: 0 } });
  const origin = `https://${host}:${other.port}`;
  const elsewhere = failure('garbage', `another host or port (${origin})`);
  const redirected = await setUp({ quirks: { redirect: { path: SYSTEM, status: 307, origin } } });
  expect(await redirected.call('status')).toMatchObject(elsewhere);
  for (const prefix of [origin, origin.replace('https:', '')]) {
    const { bmc, call } = await setUp();
    bmc.tree['/redfish/v1/Systems'] = { Members: [{ '@odata.id': `${prefix}${SYSTEM}` }] };
    expect(await call('off')).toMatchObject(elsewhere);
  }
  expect(other.requests).toEqual([]);
});

test('a call ends when it is canceled or exceeds the timeout of the device', async () => {
  const { bmc, call, ports } = await setUp();
  bmc.machine.mood = 'silent';
  const cancel = new AbortController();
  const answer = redfishDriver.call(ports, bmc.builtIn(), 'off', 'node2', cancel.signal);
  await expect.poll(() => bmc.requests.length).toBe(1);
  cancel.abort();
  expect(await answer).toMatchObject({ failure: 'cancelled' });
  expect(await call('status', bmc.builtIn({}, 50))).toMatchObject(
    failure('timeout', 'timed out after 50 ms'),
  );
  await expect.poll(bmc.connections).toBe(0);
});
