/** The decisions of `picket guest console`. The console itself is tested with real hosts. */
import { expect, test } from 'vitest';
import { viewerCommand } from '#src/agents/vm/viewer-command.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import {
  consoleNode,
  consoleUris,
  departure,
  findGuest,
  requireSerialConsole,
} from '#src/apps/cli/guest/console.ts';
import { readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig } from '#src/config/model.ts';

const QEMU = 'qemu:///system';
const addresses = [
  { link: 'lan', ip: '10.0.0.2' },
  { link: 'cable', ip: 'fd00::2' },
];

function cluster(attributes = {}): ClusterConfig {
  const resources = [{ type: 'vm', name: 'web0', attributes, children: [] }];
  return {
    replicationLink: 'cable',
    nodes: [{ name: 'n2', addresses }],
    services: [{ id: 'vm:web0', resources }],
  } as never;
}

function status(service: object, node = {}): StatusDocument {
  const services = [{ id: 'vm:web0', state: 'started', owner: 'n2', ...service }];
  return { node: 'n1', nodes: [{ name: 'n2', standing: 'member', links: [], ...node }], services } as never;
}

const web0 = findGuest(cluster(), 'web0');

test('a guest is found by its name or its service', () => {
  expect(findGuest(cluster(), 'vm:web0').resource.name).toBe('web0');
  expect(() => findGuest(cluster(), 'web1')).toThrow('cluster.xml has no guest web1');
});

test.for<[object, object, string]>([
  [{ state: 'disabled', owner: null }, {}, 'picket enable vm:web0'],
  [{ state: 'stopped', owner: null }, {}, 'picket why vm:web0'],
  [{ state: 'migrating', migration: { to: 'n1' } }, {}, 'is migrating from n2 to n1'],
  [{ state: 'unknown' }, {}, 'is unknown on n1'],
  [{}, { standing: 'lost' }, 'stopped responding'],
])('the console is refused for %j on %j', ([service, node, message]) => {
  expect(() => consoleNode(web0, status(service, node))).toThrow(message);
});

test('a booting guest has a console, and a daemon restart does not close it', () => {
  expect(consoleNode(web0, status({ state: 'starting' }))).toBe('n2');
  expect(departure(web0, 'n2', status({}, { standing: 'held' }))).toBeUndefined();
  expect(departure(web0, 'n2', status({ state: 'unknown', owner: null }))).toBeUndefined();
  expect(departure(web0, 'n2', status({ owner: 'n1' }))).toBe('web0 has moved from n2 to n1');
});

test('the console uses the routes of a migration, and a link that is down last', () => {
  const uris = (attributes: object, here: string, node = {}): readonly string[] =>
    consoleUris(cluster(), findGuest(cluster(attributes), 'web0'), status({}, node), 'n2', here);
  expect(uris({}, 'xen:///')).toEqual(['xen+ssh://[fd00::2]/?no_tty=1', 'xen+ssh://10.0.0.2/?no_tty=1']);
  expect(uris({}, QEMU, { links: [{ name: 'cable', up: false }] })[0]).toContain('10.0.0.2');
  const custom = 'qemu+ssh://%s:2222/system?known_hosts=/etc/hosts.keys';
  expect(uris({ migration_uri: custom }, QEMU)).toEqual([custom.replace('%s', 'n2')]);
});

test('a guest without a serial device is refused', () => {
  const domain = readTree('<domain><devices/></domain>') as XmlNode;
  expect(() => requireSerialConsole('web0', domain)).toThrow('web0 has no serial console');
});

test.for<[string, Record<string, string>, string]>([
  ['web0', {}, 'qemu+ssh://root@n2/system web0'],
  ['web0', { hypervisor: 'xen' }, 'xen+ssh://root@n2/ web0'],
  ['web0', { migration_uri: 'qemu+ssh://%s:2222/system' }, 'qemu+ssh://root@n2:2222/system web0'],
  ['web0', { migration_uri: 'qemu+tcp://%s:16509/system' }, 'qemu+ssh://root@n2/system web0'],
  ['-a $b', {}, "qemu+ssh://root@n2/system -- '-a $b'"],
])('the virt-viewer command of %s with %j', ([name, attributes, rest]) => {
  expect(commandLine(viewerCommand({ name, attributes }, 'n2', QEMU))).toBe(`virt-viewer --connect ${rest}`);
});
