/** The built-in Redfish driver detects a BMC, and reads its identity and its sensors. */
import { expect, test } from 'vitest';
import { testDevice } from '#src/fencing/agents/calls.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import { CONTROLLER_USER } from '#test/fencing/support/management.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { ON, setUp } from './fixture.ts';

test('detects Redfish without credentials', async () => {
  const { bmc, ports } = await setUp();
  const detect = () => redfishDriver.detect?.(ports, { ip: '127.0.0.1', port: bmc.port });
  expect(await detect()).toEqual({
    attributes: { ipport: String(bmc.port), ssl_fingerprint: bmc.fingerprint() },
    description: 'Contoso Test BMC',
  });
  expect(bmc.sawCredentials()).toBe(false);
  bmc.quirks.damage = { kind: 'html' };
  expect(await detect()).toBeUndefined();
});

test.each([
  [{ RoleId: 'Operator' }, 'yes'],
  [{ RoleId: 'ReadOnly' }, 'no'],
  [{ RoleId: 'ReadOnly', Oem: { Hpe: { Privileges: { VirtualPowerAndResetPriv: true } } } }, 'yes'],
  [{ RoleId: 'Custom' }, 'unseen'],
  [{ RoleId: 'Operator', UserName: 'root' }, 'unseen'],
])('a device test reports the identity and the right of %j', async (account, right) => {
  const tree = smallTree({ serial: 'SN42' });
  Object.assign(tree['/redfish/v1/'] ?? {}, { AccountService: { '@odata.id': '/service' } });
  tree['/service'] = { Accounts: { '@odata.id': '/accounts' } };
  tree['/accounts'] = { Members: [{ '@odata.id': '/hidden' }, { '@odata.id': '/own' }] };
  tree['/own'] = { UserName: CONTROLLER_USER, ...account };
  const { bmc, ports } = await setUp({ tree });
  expect(
    await testDevice(ports, { label: 'bmc', method: 'bmc', device: bmc.builtIn() }, 'node2'),
  ).toMatchObject({
    ok: true,
    right,
    identity: { guids: ['38947555774234483784823347823834'], serials: ['SN42'] },
  });
});

test.each([
  [undefined, []],
  ['failed-supply', [{ kind: 'power', name: 'PSU 2', problem: 'a critical state' }]],
  ['failed-fan', [{ kind: 'fan', name: 'Fan 1', problem: 'a critical state' }]],
  ['overheated', [{ kind: 'temperature', name: 'Inlet', problem: 'a critical state' }]],
  ['none', undefined],
] as const)('reads the sensors (%s) in both layouts', async (sensors, faults) => {
  for (const subsystems of [false, true]) {
    const { bmc, call, ports } = await setUp({
      tree: smallTree({ subsystems, ...(sensors && { sensors }) }),
    });
    await call('status');
    const reader = redfishDriver.sensors?.(ports, bmc.builtIn());
    expect(await reader?.read()).toEqual(faults);
    reader?.close();
    await expect.poll(() => [bmc.openSessions(), bmc.connections()]).toEqual([0, 0]);
  }
});

test('a refused session for the sensors neither hides them nor blocks a fence', async () => {
  const quirks = {
    fail: { method: 'POST', path: '/redfish/v1/SessionService/Sessions', status: 403, times: 9 },
  } as const;
  const { bmc, call, ports } = await setUp({ quirks, tree: smallTree({ sensors: 'failed-fan' }) });
  await call('status');
  const reader = redfishDriver.sensors?.(ports, bmc.builtIn());
  expect([await reader?.read(), await reader?.read()]).toMatchObject([undefined, [{ kind: 'fan' }]]);
  expect([await call('off'), bmc.machine.power]).toMatchObject([{ kind: 'ok' }, 'off']);
});

test('the sensors are unknown while the system reads off, which triggers a device check', async () => {
  const { bmc, call, ports } = await setUp();
  await call('status');
  const reader = redfishDriver.sensors?.(ports, bmc.builtIn());
  expect(await reader?.read()).toEqual([]);
  bmc.quirks.powerState = 'Off';
  expect(await reader?.read()).toBeUndefined();
});

test('another call interrupts the reading of the sensors', async () => {
  const path = '/redfish/v1/Chassis/1/Power';
  const { bmc, call, ports } = await setUp({ quirks: { slow: { path, ms: 600_000 } } });
  const device = bmc.builtIn({ shell_timeout: '600' }, 600_000);
  await call('status', device);
  const reader = redfishDriver.sensors?.(ports, device);
  const reading = reader?.read();
  await expect.poll(() => bmc.requests.at(-1)?.path).toBe(path);
  expect([await call('status', device), await reading]).toEqual([ON, undefined]);
  bmc.quirks.slow = undefined;
  expect(await reader?.read()).toEqual([]);
});
