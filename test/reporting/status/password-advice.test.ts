/** The advice to correct a password appears only if the password can be the cause of the failure. */
import { expect, test } from 'vitest';
import { NO_LOG } from '#src/base/ports.ts';
import { correctDevice } from '#src/cluster/fencing/status.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import { testDevice } from '#src/fencing/agents/calls.ts';
import { powerOff } from '#src/fencing/attempt.ts';
import { type AgentPorts, type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { createClock } from '#src/host/clock.ts';
import { deviceWarnings } from '#src/reporting/status/fencing.ts';
import { device } from '#test/fencing/support/world.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const ADVICE = 'if the password is wrong';
const attributes = { password_script: '/bin/cat /etc/picket/bmc.passwd' };

test.each<[string, string, Failed, boolean]>([
  ['a rejected password', 'fence_ipmi', failed('login', 'x'), true],
  ['a denied privilege', 'fence_ipmi', { ...failed('login', 'x'), notPassword: true }, false],
  ['a refused command', 'fence_redfish_builtin', failed('refused', 'x'), false],
  ['a timeout', 'fence_redfish_builtin', failed('timeout', 'x'), false],
  ['a silent BMC', 'fence_ipmi', failed('silent', 'x'), false],
  ['any failure', 'fence_ipmilan', failed('refused', 'x'), true],
])('%s with %s', async (_, agent, answer, isAdvised) => {
  const bmc = device({ name: 'bmc', agent, attributes });
  const result = await powerOff(
    {
      clock: createClock(),
      call: async () => ({ ...answer, ms: 1 }),
      report: () => {},
      trust: () => 'trusted',
    },
    {
      kind: 'plan',
      method: 'm',
      off: [{ device: bmc, command: 'off', verifiable: true, cutsPower: true }],
      on: [],
    },
    new AbortController().signal,
  );
  const fact = result.kind === 'failed' && result.notPassword && { notPassword: result.notPassword };
  const fence = [{ name: 'm', devices: [bmc] }];
  const record = { attempts: 1, lastError: 'x', ...fact } as FenceRecord;
  const remedies = correctDevice(fence, record);
  expect(JSON.stringify(remedies).includes(ADVICE)).toBe(isAdvised);

  const base = clusterConfig({ nodes: 2, services: [] });
  const warnings = deviceWarnings(
    {
      config: { ...base, nodes: base.nodes.map((node) => ({ ...node, fence })) },
      self: 1,
      view: undefined,
      ledger: new Map(),
      devices: {
        faults: [{ node: 'node2', device: 'bmc', since: 0, why: 'x', ...fact }],
        wasChecked: () => true,
      },
    },
    [],
  );
  expect(warnings).toHaveLength(1);
  expect(JSON.stringify(warnings).includes(ADVICE)).toBe(isAdvised);
});

test('a fence test also rules out the password', async () => {
  // Without an address, the driver fails before it uses any other port.
  const ports = { clock: createClock(), log: NO_LOG } as AgentPorts;
  const bmc = device({ name: 'bmc', agent: 'fence_redfish_builtin', attributes });
  const result = await testDevice(ports, { label: 'bmc', method: 'm', device: bmc }, 'node2');
  expect(result).toMatchObject({ ok: false, notPassword: true });
});
