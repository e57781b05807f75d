/** A cluster of a release and the current code. Both daemons and both CLIs must interoperate. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { installReleased } from '#test/released/install.ts';
import { bothAreMembers, createCluster, type Daemon } from './harness.ts';

const owners = async (daemon: Daemon) => (await daemon.status()).services.map(({ owner }) => owner);

test.each([
  ['coordinator', 'eb1dfd59', 'n1'],
  ['member', 'eb1dfd59', 'n2'],
  ['coordinator', 'd5b010b7', 'n1'],
  ['member', 'd5b010b7', 'n2'],
] as const)('the %s runs release %s', async (_, release, old) => {
  const cluster = await createCluster();
  const released = `${cluster.directory}/released`;
  installReleased(released, release);
  const optionsOf = (node: string) => (node === old ? { picketd: `${released}/bin/picketd` } : {});
  const [n1, n2] = await cluster.startPair(optionsOf('n2'), optionsOf('n1'));

  /** Uses the command line of the other version, as between a package upgrade and the restart of the daemon. */
  async function picket(node: string, ...args: string[]): Promise<string> {
    const program = `${node === old ? PICKET_HOME : released}/bin/picket`;
    const { code, stdout, stderr } = await run([program, '--socket', cluster.socket(node), ...args]);
    expect(code, `picket ${args.join(' ')} on ${node}: ${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  // The member forwards these commands to the coordinator.
  await picket('n2', 'relocate', 'a', 'n2');
  await picket('n2', 'disable', 'b');
  await picket('n2', 'standby', 'n1');
  expect(await owners(n1)).toEqual(['n2', null]);
  for (const node of ['n1', 'n2']) {
    expect(await picket(node, 'why', 'b')).toContain('disabled');
    expect(await picket(node, 'status')).toContain('standby');
  }
  await picket('n2', 'online', 'n1');
  await picket('n2', 'enable', 'b', 'n1');
  for (const node of ['n1', 'n2'])
    expect(JSON.parse(await picket(node, 'doctor', '--json'))).toHaveProperty('findings');

  const next = `${cluster.directory}/next.xml`;
  const text = await readFile(cluster.config, 'utf8');
  await writeFile(next, text.replace('config_version="1"', 'config_version="2"'));
  await picket('n2', 'config', 'push', next);
  for (const node of ['n1', 'n2'])
    expect(await picket(node, 'config', 'show')).toContain('config_version="2"');

  const current = (node: string, ...args: string[]) =>
    run([`${PICKET_HOME}/bin/picket`, '--socket', cluster.socket(node), ...args, '--yes']);
  const newer = old === 'n1' ? 'n2' : 'n1';
  if (release === 'eb1dfd59') {
    // Only changes that need no daemon restart work without the support of every node.
    expect(
      await run([
        `${PICKET_HOME}/bin/picket`,
        '--socket',
        cluster.socket(newer),
        'reboot',
        '--all',
        '--dry-run',
      ]),
    ).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`requires a newer version of Picket on ${old}`),
    });
    await writeFile(next, text.replace('deadtime="4s"', 'deadtime="5s"'));
    for (const args of [
      ['key', 'rotate'],
      ['config', 'apply', next],
    ])
      expect((await current(newer, ...args)).stderr).toContain(`${old} runs an older version`);
    for (const args of [['key', 'rotate'], ['shutdown'], ['reboot', '--all']])
      expect((await current(old, ...args, '--dry-run')).stderr).toContain('the running daemon is too old');
  } else for (const node of ['n1', 'n2']) await picket(node, 'shutdown', '--dry-run');
  await writeFile(next, `${text}<!-- A comment. -->\n`);
  expect(await current(newer, 'config', 'apply', next)).toMatchObject({ code: 0 });

  // Each version fences the other and takes over its service.
  for (const [victim, survivor] of [
    ['n2', 'n1'],
    ['n1', 'n2'],
  ] as const) {
    await cluster.cutPower(victim);
    const daemon = survivor === 'n1' ? n1 : n2;
    await daemon.statusWhere(`everything runs on ${survivor}`, ({ services }) =>
      services.every(({ state, owner }) => state === 'started' && owner === survivor),
    );
    for (const service of ['service:a', 'service:b'])
      expect(await cluster.processes(service)).toEqual([expect.stringMatching(`^${survivor} `)]);
    if (victim === 'n1') break;
    await bothAreMembers(n1, await cluster.start('n2', { ...optionsOf('n2'), boot: 2 }));
  }
  expect((await cluster.powerCommands()).filter((command) => command.startsWith('off'))).toEqual([
    'off n2',
    'off n1',
  ]);
});
