/** The real fence_redfish and fence_ilo, run by the fencer against simulated management controllers. */
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { ProcessId } from '#src/base/ports.ts';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { type Certificate, type Controller, selfSigned } from '#test/fencing/support/management.ts';
import { cycleWithDebianAgent } from '#test/fencing/support/redfish/debian-agent.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { startRedfish } from '#test/fencing/support/redfish.ts';
import { startRibcl } from '#test/fencing/support/ribcl.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';
import { until } from '#test/host/until.ts';

let tls: Certificate;
beforeAll(async () => {
  tls = await selfSigned();
});

const BUTTON = 'HOLD_PWR_BTN TOGGLE="yes"';

describe.each([
  {
    title: 'Redfish',
    agent: 'fence_redfish',
    start: startRedfish,
    off: 'ForceOff',
    on: 'On',
    denied:
      'the controller did not list its systems, usually because of a wrong user name or password [exit code 1]',
    gone: /^127\.0\.0\.1 port \d+: Connection refused \[exit code 1\]$/,
    distrusted: /its certificate is not trusted \(set ssl_insecure="1"/,
  },
  {
    title: 'iLO 2 (RIBCL)',
    agent: 'fence_ilo',
    start: startRibcl,
    off: BUTTON,
    on: BUTTON,
    denied:
      'Unable to connect/login to fencing device (wrong user name or password, or the device does not respond) [exit code 1]',
    gone: /^Unable to connect\/login to fencing device \(.*the device does not respond\)/,
    distrusted: /^Unable to connect\/login to fencing device/,
  },
])('$title', ({ agent, start, off, on, denied, gone, distrusted }) => {
  const withController =
    (act: (controller: Controller) => Promise<void>): (() => Promise<void>) =>
    async () => {
      const controller = await start(tls);
      try {
        await act(controller);
      } finally {
        await controller.stop();
      }
    };

  test.concurrent(
    'a node is powered off, confirmed off, and powered on again',
    withController(async ({ machine, fence }) => {
      const { first, job } = watchFence(request({ methods: [method('bmc', fence())] }), realPorts());
      expect(await first('confirmed')).toMatchObject({ verified: true, alreadyOff: false, powerOn: true });
      expect(machine).toMatchObject({ power: 'off', orders: [off] });
      expect(await job.powerOn()).toBe(true);
      expect(machine).toMatchObject({ power: 'on', orders: [off, on] });
    }),
  );

  test.concurrent(
    'a wrong password fails, is reported as such, and is never shown',
    withController(async ({ machine, fence }) => {
      const ports = realPorts();
      const { first, job, seen } = watchFence(
        request({ methods: [method('bmc', fence({ password: 'wr0ng-Pa55' }))] }),
        ports,
      );
      // On a busy machine, the status query may time out before the agent gives up its login.
      expect((await first('attempt-failed')).reason).toBeOneOf([
        `${denied}; status cannot be read either`,
        `${denied}; status cannot be read: ${agent} timed out after 10 s`,
      ]);
      expect(machine).toMatchObject({ power: 'on', orders: [] });
      expect(machine.refusals).toBeGreaterThan(0);
      job.replaceMethods([method('bmc', fence())]);
      await first('confirmed');
      expect(machine).toMatchObject({ power: 'off', orders: [off] });
      expect(ports.log.lines.join() + JSON.stringify(seen)).not.toMatch(/wr0ng-Pa55|s3cret/);
    }),
  );

  test.concurrent.each(['refuses', 'lies'] as const)('the fence fails with a controller that %s', (mood) =>
    withController(async ({ machine, fence }) => {
      machine.mood = mood;
      const { first, seen } = watchFence(request({ methods: [method('bmc', fence())] }), realPorts());
      expect((await first('attempt-failed')).reason).toMatch(
        /^Timed out waiting to power OFF \(the power stayed on because .*; status still reads on$/,
      );
      expect(seen.map(({ type }) => type)).not.toContain('confirmed');
      machine.mood = 'obeys';
      await first('confirmed');
      expect(machine).toMatchObject({ power: 'off', orders: [off, off] });
    })(),
  );

  test.concurrent(
    'a controller that never responds is abandoned at the deadline, and no process remains',
    withController(async ({ machine, fence, connections }) => {
      machine.mood = 'silent';
      const ports = realPorts();
      const started: ProcessId[] = [];
      const { first, job } = watchFence(request({ methods: [method('bmc', fence({}, 1_500))] }), {
        ...ports,
        agentStarted: (process) => void started.push(process),
      });
      expect((await first('attempt-failed')).reason).toContain(`${agent} timed out after 1.5 s`);
      await job.cancel();
      expect(started.length).toBeGreaterThan(0);
      expect(started.filter((process) => ports.commands.alive(process))).toEqual([]);
      // A surviving child of the agent would keep its connection open, and gnutls-cli runs in its own session.
      await until('all connections are closed', () => connections() === 0);
      expect(machine).toMatchObject({ power: 'on', orders: [] });
    }),
  );

  test.concurrent(
    'a device check reports the power state or the fault, without a power command',
    withController(async ({ machine, fence, stop }) => {
      const ports = realPorts();
      expect(await checkDevice(ports, fence(), 'node2')).toMatchObject({ ok: true, power: 'on' });
      machine.power = 'off';
      expect(await checkDevice(ports, fence(), 'node2')).toMatchObject({ ok: true, power: 'off' });
      const { ssl_insecure: _, ...strict } = fence().attributes;
      expect(await checkDevice(ports, { ...fence(), attributes: strict }, 'node2')).toMatchObject({
        ok: false,
        reason: expect.stringMatching(distrusted),
      });
      await stop();
      expect(await checkDevice(ports, fence(), 'node2')).toMatchObject({
        ok: false,
        reason: expect.stringMatching(gone),
      });
      expect(machine.orders).toEqual([]);
    }),
  );
});

test('fence_redfish works with another layout of the Redfish test server, and with its HTTP quirks', async () => {
  const bmc = await startRedfish(tls, {
    tree: smallTree({ id: 'System.Embedded.1', actionInfo: true }),
    quirks: {
      basic: 'unadvertised',
      hostCheck: true,
      strictHeaders: true,
      framing: 'close',
      redirect: { status: 307, method: 'POST' },
      trailingSlash: 'redirected',
    },
  });
  onTestFinished(bmc.stop);
  await cycleWithDebianAgent(bmc);
  expect(bmc.requests.map(({ path }) => path)).toContain(`/moved${bmc.system}/Actions/ComputerSystem.Reset/`);
});
