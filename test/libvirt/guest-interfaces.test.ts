/** The host interfaces of a guest, in the XML that libvirt writes. */
import { expect, test } from 'vitest';
import { domainInterfaces, interfaceOfNetwork } from '#src/libvirt/guest-interfaces.ts';
import { unmonitoredNetworks } from '#src/preflight/guests/fit-check.ts';

const BRIDGE = "<source bridge='br0'/>";
const RUNNING = `${BRIDGE}<target dev='vnet3'/>`;
const onPort = (isRestricted: boolean) => [{ network: 'br0', port: { name: 'vnet3', isRestricted } }];

test.each([
  ['bridge', BRIDGE, [{ network: 'br0' }], []],
  ['bridge', RUNNING, onPort(false), []],
  ['bridge', `${RUNNING}<port isolated='yes'/>`, onPort(true), []],
  ['bridge', `${RUNNING}<vlan><tag id='7'/></vlan>`, onPort(true), []],
  ['bridge', `${RUNNING}<virtualport type='openvswitch'/>`, [], []],
  ['bridge', `${RUNNING}<link state='down'/>`, [], []],
  ['network', "<source network='lan'/>", [], ['lan']],
  ['network', "<source network='lan' bridge='br0'/><target dev='vnet3'/>", onPort(false), []],
  ['direct', "<source dev='eth1' mode='bridge'/><target dev='macvtap0'/>", [{ network: 'eth1' }], []],
  ['user', '', [], []],
])('an interface of type %s with %s', (type, content, interfaces, networks) => {
  const xml = `<domain><devices><interface type='${type}'>${content}</interface></devices></domain>`;
  expect(domainInterfaces(xml)).toEqual({ interfaces, networks });
});

test.each([
  ["<forward mode='bridge'/><bridge name='br0'/>", 'br0'],
  ["<forward mode='bridge'><interface dev='eth1'/></forward>", 'eth1'],
  ["<forward mode='nat'><interface dev='eth1'/></forward><bridge name='virbr0'/>", 'virbr0'],
  ["<forward mode='passthrough'><interface dev='eth1'/><interface dev='eth2'/></forward>", undefined],
  ["<bridge name='ovs0'/><virtualport type='openvswitch'/>", undefined],
])('a libvirt network with %s', (content, name) => {
  expect(interfaceOfNetwork(`<network>${content}</network>`)).toBe(name);
});

test.each([
  ["<forward mode='nat'/>", ['a']],
  ["<forward mode='route'/>", ['a']],
  ["<forward mode='bridge'/>", []],
])('a libvirt network with %s leaves %j unmonitored', async (forward, names) => {
  const xml = "<domain><devices><interface><source network='a'/></interface></devices></domain>";
  const stdout = `<network><bridge name='br1'/>${forward}</network>`;
  expect(await unmonitoredNetworks(xml, async () => ({ kind: 'done', stdout }))).toEqual(names);
});

test('Open vSwitch is named as unmonitored, also behind a libvirt network', async () => {
  const ovs = "<virtualport type='openvswitch'/>";
  const cards = [BRIDGE, `<source bridge='ovs0'/>${ovs}`, "<source network='a'/>", "<source network='b'/>"];
  const xml = `<domain><devices><interface>${cards.join('</interface><interface>')}</interface></devices></domain>`;
  const found = await unmonitoredNetworks(xml, async (args) => ({
    kind: 'done',
    stdout: `<network><bridge name='br1'/>${args.includes('b') ? ovs : ''}</network>`,
  }));
  expect(found).toEqual(['ovs0', 'b']);
});
