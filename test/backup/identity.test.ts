/** The parts of a definition that must differ between a clone and its original. */
import { expect, test } from 'vitest';
import { cloned, withNewGeneration, withoutSharedDevices } from '#src/admin/backup/restore/identity.ts';
import { find, parseTree, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';

const domain = (content: string): XmlNode =>
  parseTree(`<domain><name>db</name><uuid>old</uuid>${content}</domain>`) ?? expect.unreachable();
const clone = (content: string, seed = 1, isConnected = true): XmlNode =>
  cloned(domain(content), 'copy', [seed], isConnected);
const devices = (content: string): string => `<devices>${content}</devices>`;
const CARD = '<interface><mac address="52:54:00:00:00:01"/></interface>';

test('each interface of each clone has its own MAC address, which a repeated restore keeps', () => {
  const addresses = (seed: number) =>
    find(clone(devices(CARD.repeat(3)), seed), 'devices', 'interface', 'mac').map(
      ({ attributes }) => attributes['address'],
    );
  expect(new Set(['52:54:00:00:00:01', ...addresses(1), ...addresses(2)]).size).toBe(7);
  expect(addresses(1)).toEqual(addresses(1));
  for (const address of addresses(1)) expect(address).toMatch(/^52:54:00(:[0-9a-f]{2}){3}$/);
});

test('a clone has its own name and UUID, also in its SMBIOS data', () => {
  const copy = clone(
    '<sysinfo><system><entry name="uuid">old</entry><entry name="serial">7</entry></system></sysinfo>',
  );
  const uuid = textAt(copy, 'uuid');
  expect(textAt(copy, 'name')).toBe('copy');
  expect(['old', textAt(clone('', 2), 'uuid')]).not.toContain(uuid);
  expect(find(copy, 'sysinfo', 'system', 'entry').map(({ text }) => text)).toEqual([uuid, '7']);
});

test.each([
  ['<hwuuid>old</hwuuid>', ''],
  ['<os><nvram type="file" template="/t">/db.fd</nvram></os>', '<os><nvram template="/t"/></os>'],
  [devices('<vsock><cid auto="no" address="3"/></vsock>'), devices('<vsock><cid auto="yes"/></vsock>')],
  [
    devices('<graphics type="vnc" port="5901" websocket="5701"/>'),
    devices('<graphics type="vnc" autoport="yes"/>'),
  ],
  [devices('<graphics tlsPort="5902" autoport="no"/>'), devices('<graphics autoport="yes"/>')],
  [devices('<graphics type="egl-headless"/>'), devices('<graphics type="egl-headless"/>')],
])('a clone replaces %s with %s', (before, after) => {
  const shape = (node: XmlNode): object => ({ ...node, line: 0, children: node.children.map(shape) });
  expect(clone(before).children.slice(2).map(shape)).toEqual(domain(after).children.slice(2).map(shape));
});

test.each([
  [true, []],
  [false, [{ state: 'down' }]],
])('an interface loses its tap device and port ID (connected: %s)', (isConnected, link) => {
  const port = '<virtualport><parameters interfaceid="a" instanceid="b" profileid="c"/></virtualport>';
  const copy = clone(devices(`<interface><target dev="tap0"/>${port}</interface>`), 1, isConnected);
  const at = (...path: string[]) =>
    find(copy, 'devices', 'interface', ...path).map(({ attributes }) => attributes);
  expect([at('target'), at('virtualport', 'parameters'), at('link')]).toEqual([
    [],
    [{ profileid: 'c' }],
    link,
  ]);
});

test('each restore has its own generation ID, if the guest has one', () => {
  const ids = [1, 2].map((seed) => textAt(withNewGeneration(domain('<genid>old</genid>'), [seed]), 'genid'));
  expect(new Set(['old', ...ids]).size).toBe(3);
  expect(withNewGeneration(domain(''), [1])).toEqual(domain(''));
});

function separate(content: string) {
  const warnings: string[] = [];
  const result = withoutSharedDevices(clone(content), (text) => warnings.push(text));
  return { xml: find(result, 'devices').map(renderTree).join(), warnings };
}

test.each([
  '<serial type="pty"><log file="/x/used"/></serial>',
  '<console type="file"><source path="/x/used"/></console>',
  '<channel type="unix"><source mode="bind" path="/x/used"/></channel>',
  '<graphics type="vnc" socket="/x/used"><listen type="socket" socket="/x/used"/></graphics>',
  '<audio type="file" path="/x/used"/>',
  '<interface type="user"><backend type="passt" logFile="/x/used"/></interface>',
  '<shmem name="used"/>',
])('a clone gets its own path in %s', (device) => {
  const { xml, warnings } = separate(devices(device));
  expect(xml).toMatch(/'(\/x\/)?copy-\w{6}-used'/);
  expect(xml).not.toMatch(/['/]used/);
  expect(warnings).toEqual([]);
});

test.each([
  '<serial type="tcp"><source mode="bind" service="used"/></serial>',
  '<serial type="file"><source path="/dev/used"/></serial>',
  '<parallel type="dev"><source path="/dev/used"/></parallel>',
  '<channel type="unix"><source mode="connect" path="/used"/></channel>',
  '<redirdev type="tcp"><source service="used"/></redirdev>',
  '<rng><backend type="udp"><source mode="bind" service="used"/></backend></rng>',
  '<filesystem><source dir="/used"/></filesystem>',
  '<memory model="nvdimm"><source><path>/used</path></source></memory>',
  '<shmem name="a"><server path="/used"/></shmem>',
  '<hostdev><source><address bus="used"/></source></hostdev>',
  '<lease><target path="/used"/></lease>',
  '<tpm><backend type="passthrough"><device path="/used"/></backend></tpm>',
  '<interface type="vhostuser"><source path="/used" mode="server"/></interface>',
  '<interface type="direct"><source dev="used" mode="passthrough"/></interface>',
  '<interface type="user"><portForward><range start="used"/></portForward></interface>',
])('a clone does not share %s, and the plan reports that', (device) => {
  expect(separate(devices(device))).toEqual({
    xml: expect.not.stringContaining('used'),
    warnings: [expect.stringContaining('picket guest edit copy')],
  });
});

test('a clone keeps the devices that are safe to share, and refuses writable firmware', () => {
  const safe =
    devices(`<filesystem><source dir="/x"/><readonly/></filesystem><channel type="unix"/><input type="tablet"/>
    <serial type="file"><source path="/dev/null"/></serial><rng><backend model="random">/dev/urandom</backend></rng>`);
  expect(separate(safe)).toEqual({ xml: find(domain(safe), 'devices').map(renderTree).join(), warnings: [] });
  expect(() => separate('<os><loader type="pflash">/x.fd</loader></os>')).toThrow('firmware of its original');
});
