/** A cluster of a release and the current code. Both daemons and both CLIs must interoperate. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { installReleased } from '#test/released/install.ts';
import { thorough } from '#test/runner/full-length.ts';
import { bothAreMembers, createCluster, type Daemon } from './harness.ts';
import { SERVICES } from './settings.ts';

const owners = async (daemon: Daemon) => (await daemon.status()).services.map(({ owner }) => owner);

const OTHER_ROLES = [
  ['member', 'eb1dfd59', 'n2'],
  ['member', 'd5b010b7', 'n2'],
  ['coordinator', 'd5b010b7', 'n1'],
  ['coordinator', '9313c084', 'n1'],
] as const;

test.each([
  ['coordinator', 'eb1dfd59', 'n1'],
  ['member', '9313c084', 'n2'],
  ...(thorough ? OTHER_ROLES : []),
] as const)('the %s runs release %s', async (_, release, old) => {
  const isVersion010 = release !== '9313c084';
  const cluster = await createCluster();
  const failing = `${cluster.directory}/failing`;
  const script = `${cluster.directory}/health`;
  await writeFile(script, `#!/bin/sh\ntest ! -e ${failing}\n`, { mode: 0o755 });
  const notify = `${cluster.directory}/notify`;
  await writeFile(notify, `#!/bin/sh\necho "$PICKET_EVENT $PICKET_NODE" >>${notify}.log\n`, { mode: 0o755 });
  await cluster.configure({
    rm: `<health name="san" script="${script}" interval="1s"/>${SERVICES}`,
    spoil: [['<rm ', `<notify program="${notify}" events="node.lost"/><rm `]],
  });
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

  // A mixed cluster is visible, but it is not a problem.
  const upgraded = old === 'n1' ? 'n2' : 'n1';
  const onUpgraded = (...args: string[]) =>
    run([`${PICKET_HOME}/bin/picket`, '--socket', cluster.socket(upgraded), ...args]);
  const versions = /^Versions: +(.*)$/m.exec((await onUpgraded('status')).stdout)?.[1];
  if (isVersion010)
    expect(versions?.split('; ').toSorted()).toEqual(
      [`${old} runs 0.1.0`, `${upgraded} runs ${(await onUpgraded('--version')).stdout.trim()}`].toSorted(),
    );
  // A busy machine can cause other warnings, such as late heartbeats.
  const { stdout: check } = await onUpgraded('status', '--check');
  expect(check).toMatch(/^PICKET (OK|WARNING)/);
  expect(check).not.toMatch(/0\.1\.0|build|upgrad|older/i);

  // A 0.1.0 node could neither accept nor revoke a link, so picket-web must issue a local one.
  const { webLinks } = (old === 'n1' ? n2 : n1).client;
  const link = {
    id: '0123abcd',
    who: 'alice',
    right: 'look',
    by: 'root',
    tokenHash: 'a'.repeat(64),
  } as const;
  expect(await webLinks.issue({ ...link, expires: Date.now() + 60_000 })).toMatchObject(
    isVersion010 ? { code: 'FAIL', message: `Picket is not upgraded yet on ${old}` } : { code: 'SUCCESS' },
  );
  expect(await webLinks.revoke({ by: 'root' })).toMatchObject({ code: 'SUCCESS' });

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
  expect(await picket('n2', 'explain', 'b')).toContain('n1');
  expect(await picket('n2', 'fence', 'n1', '--test')).toContain('f-n1');

  // Each version queries the other.
  for (const { node, client } of [n1, n2]) {
    expect(JSON.parse(await picket(node, 'doctor', '--json'))).toHaveProperty('findings');
    expect((await client.doctor.look()).nodes).toMatchObject([{ problem: '' }, { problem: '' }]);
    const check = await client.config.check(await readFile(cluster.config, 'utf8'), 'cluster.xml');
    expect(check.nodes).toMatchObject([{ problems: expect.any(Array), reason: null }]);
    await picket(node, 'check', '--all-nodes', cluster.config);
    const { nodes } = await client.guests.look([]);
    expect(nodes.map(({ absence }) => absence)).toEqual([undefined, undefined]);
  }
  for (const { node, client } of release === 'eb1dfd59' ? [] : [n1, n2]) {
    const other = node === 'n1' ? 'n2' : 'n1';
    const collected = await client.report.ask(other, { from: Date.now() - 60_000, to: Date.now() });
    const part = 'part' in collected ? collected.part : expect.unreachable(JSON.stringify(collected));
    expect(await client.report.ask(other, { part, piece: 0 })).toHaveProperty('data');
  }

  // Each version publishes its health, and reads that of the other.
  async function bothReport(state: string): Promise<void> {
    for (const daemon of [n1, n2])
      await daemon.statusWhere(`the health of both nodes is ${state}`, ({ nodes }) =>
        nodes.every(({ health }) => health?.[0]?.state === state),
      );
  }
  await bothReport('ok');
  await writeFile(failing, '');
  await bothReport('failing');
  await rm(failing);

  const next = `${cluster.directory}/next.xml`;
  const text = await readFile(cluster.config, 'utf8');
  await writeFile(next, text.replace('config_version="1"', 'config_version="2"'));
  await picket('n2', 'config', 'push', next);
  for (const node of ['n1', 'n2'])
    expect(await picket(node, 'config', 'show')).toContain('config_version="2"');

  for (const node of ['n1', 'n2'])
    expect(JSON.parse(await picket(node, 'check', '--all-nodes', '--json', next)).nodes).toMatchObject([
      { reason: null },
    ]);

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
  if (isVersion010) {
    for (const [node, message] of [
      [newer, `${old} runs a version of Picket without alerts`],
      [old, 'the running daemon is too old'],
    ] as const)
      expect(await current(node, 'notify', 'add', 'program', notify)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(message),
      });
    // Version 0.1.0 would ignore the relation as coordinator, so it must never get this version.
    const yielding = text
      .replace('config_version="1"', 'config_version="3"')
      .replace('<service name="b"', '$& yields_to="service:a"');
    await writeFile(next, yielding);
    const refused = await current(newer, 'config', 'apply', next);
    expect(refused.code).toBe(1);
    expect(refused.stdout + refused.stderr).toMatch(new RegExp(`${old}: .*unknown attribute "yields_to"`));
    expect(await picket(newer, 'config', 'show')).not.toContain('yields_to');
  }
  await writeFile(next, `${text}<!-- A comment. -->\n`);
  expect(await current(newer, 'config', 'apply', next)).toMatchObject({ code: 0 });

  // A 0.1.0 coordinator records no backups. A 0.1.0 member ignores the record, and passes it on.
  const backup = {
    target: '/backup',
    pid: process.pid,
    startTicks: 0,
    since: 1,
    start: 1,
    next: 2,
    guests: ['g1'],
  };
  const claim = (newer === 'n1' ? n1 : n2).client.backups.claim(backup);
  if (isVersion010 && newer === 'n2') await expect(claim).rejects.toThrow('does not record backups');
  else {
    await claim;
    await n1.event('backup.failed');
    expect(await picket('n1', 'status')).toContain('/backup');
    if (isVersion010) expect(await picket('n2', 'status')).not.toContain('/backup');
  }

  for (const daemon of [n1, n2]) expect(daemon.stdout()).not.toMatch(/an invalid (request|reply|report)/);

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
  await expect.poll(() => readFile(`${notify}.log`, 'utf8')).toBe('node.lost n2\nnode.lost n1\n');
});
