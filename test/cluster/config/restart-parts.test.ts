/** Changes of cluster.xml that require a daemon restart, and how a version is used until then. */
import { describe, expect, test } from 'vitest';
import { atStart, restartObjections, withRunning } from '#src/cluster/config/restart-parts.ts';
import type { ClusterConfig, FenceDevice } from '#src/config/model.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const OLD = clusterConfig({ nodes: 2, services: [{ name: 'web' }] });

const cases: readonly (readonly [string, Partial<ClusterConfig>, readonly RegExp[]])[] = [
  ['nothing', {}, []],
  ['services', { services: [] }, []],
  ['a fence device', { nodes: OLD.nodes.map((node) => ({ ...node, fence: [] })) }, []],
  [
    'a failover domain',
    { domains: [{ name: 'd', ordered: true, restricted: false, nofailback: false, members: [] }] },
    [],
  ],
  ['the name', { name: 'other' }, [/name changed: stop picket on all nodes/]],
  [
    'timing',
    { heartbeat: { ...OLD.heartbeat, deadtime: 1 } },
    [/<heartbeat> changed: .*picket config apply/],
  ],
  [
    'a witness',
    { quorum: { ...OLD.quorum, witness: { host: '10.0.0.9', port: 694, votes: 1 } } },
    [/votes or two_node changed: .*restart/],
  ],
  [
    'behavior without quorum',
    { quorum: { ...OLD.quorum, noQuorumGrace: 60_000, noQuorumPolicy: 'stop' } },
    [],
  ],
  ['votes', { quorum: { ...OLD.quorum, expectedVotes: 3 } }, [/votes or two_node changed: .*restart/]],
  ['a node fewer', { nodes: OLD.nodes.slice(1) }, [/nodes or their addresses changed: .*restart/]],
];

test.each(cases)('%s', (_, change, objections) => {
  const found = restartObjections(OLD, { ...OLD, ...change });
  expect(found).toHaveLength(objections.length);
  for (const [index, message] of objections.entries()) expect(found[index]).toMatch(message);
});

test('until it restarts, a daemon keeps its timings and addresses and applies everything else', () => {
  const next: ClusterConfig = {
    ...OLD,
    version: 2,
    heartbeat: { ...OLD.heartbeat, deadtime: 1 },
    quorum: { ...OLD.quorum, expectedVotes: 7, noQuorumPolicy: 'stop' },
    nodes: OLD.nodes.map((node) => ({ ...node, votes: 5, fence: [] })),
    services: [],
  };
  const used = withRunning(next, OLD);
  expect(used).toMatchObject({ version: 2, services: [], heartbeat: OLD.heartbeat });
  expect(used.quorum).toEqual({ ...OLD.quorum, noQuorumPolicy: 'stop' });
  expect(used.nodes).toEqual(OLD.nodes.map((node) => ({ ...node, fence: [] })));
  expect(restartObjections(OLD, used)).toEqual([]);
});

describe('a daemon that starts with a newer file', () => {
  const device = (attributes: Readonly<Record<string, string>>): FenceDevice => ({
    name: 'pdu',
    agent: 'fence_apc',
    action: 'reboot',
    attributes: { ip: '10.0.9.1', ...attributes },
    timeout: 60_000,
  });
  const withDevices = (...devices: readonly FenceDevice[]): ClusterConfig => ({
    ...OLD,
    nodes: OLD.nodes.map((node) => ({ ...node, fence: [{ name: 'power', devices }] })),
  });
  const [one, two] = [device({ port: '1', passwd: 'old' }), device({ port: '2', passwd: 'old' })];
  const committed = withDevices(one, two);

  test('uses its fence device credentials, and its services only once it is active', () => {
    const file = withDevices(device({ port: '1', passwd: 'new' }), device({ port: '2', passwd: 'new' }));
    expect(atStart(committed, { ...file, version: 2, services: [] })).toEqual({ ...OLD, nodes: file.nodes });
  });

  test.each(['ssl_fingerprint', 'ssl_ca_file'])('uses its %s', (name) => {
    const file = withDevices(device({ port: '1', passwd: 'old', [name]: 'new' }), two);
    expect(atStart(committed, { ...file, version: 2 }).nodes).toEqual(file.nodes);
  });

  test('fences with the active devices if an incomplete file lacks one', () => {
    expect(atStart(committed, { ...withDevices(one), version: 2 })).toEqual(committed);
  });
});
