/** Whether a node can be fenced after it has lost all power together with its BMC. */
import { expect, test } from 'vitest';
import { assessPowerLoss, describePowerLoss, type PowerLoss } from '#src/config/fencing/power-loss.ts';
import { powerSource } from '#src/config/fencing/power-sources.ts';
import { load } from './sample.ts';

const AGENTS = {
  bmc: 'fence_ipmi',
  redfish: 'fence_redfish_builtin',
  pdu: 'fence_apc_snmp',
  own: '/opt/fence_own',
};

/** Each method is `self`, or its devices joined by `+`. A device with `:on` only restores the power. */
function assess(
  nodes: readonly (readonly string[])[],
  rest = '<cman two_node="1" expected_votes="1"/>',
): readonly PowerLoss[] {
  const node = (methods: readonly string[], index: number): string => {
    const device = (text: string): string => {
      const [name, action = 'reboot'] = text.split(':');
      return `<device name="${name}" action="${action}" port="${index + 1}" ip="10.0.9.${index + 1}"/>`;
    };
    const fence = methods.map(
      (name) =>
        `<method name="${name}">${name === 'self' ? '' : name.split('+').map(device).join('')}</method>`,
    );
    return `<clusternode name="n${index + 1}" nodeid="${index + 1}"><address ip="10.0.0.${index + 1}"/><fence>${fence.join('')}</fence></clusternode>`;
  };
  const devices = Object.entries(AGENTS).map(
    ([name, agent]) => `<fencedevice name="${name}" agent="${agent}"/>`,
  );
  const { config, problems } = load(
    `<cluster name="c" config_version="1">${rest}<clusternodes>${nodes.map(node).join('')}</clusternodes>
    <fencedevices>${devices.join('')}</fencedevices><fence_daemon allow_none="yes"/><rm/></cluster>`,
  );
  return assessPowerLoss(config ?? expect.fail(JSON.stringify(problems)));
}

test.each([
  [[], 'no', undefined],
  [['bmc'], 'no', undefined],
  [['bmc', 'redfish'], 'no', undefined],
  [['bmc+pdu'], 'no', undefined],
  [['bmc+own'], 'no', undefined],
  [['bmc', 'pdu'], 'yes', 'pdu'],
  [['pdu+bmc:on'], 'yes', 'pdu+bmc:on'],
  [['bmc', 'own'], 'unknown', 'own'],
  [['pdu+own'], 'unknown', 'pdu+own'],
  [['own', 'pdu'], 'yes', 'pdu'],
])('the methods %j survive: %s', (methods, survives, method) => {
  expect(assess([methods, ['bmc']])).toEqual([
    { node: 'n1', survives, method },
    { node: 'n2', survives: 'no' },
  ]);
});

test('self-fencing is a remedy only if the other votes are a majority', () => {
  const both = [
    ['bmc', 'self'],
    ['bmc', 'self'],
  ];
  const survives = (rest: string): readonly string[] =>
    assess(both, `<watchdog/>${rest}`).map((one) => one.survives);
  expect(survives('<cman no_quorum_policy="stop"/><witness address="10.0.0.9"/>')).toEqual(['yes', 'yes']);
  expect(survives('<cman no_quorum_policy="stop" two_node="0"/>')).toEqual(['no', 'no']);
});

test.each([
  ['/usr/sbin/fence_ilo5', {}, 'host'],
  ['fence_amt', {}, 'host'],
  ['fence_kdump', {}, 'host'],
  ['fence_manual', {}, 'host'],
  ['fence_drac5', {}, 'host'],
  ['fence_drac5', { module_name: 'server-1' }, 'independent'],
  ['fence_ilo_moonshot', {}, 'independent'],
  ['fence_virsh', {}, 'independent'],
  ['fence_scsi', {}, 'independent'],
  ['fence_powerman', {}, 'unknown'],
  ['/opt/fence_apc', {}, 'unknown'],
])('%s with %j is powered by: %s', (agent, attributes, source) => {
  expect(powerSource({ agent, attributes })).toBe(source);
});

test('nodes with the same result share a sentence', () => {
  const texts = describePowerLoss(assess([['bmc'], ['bmc', 'pdu'], ['redfish']], '')).map(({ text }) => text);
  expect(texts).toEqual([
    expect.stringMatching(/^If n1 or n3 loses all power, .*services stay down/),
    'If n2 loses all power, method "pdu" fences it and its services fail over',
  ]);
});
