/** The output of `npm run bundle` runs without the sources and without node_modules. */
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

const run = promisify(execFile);
let home: string;

/** Creates the layout of an installation: only bin, with its Node.js, and dist. */
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'picket-bundle-'));
  await run(process.execPath, ['tools/bundle.ts', `${home}/dist`]);
  await cp('bin', `${home}/bin`, { recursive: true });
  await symlink(process.execPath, `${home}/bin/node`);
});
afterAll(() => rm(home, { recursive: true, force: true }));

/** Runs an installed program in a directory without the sources, and returns its output. */
async function installed(program: string, ...args: readonly string[]): Promise<string> {
  const env = { PATH: '/usr/bin:/bin', LC_ALL: 'C' };
  const { stdout, stderr } = await run(`${home}/bin/${program}`, args, { cwd: home, env });
  return stdout + stderr;
}

test('contains only the programs and their licenses', async () => {
  const names = await readdir(`${home}/dist`);
  expect(names.sort()).toEqual([
    ...[
      'LICENSES.txt',
      'chunks',
      'clear-demo.mjs',
      'clustat.mjs',
      'clusvcadm.mjs',
      'config-thread.mjs',
      'drbd-fence-peer.mjs',
      'drbd-unfence-peer.mjs',
      'fence-demo.mjs',
      'fence_node.mjs',
      'network-thread.mjs',
    ],
    ...['page', 'picket-web.mjs', 'picket-witness.mjs', 'picket.mjs', 'picketd.mjs'],
    ...['spawn-thread.mjs', 'status-server.mjs'],
  ]);
});

test('the bundled programs run', async () => {
  expect(await installed('picketd', '--help')).toContain('usage: picketd [options]');
  expect(await installed('picket-witness', '--help')).toContain('usage: picket-witness --cluster NAME');
  expect(await installed('picket-web', '--help')).toContain('usage: picket-web [options]');
  const example = join(process.cwd(), 'cluster.xml.example');
  expect(await installed('picket', 'check', example)).toContain('no problems (nodes: 2, services: 3)');
  expect(await installed('picket', 'simulate', example, 'an-node01 crashes')).toContain(
    'an-node01 is confirmed off: fenced by an-node02',
  );
  expect(await installed('clustat', '-v')).toMatch(/^clustat version \d/);
  expect(await installed('clusvcadm', '-v')).toMatch(/^\d/);
});

test('the bundled daemons form a cluster, start services and respond to the bundled CLI', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [, n2] = await cluster.startPair({ picketd: `${home}/bin/picketd` });
  expect(await cluster.processes('service:a')).toEqual([expect.stringMatching(/^n1 /)]);
  expect(await installed('picket', '--socket', cluster.socket('n1'), 'status')).toContain('service:a');
  n2.signal('SIGTERM');
  expect(await n2.ended).toBe(0);
});
