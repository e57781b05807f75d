/** The output of `npm run bundle` runs without the sources and without node_modules. */
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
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
      'clear-demo.mjs',
      'clustat.mjs',
      'clusvcadm.mjs',
      'config-thread.mjs',
      'drbd-fence-peer.mjs',
      'drbd-unfence-peer.mjs',
      'fence-demo.mjs',
      'fence_node.mjs',
    ],
    ...[
      'page',
      'picket-keeper.mjs',
      'picket-reporter.mjs',
      'picket-web.mjs',
      'picket-witness.mjs',
      'picket.mjs',
      'picketd.mjs',
    ],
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
  const status = await installed('picket', '--socket', cluster.socket('n1'), 'status');
  expect(status).toContain('service:a');
  const version = await installed('picketd', '--version');
  expect(/, Picket \S+ \(commit (\w+)/.exec(status)?.[1]).toBe(/commit (\w+)/.exec(version)?.[1]);
  n2.signal('SIGTERM');
  expect(await n2.ended).toBe(0);
});

/** The permissions of the locked mappings of Node.js. */
async function lockedMappings(pid: number): Promise<readonly unknown[]> {
  const mappings = (await readFile(`/proc/${pid}/smaps`, 'utf8')).split(/^(?=[\da-f]+-)/m);
  const locked = mappings.filter((text) => text.includes(process.execPath) && /^VmFlags:.* lo /m.test(text));
  return [...new Set(locked.map((text) => text.split(' ')[1]))].sort();
}

test('the bundled daemon locks its code in memory if it may, and otherwise runs without that', async () => {
  const limited = `${home}/limited-picketd`;
  const drop = process.getuid?.() === 0 ? 'setpriv --bounding-set -ipc_lock' : '';
  await writeFile(limited, `#!/bin/sh\nulimit -l 0\nexec ${drop} ${home}/bin/picketd "$@"\n`, {
    mode: 0o755,
  });
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair({ picketd: limited }, { picketd: `${home}/bin/picketd` });
  expect(await lockedMappings(n2.pid)).toEqual([]);
  if (await mayLockMemory()) expect(await lockedMappings(n1.pid)).toEqual(['r--p', 'r-xp', 'rw-p']);
});

async function mayLockMemory(): Promise<boolean> {
  const own = (name: string): Promise<string> => readFile(`/proc/self/${name}`, 'utf8');
  const limit = /^Max locked memory +(\S+)/m.exec(await own('limits'))?.[1];
  if (limit === 'unlimited' || Number(limit) > 2 ** 28) return true;
  // CAP_IPC_LOCK is bit 14, and has no effect in a user namespace.
  const capabilities = Number.parseInt(/^CapEff:\s+\w+(\w{4})$/m.exec(await own('status'))?.[1] ?? '0', 16);
  return (capabilities & (1 << 14)) !== 0 && (await own('uid_map')).includes('4294967295');
}
