/**
 * The current version must preserve everything that two released nodes had stored when both lost power.
 * Each daemon has its own /etc and PID namespace, because the stored cluster.xml refers to files in /etc.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { createCluster, type Daemon, PICKETD, type TestCluster } from './harness.ts';

/** The path prefix of each node in the archive. */
const DIRECTORIES = { n1: '', n2: 'node2/' } as const;

/** Writes a wrapper that runs picketd in its own namespaces. SIGKILL to the wrapper kills everything in them. */
function hostOf(cluster: TestCluster, node: keyof typeof DIRECTORIES): string {
  const [host, program] = [`${cluster.directory}/host-${node}`, `${cluster.directory}/picketd-${node}`];
  const etc = `${cluster.directory}/saved/${DIRECTORIES[node]}etc`;
  const mount = `mount -t tmpfs tmpfs ${host}; mkdir ${host}/work ${host}/upper; cp -a ${etc}/. ${host}/upper
mount -t overlay -o lowerdir=/etc,upperdir=${host}/upper,workdir=${host}/work overlay /etc`;
  const inner = `set -e\n${mount}\nexec ${PICKETD} "$@"`;
  writeFileSync(`${program}.inner`, inner);
  writeFileSync(
    program,
    `#!/bin/sh\nmkdir -p ${host}\nexec unshare --mount --pid --fork --kill-child --mount-proc sh ${program}.inner "$@"\n`,
  );
  chmodSync(program, 0o755);
  return program;
}

async function startBoth(cluster: TestCluster): Promise<readonly [Daemon, Daemon]> {
  const start = (node: keyof typeof DIRECTORIES): Promise<Daemon> =>
    cluster.start(node, {
      config: '/etc/picket/cluster.xml',
      node: node.replace('n', 'node'),
      state: stateOf(cluster, node),
      picketd: hostOf(cluster, node),
    });
  return [await start('n1'), await start('n2')];
}

const stateOf = (cluster: TestCluster, node: keyof typeof DIRECTORIES): string =>
  `${cluster.directory}/saved/${DIRECTORIES[node]}var/lib/picket`;

/** Maps each service name to its state, including whether it is frozen. */
function states({ services }: StatusDocument): Readonly<Record<string, string>> {
  return Object.fromEntries(
    services.map(({ id, state, frozen }) => [
      id.replace('service:', ''),
      frozen ? `${state}, frozen` : state,
    ]),
  );
}

const RELEASES = [
  { release: '0.1.0', lockedAt: 1_797_744_648_186, digest: /^922da2cd6c9f/ },
  { release: '9313c084', lockedAt: 1_798_801_254_120, digest: /^468c2ce0a888/ },
  { release: '0.3.0', lockedAt: 1_799_182_459_116, digest: /^a5ac20a406a3/ },
];

test.skipIf(process.getuid?.() !== 0).each(RELEASES)('a node reads the state of $release', async (sample) => {
  const cluster = await createCluster();
  const saved = `${cluster.directory}/saved`;
  execFileSync('mkdir', [saved]);
  execFileSync('tar', ['xzf', `test/released/state-${sample.release}.tar.gz`, '-C', saved]);
  const before = readFileSync(`${stateOf(cluster, 'n1')}/events.jsonl`, 'utf8');
  const [n1, n2] = await startBoth(cluster);

  const locked = await n1.statusWhere(
    'both are members and all services are probed',
    ({ view, services }) => {
      return view?.members.length === 2 && services.every(({ state }) => /^(stopped|disabled)$/.test(state));
    },
  );
  expect(locked.view?.epoch).toBeGreaterThan(5);
  expect(locked.locked).toEqual({ who: 'root', since: sample.lockedAt });
  expect(locked.nodes.map(({ standby }) => standby?.who)).toEqual([undefined, 'root']);
  expect(locked.fences.map(({ node, state, device }) => `${node} ${state} ${device}`)).toEqual([
    'node2 fenced pdu',
    'node2 fenced pdu',
  ]);
  expect(locked).toMatchObject({ configVersion: 4, configDigest: expect.stringMatching(sample.digest) });
  if (sample.release !== '0.1.0') {
    expect(await n1.client.webLinks.list()).toMatchObject({ links: [{ id: '0123abcd', who: 'alice' }] });
    expect(locked.backups?.schedules).toMatchObject([{ target: '/backup', lastRun: 1 }]);
  }

  await n1.client.restrict({ verb: 'unlock', who: 'root' });
  const started = await n1.statusWhere('the cluster is unlocked', ({ services }) => {
    return services.filter(({ state }) => state === 'started').length === 3;
  });
  expect(states(started)).toEqual({
    web: 'started',
    held: 'started',
    partial: 'started',
    ice: 'stopped, frozen',
    off: 'disabled',
    hand: 'disabled',
  });
  expect(started.services.map(({ owner }) => owner).filter((owner) => owner === 'node2')).toEqual([]);

  const history = await n1.client.config.history();
  expect(history.map(({ version, by, why }) => [version, by, why])).toEqual([
    ...[4, 3, 2].map((version) => [version, 'root on node1', `reference version ${version}`]),
    [1, "the nodes' own files", ''],
  ]);
  expect((await n1.client.config.show(2)).text).toContain('passwd="***"');
  expect(Number(readFileSync(`${stateOf(cluster, 'n1')}/starts`, 'utf8'))).toBe(2);
  expect(readFileSync(`${stateOf(cluster, 'n1')}/events.jsonl`, 'utf8').startsWith(before)).toBe(true);
  for (const daemon of [n1, n2]) expect(daemon.log().filter(({ level }) => level === 'error')).toEqual([]);
});
