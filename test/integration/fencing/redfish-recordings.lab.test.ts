/** Debian's fence_redfish and the built-in driver against the recorded responses of real BMCs; see test/lab/README.md. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { checkDevice, testDevice } from '#src/fencing/agents/calls.ts';
import { identityOf } from '#src/fencing/drivers/identity.ts';
import { compatibleDriver, driverOf } from '#src/fencing/drivers/select.ts';
import { selfSigned } from '#test/fencing/support/management.ts';
import { cycleWithDebianAgent } from '#test/fencing/support/redfish/debian-agent.ts';
import { RECORDINGS } from '#test/fencing/support/redfish/recordings.ts';
import { at } from '#test/fencing/support/redfish/trees.ts';
import { type RedfishBmc, startRedfish } from '#test/fencing/support/redfish.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';

const tls = await selfSigned();

describe.each(RECORDINGS)('$name', ({ name, read: readTree }) => {
  const start = async (): Promise<RedfishBmc> => {
    const bmc = await startRedfish(tls, { tree: readTree(), quirks: { strictHeaders: true } });
    onTestFinished(bmc.stop);
    return bmc;
  };

  test('fence_redfish reads and switches the power', async () => {
    const bmc = await start();
    // The agent would choose the last system, which is a GPU board in this recording.
    await cycleWithDebianAgent(bmc, name === 'openbmc-two-systems' ? { systems_uri: bmc.system } : {});
  });

  test('the built-in driver fences the server and powers it on again', async () => {
    const bmc = await start();
    const { first, job } = watchFence(request({ methods: [method('bmc', bmc.builtIn())] }), realPorts());
    expect(await first('confirmed')).toMatchObject({ verified: true, alreadyOff: false });
    expect(bmc.machine).toMatchObject({ power: 'off', orders: ['ForceOff'] });
    expect(await job.powerOn()).toBe(true);
    expect(bmc.machine).toMatchObject({ power: 'on', orders: ['ForceOff', 'On'], refusals: 0 });
  });

  test('the built-in driver reads the identity with a session login, and closes the session', async () => {
    const bmc = await start();
    bmc.quirks.basic = 'disabled';
    const result = await testDevice(
      realPorts(),
      { label: 'bmc', method: 'bmc', device: bmc.builtIn() },
      'node2',
    );
    const { guids } = identityOf([String(at(bmc.tree[bmc.system], 'UUID'))], []);
    expect(result).toMatchObject({ ok: true, power: 'on', identity: { guids } });
    const product = await compatibleDriver(bmc.builtIn().agent)?.product(realPorts(), bmc.builtIn());
    expect(product).toContain(at(bmc.tree[bmc.system], 'Model') ?? 'firmware');
    await expect.poll(bmc.openSessions).toBe(0);
  });

  test('the built-in driver reports no fault in the recorded sensors, but reports a failed power supply', async () => {
    const bmc = await start();
    const ports = realPorts();
    // Sensors are read only after a device check has verified the password.
    await checkDevice(ports, bmc.builtIn(), 'node2');
    const read = async () => {
      const reader = driverOf(bmc.builtIn().agent).sensors?.(ports, bmc.builtIn());
      return await reader?.read().finally(() => reader.close());
    };
    const power =
      bmc.tree[`${at(bmc.tree[bmc.system], 'Links', 'Chassis', 0, '@odata.id')}/Power`.replace('//', '/')];
    // The OpenBMC recording has no sensors.
    expect(await read()).toBeOneOf(power === undefined ? [[], undefined] : [[]]);
    if (power === undefined) return;
    Object.assign(at(power, 'PowerSupplies', 1, 'Status') ?? {}, { Health: 'Critical' });
    expect(await read()).toMatchObject([{ kind: 'power' }]);
  });
});
