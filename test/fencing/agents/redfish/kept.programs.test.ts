/** The connection and the session that the built-in Redfish driver keeps while a fence is expected. */
import { createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import { fenceOnce } from '#src/fencing/one-round.ts';
import { listen } from '#test/fencing/support/management.ts';
import type { Quirks } from '#test/fencing/support/redfish/quirks.ts';
import { method, request } from '#test/fencing/support/world.ts';
import { setUp, TLS, withLatency } from './fixture.ts';

const READING = ['GET /redfish/v1/Systems/1', 'GET /redfish/v1/Chassis/1'];
const RESET = 'POST /redfish/v1/Systems/1/Actions/ComputerSystem.Reset';

/** The host is off, and an early reading has shown that. `lose` makes the open connections stop delivering. */
async function afterEarlyReading(quirks: Quirks = {}) {
  const fixture = await setUp({ quirks });
  const { bmc, skip } = fixture;
  const slow = withLatency(fixture.ports, skip, 800, 100);
  let generation = 0;
  const waits: number[] = [];
  const connect: AgentPorts['https']['connect'] = async (target, cancel) => {
    const [connection, own] = [await slow.https.connect(target, cancel), generation];
    if (connection.kind !== 'connected') return connection;
    return {
      ...connection,
      async request(sent, timeout, stop) {
        if (own === generation) return connection.request(sent, timeout, stop);
        waits.push(timeout);
        connection.close();
        return { kind: 'stalled', reason: 'no response' };
      },
    };
  };
  const ports = { ...slow, https: { connect } };
  const device = bmc.builtIn();
  const check = () => checkDevice(ports, device, 'node2');
  await check();
  const before = bmc.handshakes();
  bmc.machine.power = 'off';
  redfishDriver.connectAhead?.(ports, device);
  const kept = redfishDriver.keepSessions?.(ports, device, 60_000);
  onTestFinished(() => kept?.release());
  await kept?.open();
  expect(await check()).toMatchObject({ power: 'off' });
  fixture.requests();
  return {
    ...fixture,
    check,
    waits,
    handshakes: () => bmc.handshakes() - before,
    lose: () => {
      generation += 1;
    },
    trust: () => outagesOf(ports.clock, device, 'node2').trust(),
    fence: () =>
      fenceOnce(request({ methods: [method('bmc', device)] }), ports, () => {}, new AbortController().signal),
  };
}

test.each<Quirks>([{}, { basic: 'disabled' }])(
  'the early reading, the command and two further readings share one connection (%j)',
  async (quirks) => {
    const { fence, requests, handshakes } = await afterEarlyReading(quirks);
    expect(await fence()).toMatchObject({ kind: 'proven' });
    expect([requests(), handshakes()]).toEqual([[RESET, ...READING, ...READING], 1]);
  },
);

test('a connection that the BMC has just closed is replaced, and is no outage', async () => {
  const { bmc, fence, requests, handshakes, trust } = await afterEarlyReading();
  bmc.closeIdle();
  expect(await fence()).toMatchObject({ kind: 'proven' });
  expect([requests(), handshakes(), trust()]).toEqual([[RESET, ...READING, ...READING], 2, 'trusted']);
});

test('an expired session is replaced, and is no outage', async () => {
  const { bmc, fence, trust } = await afterEarlyReading({ basic: 'disabled' });
  bmc.quirks.fail = { status: 401, times: 1 };
  expect([await fence(), trust()]).toMatchObject([{ kind: 'proven' }, 'trusted']);
});

test('a connection that has silently died costs a short wait, and is no outage', async () => {
  const { check, fence, lose, skip, waits, trust } = await afterEarlyReading();
  for (const call of [check, fence]) {
    lose();
    skip(1_000);
    expect(await call()).toMatchObject(call === check ? { power: 'off' } : { kind: 'proven' });
  }
  expect([waits.length, trust()]).toEqual([2, 'trusted']);
  expect(Math.max(...waits)).toBeLessThan(15_000);
});

test('a dead connection does not hide that the BMC is down', async () => {
  const { bmc, check, lose, skip, trust } = await afterEarlyReading();
  lose();
  skip(1_000);
  await bmc.stop();
  expect([await check(), trust()]).toMatchObject([{ ok: false }, 'failed']);
});

test('a response that arrives without a request closes the connection', async () => {
  const { ports } = await setUp();
  const response = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}';
  let repeat = (): void => {};
  const server = createServer(TLS, (socket) => {
    repeat = () => void socket.write(response);
    socket.on('data', repeat).on('error', () => {});
  });
  const { port, stop } = await listen(server);
  onTestFinished(stop);
  const target = { host: '127.0.0.1', port, connectTimeout: 30_000, handshakeTimeout: 30_000 };
  const connection = await ports.https.connect({ ...target, trust: { kind: 'any' } });
  if (connection.kind !== 'connected') expect.fail(connection.kind);
  await connection.request({ method: 'GET', path: '/', headers: {} }, 30_000);
  expect(connection.isOpen()).toBe(true);
  repeat();
  await expect.poll(connection.isOpen).toBe(false);
});

test.each<[Quirks, number, number]>([
  [{}, 9, 5],
  [{ basic: 'disabled' }, 10, 5],
  [{ framing: 'close' }, 16, 40],
])('a device check predicts the requests of a fence (%j)', async (quirks, reading, fence) => {
  const { bmc, ports } = await setUp({ quirks });
  // The real time of the requests must not count.
  let now = 0;
  const still = { ...ports, clock: { ...ports.clock, now: () => now } };
  const slow = withLatency(
    still,
    (ms) => {
      now += ms;
    },
    800,
    100,
  );
  expect(await checkDevice(slow, bmc.builtIn(), 'node2')).toMatchObject({
    latency: { readingMs: 100 * reading, fenceMs: 100 * fence },
  });
});
