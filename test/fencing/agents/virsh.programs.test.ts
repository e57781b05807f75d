/** The real fence_virsh over a real ssh login. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { startVirshHost, type VirshHost } from '#test/fencing/support/virsh-host.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';

let host: VirshHost;
beforeEach(async () => {
  host = await startVirshHost();
});
afterEach(() => host.stop());

test('a guest is destroyed, confirmed off, and started again', async () => {
  const { first, job } = watchFence(request({ methods: [method('virsh', host.fence())] }), realPorts());
  expect(await first('confirmed')).toMatchObject({ verified: true, alreadyOff: false });
  expect(await host.state()).toBe('shut off');
  expect(await job.powerOn()).toBe(true);
  expect(await host.state()).toBe('running');
});

test('the fence fails with an unauthorized key', async () => {
  const { first, job } = watchFence(
    request({ methods: [method('virsh', host.fence({ identity_file: host.strangersKey }))] }),
    realPorts(),
  );
  expect((await first('attempt-failed')).reason).toBe(
    'Unable to connect/login to fencing device (wrong user name or password, or the device does not respond) [exit code 1]; status cannot be read either',
  );
  expect(await host.state()).toBe('running');
  await job.cancel();
});

test('an unknown guest is not treated as off', async () => {
  expect(await checkDevice(realPorts(), host.fence({ port: 'node3' }), 'node3')).toMatchObject({
    ok: false,
    reason: expect.stringContaining('You have to enter existing name/UUID of virtual machine!'),
  });
});

test('a guest that is off reads off', async () => {
  await host.setState('shut off');
  expect(await checkDevice(realPorts(), host.fence(), 'node2')).toMatchObject({ ok: true, power: 'off' });
});
