/** The real fence_ipmilan and ipmitool, with a simulated BMC on loopback. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { agentDirectory } from '#test/fencing/support/agents.ts';
import { BMC_PASSWORD, type Bmc, startBmc } from '#test/fencing/support/bmc.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';

let bmc: Bmc;
beforeEach(async () => {
  bmc = await startBmc();
});
afterEach(() => bmc.stop());

test('a node is powered off, confirmed off, and powered on again on request', async () => {
  const { first, job } = watchFence(request({ methods: [method('ipmi', bmc.fence())] }), realPorts());
  expect(await first('confirmed')).toMatchObject({
    method: 'ipmi',
    evidence: 'status read off twice on ipmi-node2',
    verified: true,
    powerOn: true,
  });
  expect(await bmc.power()).toBe('off');
  expect(await bmc.orders()).toEqual(['power 0']);
  expect(await job.powerOn()).toBe(true);
  expect(await bmc.power()).toBe('on');
});

test('a wrong password fails without being shown, and the fence is retried with the corrected password', async () => {
  const ports = realPorts();
  const wrong = bmc.fence({ password: 'wr0ng-Pa55' });
  const { first, job, seen } = watchFence(request({ methods: [method('ipmi', wrong)] }), ports);
  const failed = await first('attempt-failed');
  expect(failed).toMatchObject({ device: 'ipmi-node2', round: 1 });
  expect(failed.reason).toMatch(/wrong user name or password.*status cannot be read either/);
  expect(failed.retryAt).not.toBeNull();
  expect(job.state).toMatchObject({ what: 'backing-off', lastError: failed.reason });
  expect(await bmc.power()).toBe('on');
  expect(seen.map(({ type }) => type)).not.toContain('confirmed');

  job.replaceMethods([method('ipmi', bmc.fence())]);
  await first('confirmed');
  expect(await bmc.power()).toBe('off');
  const everything = ports.log.lines.join('\n') + JSON.stringify(seen);
  expect(everything).not.toContain('wr0ng-Pa55');
  expect(everything).not.toContain(BMC_PASSWORD);
});

test('no command is sent to a node that is already off', async () => {
  await bmc.setPower(false);
  const { first } = watchFence(
    request({ methods: [method('ipmi', bmc.fence())], precheck: 'first' }),
    realPorts(),
  );
  expect(await first('confirmed')).toMatchObject({ alreadyOff: true });
  expect(await bmc.orders()).toEqual([]);
});

test('the fence fails if the BMC acknowledges the command and does nothing', async () => {
  await bmc.setStuck(true);
  const { first, job, seen } = watchFence(request({ methods: [method('ipmi', bmc.fence())] }), realPorts());
  expect((await first('attempt-failed')).reason).toMatch(/power stayed on.*status still reads on/);
  await bmc.setStuck(false);
  await first('confirmed');
  expect(seen.map(({ type }) => type)).toEqual(['shot', 'attempt-failed', 'shot', 'confirmed']);
  expect(await bmc.power()).toBe('off');
  await job.cancel();
});

test('a device check reports the power state or the fault, without affecting the node', async () => {
  const ports = realPorts();
  const catalog = createAgentCatalog(ports);
  expect(await checkDevice({ ...ports, catalog }, bmc.fence(), 'node2')).toMatchObject({
    ok: true,
    power: 'on',
  });
  await bmc.setPower(false);
  expect(await checkDevice(ports, bmc.fence(), 'node2')).toMatchObject({ ok: true, power: 'off' });
  const wrong = await checkDevice(ports, bmc.fence({ password: 'wr0ng-Pa55' }), 'node2');
  expect(wrong).toMatchObject({ ok: false, reason: expect.stringContaining('wrong user name or password') });
  const missing = await checkDevice(
    { ...ports, catalog },
    { ...bmc.fence(), agent: 'fence_not_installed', timeout: 5_000 },
    'node2',
  );
  expect(missing).toMatchObject({ ok: false, reason: expect.stringContaining('is fence-agents installed?') });
  expect(await bmc.orders()).toEqual([]);
});

test('a password that a passwd_script prints is used', async () => {
  const agents = await agentDirectory();
  try {
    const script = await agents.script('password', `echo '${BMC_PASSWORD}'`);
    const { password: _, ...attributes } = bmc.fence().attributes;
    const fence = { ...bmc.fence(), attributes: { ...attributes, passwd_script: script } };
    expect(await checkDevice(realPorts(), fence, 'node2')).toMatchObject({ ok: true, power: 'on' });
  } finally {
    await agents.remove();
  }
});
