/** The packages refuse an upgrade from a version before 0.3.0, and during a migration under Xen. */
import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { tempDirectory } from '#test/api/serve.ts';
import { run } from '#test/lab/run.ts';
import { scriptOf } from '../../tools/package/scripts.ts';

interface Host {
  readonly installed?: string;
  /** The versions of the daemons on n1, which is this host, and on n2. */
  readonly running?: readonly [string, string];
  readonly members?: readonly string[];
  readonly isXen?: boolean;
  /** The state of vm:g1. */
  readonly state?: string;
}

/** Runs a script of the package below a temporary root, without the files or the daemon of this machine. */
async function install(script: string, host: Host) {
  const { installed, running, members = ['n1', 'n2'], isXen, state = 'started' } = host;
  const root = await tempDirectory();
  const bin = `${root}/usr/lib/picket/bin`;
  for (const directory of [bin, `${root}/run/picket`, `${root}/proc/xen`])
    await mkdir(directory, { recursive: true });
  if (isXen) await writeFile(`${root}/proc/xen/capabilities`, 'control_d\n');
  if (installed !== undefined) {
    await symlink(process.execPath, `${bin}/node`);
    await writeFile(`${bin}/picket`, `#!/bin/sh\necho '${installed} (commit 0123abcd)'\n`, { mode: 0o755 });
  }
  if (running !== undefined) {
    const nodes = running.map((version, index) => ({ name: `n${index + 1}`, version }));
    const services = [{ id: 'vm:g1', state }];
    const status = JSON.stringify({ node: 'n1', version: running[0], nodes, view: { members }, services });
    const server = createServer((_, response) => response.end(status));
    await once(server.listen(`${root}/run/picket/control.sock`), 'listening');
    onTestFinished(() => void server.close());
  }
  const text = scriptOf(script).replaceAll(/(?<![\w}])(?=\/(?:run|etc|usr|var|proc)\/)/g, root);
  return run(['sh', '-c', text.replace('\ncase $1 in', '\nafter_install() { exit 3; }$&'), 'sh', 'install']);
}

test.each<[string, Host]>([
  ['a new host', {}],
  ['a stopped 0.3.0', { installed: '0.3.0' }],
  ['a half-upgraded cluster', { installed: '0.3.0', running: ['0.3.0', '0.10.0'] }],
  ['an older node that has left', { installed: '0.3.0', running: ['0.3.0', '0.2.0'], members: ['n1'] }],
  ['a migration under KVM', { installed: '0.3.0', running: ['0.3.0', '0.3.0'], state: 'migrating' }],
  ['a Xen host without a migration', { installed: '0.3.0', running: ['0.3.0', '0.3.0'], isXen: true }],
  ['a Xen host without a daemon', { installed: '0.3.0', isXen: true }],
])('%s is accepted', async (_, host) => {
  expect(await install('preinst', host)).toMatchObject({ code: 0, stderr: '' });
});

test.each<[string, string, Host]>([
  ['preinst', ' has version 0.2.0', { installed: '0.2.0' }],
  ['preinst', 'n2 has version 0.1.0', { installed: '0.3.0', running: ['0.3.0', '0.1.0'] }],
  ['setup', 'n1 has version 0.2.0', { installed: '0.3.0', running: ['0.2.0', '0.3.0'], members: [] }],
])('%s refuses with "%s"', async (script, cause, host) => {
  expect(await install(script, host)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${cause}. Install version 0.3.0`),
  });
});

test.each(['preinst', 'setup'])('%s refuses during a migration under Xen', async (script) => {
  const host: Host = { installed: '0.3.0', running: ['0.3.0', '0.3.0'], isXen: true, state: 'migrating' };
  expect(await install(script, host)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('vm:g1 is migrating'),
  });
});
