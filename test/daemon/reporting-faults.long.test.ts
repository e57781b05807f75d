/** A bug in a reporting part costs only that part. The daemons are real, and faulty-reporter.ts contains the bugs. */
import { existsSync } from 'node:fs';
import { cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { build } from 'esbuild';
import { beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { PART_NAMES, type PartName } from '#src/cluster/reporter/contract.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { until } from '#test/lab/until.ts';
import { sample, thorough } from '#test/runner/full-length.ts';
import { bothAreMembers, createCluster, type Daemon, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

let picketd = '';

beforeAll(async () => {
  const home = await mkdtemp(`${tmpdir()}/picket-faulty-`);
  picketd = `${home}/bin/picketd`;
  await cp(`${PICKET_HOME}/dist`, `${home}/dist`, {
    recursive: true,
    filter: (path) => !path.endsWith('/.cache'),
  });
  await cp(`${PICKET_HOME}/bin/picketd`, picketd);
  await symlink(process.execPath, `${home}/bin/node`);
  await build({
    entryPoints: [`${import.meta.dirname}/faulty-reporter.ts`],
    outfile: `${home}/dist/picket-reporter.mjs`,
    bundle: true,
    format: 'esm',
    platform: 'node',
    banner: { js: `const require = process.getBuiltinModule('module').createRequire(import.meta.url);` },
  });
  return () => rm(home, { recursive: true });
});

const faults = ({ conditions = [] }: StatusDocument) =>
  conditions.filter(({ code }) => code === 'reporting.failed');
const codes = ({ conditions = [] }: StatusDocument) => conditions.map(({ code }) => code);
const processes = async (cluster: TestCluster) => [
  ...(await cluster.processes('service:a')),
  ...(await cluster.processes('service:b')),
];

async function trigger(cluster: TestCluster, part: PartName, bug: string) {
  const file = `${cluster.directory}/n1/run/bug-${part}`;
  await writeFile(file, bug);
  await until(`the bug in ${part}`, () => !existsSync(file) || undefined, 60_000);
}

/** Resolves with the message about the fault. */
async function inject(cluster: TestCluster, n1: Daemon, part: PartName, bug: string) {
  await trigger(cluster, part, bug);
  return (await until(`the failure of ${part}`, () => n1.log().find((line) => line['part'] === part), 90_000))
    .msg;
}

/** The detection of a loop or a leak takes seconds of CPU time, and restarts the process, so CI tries only one loop. */
const SOME_PARTS = sample(PART_NAMES, PART_NAMES.length, PART_NAMES.indexOf('status'));

test.each<readonly [string, string, readonly PartName[]]>([
  ['exception', 'TypeError: planted', PART_NAMES],
  ['rejection', 'TypeError: planted', PART_NAMES],
  ['loop', 'no response', SOME_PARTS],
  ...(thorough ? [['leak', 'out of memory', SOME_PARTS] as const] : []),
])(
  '%s in one part after another: no service restarts, and a dead node still fails over',
  { timeout: 400_000 },
  async (bug, cause, parts) => {
    const cluster = await createCluster();
    const [n1, n2] = await cluster.startPair({}, { picketd });
    const before = await processes(cluster);
    expect(before).toHaveLength(2);

    for (const [index, part] of parts.entries()) {
      expect(await inject(cluster, n1, part, bug)).toContain(cause);
      // Exactly the faulty parts have failed, each of them once.
      expect(n1.log().flatMap((line) => line['part'] ?? [])).toEqual(parts.slice(0, index + 1));
      expect(faults(await n1.status()).map(({ resource }) => resource)).toContain(part);
    }
    await n2.statusWhere('the peer shows the faults', (status) => faults(status).length > 0);
    expect(await processes(cluster)).toEqual(before);
    expect(await cluster.powerCommands()).toEqual([]);

    // The part can fail again only because it has been restarted.
    await trigger(cluster, 'status', bug);
    await cluster.cutPower('n2');
    await expect
      .poll(() => processes(cluster), { timeout: 60_000 })
      .toEqual([before[0], expect.stringMatching(/^n1 /)]);
    expect(await cluster.powerCommands()).toContain('off n2');
  },
);

test('a part is confined to its own records, calls and share of the host, and its results are unknown', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1] = await cluster.startPair({}, { picketd });
  expect(await inject(cluster, n1, 'backups', 'record')).toContain('must not write the record node:2');
  expect(await inject(cluster, n1, 'web', 'call')).toContain('must not send the call fence');
  expect(await inject(cluster, n1, 'why', 'flood')).toContain('too many requests');
  await expect(n1.client.why('a')).rejects.toThrow('picket why failed on n1');
  expect(await inject(cluster, n1, 'readiness', 'buffers')).toContain('out of memory');

  const status = await n1.statusWhere(
    'the status is detailed',
    (one) => !codes(one).includes('status.incomplete'),
  );
  expect(status.readiness?.state).toBe('unknown');
  expect(status.nodes.map(({ standing }) => standing)).toEqual(['member', 'member']);
  expect(await cluster.powerCommands()).toEqual([]);
});

test('after three crashes, the core runs alone, accepts commands and fails over', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const bug = `${cluster.directory}/bug.cjs`;
  await writeFile(bug, `process.on('SIGUSR2', () => { throw new Error('planted'); });`);
  const options = { env: { NODE_OPTIONS: `--require ${bug}` } };
  let [n1, n2] = await cluster.startPair({}, options);
  const before = await processes(cluster);
  for (let crashes = 0; crashes < 3; crashes++) {
    expect(codes(await n1.status())).not.toContain('daemon.core-only');
    n1.signal('SIGUSR2');
    expect(await n1.ended).toBe(70);
    n1 = await cluster.start('n1', options);
    await bothAreMembers(n1, n2);
  }
  for (const daemon of [n1, n2])
    await daemon.statusWhere('n1 runs its core alone', (status) =>
      codes(status).includes('daemon.core-only'),
    );
  await n2.statusWhere('the peer does not rely on the earlier checks of n1', ({ readiness }) =>
    JSON.stringify(readiness ?? {}).includes('on n1, the host checks are not running'),
  );
  expect(await processes(cluster)).toEqual(before);

  expect(await n1.client.service({ verb: 'disable', service: 'a' })).toMatchObject({ code: 'SUCCESS' });
  await cluster.cutPower('n2');
  await expect.poll(() => processes(cluster), { timeout: 90_000 }).toEqual([expect.stringMatching(/^n1 /)]);

  await n1.client.restart();
  await n1.statusWhere(
    'the reporting parts are back',
    (status) => !codes(status).includes('status.incomplete'),
  );
});
