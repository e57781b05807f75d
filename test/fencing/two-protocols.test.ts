/** IPMI and Redfish reach the same BMC, so a reason to distrust one of them also applies to the other. */
import { expect, test } from 'vitest';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { DEVICES as DEVICE_FAULTS } from '#src/cluster/ledger/device-records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import { responsiveFirst } from '#src/fencing/method-order.ts';
import { nodeKey } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { device, method } from '#test/fencing/support/world.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const DEVICES = {
  ipmi: device({ name: 'ipmi', agent: 'fence_ipmi' }),
  redfish: device({ name: 'redfish', agent: 'fence_redfish_builtin' }),
  pdu: device({ name: 'pdu', agent: 'fence_apc_snmp' }),
  kdump: device({ name: 'kdump', agent: 'fence_kdump' }),
};
const METHODS = [DEVICES.ipmi, DEVICES.redfish, DEVICES.pdu].map((one) => method(one.name, one));
const RESULTS = {
  silent: ['status', { kind: 'failed', failure: 'silent', reason: '', ms: 0 }],
  on: ['status', { kind: 'power', on: true, ms: 0 }],
  off: ['status', { kind: 'power', on: false, ms: 0 }],
  accepted: ['off', { kind: 'ok', text: '', ms: 0 }],
} as const;

/** A step is a device and its result, or a number of seconds. */
function clockAfter(steps: string) {
  const clock = manualClock();
  for (const step of steps.split(', ')) {
    const [name, result] = step.split(' ') as [keyof typeof DEVICES, keyof typeof RESULTS | undefined];
    if (result === undefined) clock.advance(1_000 * Number(name));
    else outagesOf(clock, DEVICES[name], 'n2').record(RESULTS[result][0], RESULTS[result][1]);
  }
  return clock;
}

test.each([
  ['redfish on, ipmi silent, redfish accepted, redfish off', 'settling'],
  ['ipmi silent, redfish off', 'settling'],
  ['redfish off, 31, ipmi silent, redfish off', 'settling'],
  ['ipmi silent, redfish on, ipmi on, ipmi silent, redfish off', 'settling'],
  ['ipmi silent, redfish on, redfish accepted, redfish off', 'trusted'],
  // A protocol that is permanently disabled must not prevent the fence.
  ['ipmi silent, redfish on, ipmi silent, redfish off', 'trusted'],
  ['ipmi silent, redfish off, 20, ipmi silent, 11, redfish off', 'trusted'],
  ['redfish accepted, ipmi silent, redfish off', 'trusted'],
  ['pdu silent, redfish off', 'trusted'],
  ['kdump silent, redfish off', 'trusted'],
])('after %s, Redfish is %s', (steps, trust) => {
  expect(outagesOf(clockAfter(steps), DEVICES.redfish, 'n2').trust()).toBe(trust);
});

test.each([
  ['redfish on, pdu on, ipmi silent', 'pdu'],
  ['ipmi silent, redfish on, pdu on', 'redfish'],
  ['redfish on, pdu silent, ipmi silent', 'redfish'],
])('after %s, the fence begins with %s', (steps, first) => {
  expect(responsiveFirst(clockAfter(steps), METHODS, 'n2')[0]?.name).toBe(first);
});

test.each([
  ['ipmi', ['ipmi', 'redfish']],
  ['pdu', ['pdu']],
])('a false "off" from %s discredits %j', (label, names) => {
  const [reporter, target] = [1, 2].map((id) => ({ id, name: `n${id}`, fence: METHODS })) as unknown as [
    NodeConfig,
    NodeConfig,
  ];
  const faults = [{ node: 'n2', device: label, since: 0, why: '', saysOff: true }];
  const ledger = new Map([
    [nodeKey(1), { value: { standing: 'member' } }],
    [DEVICE_FAULTS.key(1), { value: { faults } }],
  ]) as unknown as Ledger;
  const doubted = Object.values(DEVICES).filter(doubtedDevices([reporter, target], ledger, target));
  expect(doubted.map(({ name }) => name)).toEqual(names);
});
