/** The parts of a definition that must differ between a clone and its original. */
import { expect, test } from 'vitest';
import { cloned, withNewGeneration } from '#src/apps/backup/restore/identity.ts';
import { find, parseTree, textAt, type XmlNode } from '#src/config/xml/tree.ts';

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
