/** `picket doctor` with real daemons reports problems on the peer, and the commands that it suggests work. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { type Ran, runCli } from '#test/cli/run-cli.ts';
import { setFenceMode } from './fence-agent.ts';
import { bothAreMembers, createCluster, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

interface Found {
  readonly area: string;
  readonly severity: string;
  readonly nodes: readonly string[];
  readonly text: string;
  readonly command: string;
  readonly steps: readonly { readonly on?: string }[];
}

async function doctor(cluster: TestCluster, node: string) {
  const ran: Ran = await runCli('picket', ['doctor', '--json'], { socket: cluster.socket(node) });
  const { findings, well } = JSON.parse(ran.stdout) as {
    readonly findings: readonly Found[];
    readonly well: readonly { readonly area: string; readonly text: string }[];
  };
  const errors = findings.filter(({ severity }) => severity === 'error');
  return { code: ran.code, findings, errors, well: well.map(({ area, text }) => `${area}: ${text}`) };
}

test('reports a healthy cluster, then a failing fence device and a frozen service', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair();
  for (const daemon of [n1, n2])
    await daemon.statusWhere('the fence devices are checked', ({ nodes }) =>
      nodes.every(({ fencing }) => fencing?.armed === 'yes'),
    );
  const good = await doctor(cluster, 'n1');
  expect(good).toMatchObject({ code: 0, errors: [] });
  expect(good.well).toContain('fencing: n1 and n2 can be fenced');
  expect(good.well).toContain('key file: valid and identical on n1 and n2');
  expect(good.well).toContainEqual(expect.stringMatching(/^clocks: n1 and n2 differ by less than /));

  await setFenceMode(cluster.directory, 'refuses');
  const tested = await runCli('picket', ['fence', 'n2', '--test'], { socket: cluster.socket('n1') });
  expect(tested.code).toBe(1);
  const frozen = await runCli('picket', ['freeze', 'a'], { socket: cluster.socket('n1') });
  expect(frozen.code).toBe(0);
  for (const daemon of [n1, n2])
    await daemon.statusWhere(
      'the device is reported as broken',
      ({ nodes }) => nodes[1]?.fencing?.armed === 'no',
    );
  const { code, errors, findings } = await doctor(cluster, 'n2');
  expect({ code, first: errors[0] }).toMatchObject({ code: 1, first: { area: 'fencing' } });
  // The device of n1 fails too, which doctor reports unless it was checked in the last 10 s.
  expect(errors).toContainEqual(
    expect.objectContaining({ area: 'fencing', nodes: ['n2'], command: 'picket fence n2 --test' }),
  );
  const thaw = findings.find(({ text }) => text.includes('service:a is frozen'))?.command ?? '';
  expect(thaw).toBe('picket thaw service:a');
  const [file = '', ...args] = thaw.split(' ');
  expect((await runCli(file, args, { socket: cluster.socket('n2') })).code).toBe(0);
  expect((await doctor(cluster, 'n2')).findings.map(({ text }) => text).join()).not.toContain('frozen');
});

test('detects a mismatched key file before the daemon restarts with it', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const own = `${cluster.directory}/own-key`;
  await writeFile(own, await readFile(cluster.key), { mode: 0o600 });
  const text = await readFile(cluster.config, 'utf8');
  await writeFile(`${cluster.directory}/own.xml`, text.replace(cluster.key, own));
  const n1 = await cluster.start('n1');
  const n2 = await cluster.start('n2', { config: `${cluster.directory}/own.xml` });
  await bothAreMembers(n1, n2);
  await writeFile(own, `1 ${'fedcba9876543210'.repeat(4)}\n`, { mode: 0o600 });
  const { code, errors } = await doctor(cluster, 'n1');
  expect(code).toBe(1);
  expect(errors.filter(({ area }) => area === 'key file')).toMatchObject([
    {
      nodes: ['n2'],
      text: expect.stringContaining('differs from the key that n1 uses'),
      steps: [{ on: 'n2' }],
    },
  ]);
  expect(JSON.stringify(errors)).not.toContain('fedcba98');
  const checked = await runCli('picket', ['status', '--check'], { socket: cluster.socket('n1') });
  expect(checked.stdout).toContain('differs from the key that n1 uses');
});
