/** Parsing the output of `drbdadm dump-xml`, including damaged and truncated output. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseDefinitions, valuesOf } from '#src/drbd/definitions.ts';
import { damaged, forAll } from '#test/parsers/damaged.ts';
import { GOOD_9, GOOD_84, ODD_9, ODD_84 } from './samples.ts';

test.each([
  ['8.4', GOOD_84, 8, 'disk/fencing'],
  ['9', GOOD_9, 9, 'net/fencing'],
] as const)('two guests on DRBD %s', (_, text, version, fencing) => {
  const [web0, web1, ...more] = parseDefinitions(text) ?? [];
  expect(more).toEqual([]);
  expect(web1).toMatchObject({ name: 'web1', file: '/etc/drbd.d/web1.res', version });
  expect(web0?.hosts).toEqual([
    { names: ['node1'], ips: ['10.0.0.1'], port: 7789, volumes: [{ minor: 0, disk: '/dev/vg0/web0' }] },
    { names: ['node2'], ips: ['10.0.0.2'], port: 7789, volumes: [{ minor: 0, disk: '/dev/vg0/web0' }] },
  ]);
  expect(web0 && valuesOf(web0, fencing, '')).toEqual(['resource-and-stonith']);
});

test('a connection has options and addresses of its own', () => {
  const [r0] = parseDefinitions(ODD_9) ?? [];
  expect(r0?.hosts.map(({ names, ips, volumes }) => [...names, ...ips, volumes.length])).toEqual([
    ['node1', '10.0.0.1', 2],
    ['node2', '10.0.0.2', 2],
    ['node3', '10.0.0.3', 2],
  ]);
  expect(r0 && valuesOf(r0, 'net/fencing', '')).toEqual(['resource-and-stonith', 'dont-care']);
});

test('hosts without a name, and a stacked resource', () => {
  const hosts = new Map(parseDefinitions(ODD_84)?.map(({ name, hosts: all }) => [name, all]));
  expect(hosts.get('r2')?.map(({ names, ips }) => [names, ips])).toEqual([
    [[], ['10.0.0.1']],
    [[], ['10.0.0.2']],
  ]);
  expect(hosts.get('s1')?.[0]?.names).toEqual(['node1.example.com', 'node2.example.com']);
});

test.each(['', 'no resources defined!', '<resource name="r0"/>', '<config><resource/></config>'])(
  '%j is not drbdadm output',
  (text) => expect(parseDefinitions(text)).toBeUndefined(),
);

test('a dump without resources yields an empty list', () => {
  expect(parseDefinitions('<config file="/etc/drbd.conf">\n</config>\n')).toEqual([]);
});

test('a damaged dump is rejected, or has names for its resources, hosts and devices', async () => {
  await forAll(damaged(GOOD_84, GOOD_9, ODD_84, ODD_9), (xml) => {
    for (const { name, file, hosts, connections } of parseDefinitions(xml) ?? []) {
      expect(name).not.toBe('');
      expect(file).not.toBe('');
      expect(connections.length).toBeGreaterThan(0);
      for (const { names, ips, volumes } of hosts) {
        expect([...names, ...ips]).not.toContain('');
        for (const { minor } of volumes) expect(Number.isSafeInteger(minor) && minor >= 0).toBe(true);
      }
    }
  });
});

test('a truncated dump is not mistaken for one with fewer resources', async () => {
  await forAll(fc.nat({ max: GOOD_84.length - 3 }), (end) =>
    expect(parseDefinitions(GOOD_84.slice(0, end))).toBeUndefined(),
  );
});
