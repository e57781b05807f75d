/** `picket check` and `picket keygen`, which work without a daemon. */
import { statSync } from 'node:fs';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';

const GOOD = `<cluster name="pair" config_version="1">
  <heartbeat><link name="bcn"/></heartbeat>
  <clusternodes>
    <clusternode name="node1" nodeid="1"><address link="bcn" ip="10.0.0.1"/>
      <fence><method name="ipmi"><device name="bmc1"/></method></fence></clusternode>
    <clusternode name="node2" nodeid="2"><address link="bcn" ip="10.0.0.2"/>
      <fence><method name="ipmi"><device name="bmc2"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="bmc1" agent="fence_ipmilan" ipaddr="10.1.0.1" login="admin" passwd_script="/etc/picket/pw"/>
    <fencedevice name="bmc2" agent="fence_ipmilan" ipaddr="10.1.0.2" login="admin" passwd_script="/etc/picket/pw"/>
  </fencedevices>
  <rm>
    <service name="web"><process name="web" command="/bin/sleep 1000"/></service>
  </rm>
</cluster>
`;

async function fileWith(text: string | Uint8Array): Promise<string> {
  const path = join(await tempDirectory(), 'cluster.xml');
  await writeFile(path, text);
  return path;
}

test('a valid file prints one line and exits with 0', async () => {
  const path = await fileWith(GOOD);
  expect(await runCli('picket', ['check', path])).toEqual({
    code: 0,
    stdout: `${path}: no problems (nodes: 2, services: 1)\n`,
    stderr: '',
  });
});

test('check explains the effect of the witness and the ping targets', async () => {
  const witness = GOOD.replace('<clusternodes>', '<witness address="10.0.0.9"/><clusternodes>');
  expect(
    (await runCli('picket', ['check', await fileWith(witness)])).stdout.trimEnd().split('\n').slice(1),
  ).toEqual([
    "quorum: 2 of 3 votes are required; the witness at 10.0.0.9 port 694 provides 1, so a single node keeps quorum if it has the witness's vote",
    'without quorum: services are left unchanged after 10s (no_quorum_policy)',
  ]);
  const ping = GOOD.replace('<link name="bcn"/>', '<link name="bcn"/><ping address="10.0.0.254"/>');
  expect(
    (await runCli('picket', ['check', await fileWith(ping)])).stdout.trimEnd().split('\n').slice(1),
  ).toEqual([
    "ping: a node that can reach neither 10.0.0.254 nor its peer's fence device does not fence its peer",
  ]);
});

test('all errors are reported with their locations, and the exit code is 1', async () => {
  const path = await fileWith(
    GOOD.replace('<heartbeat>', '<heartbeat deadtme="5s">').replace('nodeid="2"', 'nodeid="1"'),
  );
  const { code, stdout, stderr } = await runCli('picket', ['check', path]);
  expect(code).toBe(1);
  expect(stdout).toBe('');
  expect(stderr).toContain(`${path}:2:14: error:`);
  expect(stderr).toContain('deadtime');
  expect(stderr.trimEnd().split('\n').length).toBeGreaterThanOrEqual(3);
  expect(stderr.trimEnd().split('\n').at(-1)).toMatch(/2 errors/);
});

test('on a node, a service address that belongs to the host is an error', async () => {
  const service =
    '<service name="a"><ip address="10.9.0.1/24"/></service><service name="b"><ip address="10.9.0.5"/>';
  const path = await fileWith(GOOD.replace('<service name="web">', `${service}</service>$&`));
  const onHost = (ip: string) => {
    const host = `ip link set lo up; for i in ${ip} 10.9.0.1 10.9.0.5; do ip address add $i/24 dev lo; done`;
    return runCli('/usr/bin/unshare', ['-n', 'sh', '-c', `${host}; exec ${BIN}/picket check ${path}`]);
  };
  const { code, stderr } = await onHost('10.0.0.1');
  expect(code).toBe(1);
  expect(stderr.trimEnd().split('\n')).toEqual([
    expect.stringContaining(`${path}:14:36: error: service:a: 10.9.0.1 is this host's own address on lo`),
    `${path}: 1 error`,
  ]);
  expect(await onHost('10.0.0.3')).toMatchObject({ code: 0, stderr: '' });
});

test('the installed file must list this host, and missing programs are reported only on a node', async () => {
  const directory = await tempDirectory();
  const path = '/etc/picket/cluster.xml';
  const lacking = GOOD.replace('/bin/sleep 1000', '/opt/nowhere/run');
  await mkdir(join(directory, 'picket'));
  await writeFile(join(directory, 'picket/cluster.xml'), lacking);
  // Simulates another host, with its own name and the file at the path that the daemon reads.
  const onHost = (name: string, file: string) => {
    const host = `hostname ${name}; cp -a /etc/. ${directory}; mount --bind ${directory} /etc`;
    return runCli('/usr/bin/unshare', ['-mun', 'sh', '-c', `${host}; exec ${BIN}/picket check ${file}`]);
  };
  const stranger = await onHost('alpha', path);
  expect(stranger).toMatchObject({ code: 1, stdout: '' });
  expect(stranger.stderr.trimEnd().split('\n')).toEqual([
    `${path}:3:3: error: picketd cannot start on this host: its name is alpha, but the file lists only node1, node2 ` +
      `(set name="alpha" and this host's addresses on its node)`,
    `${path}: 1 error`,
  ]);
  const node = await onHost('node1.example.com', path);
  expect(node).toMatchObject({ code: 0, stdout: `${path}: 2 warnings (nodes: 2, services: 1)\n` });
  expect(node.stderr.trimEnd().split('\n')).toEqual([
    `${path}:10:99: warning: fencedevice "bmc1": program /etc/picket/pw does not exist (install it on this host, or correct the path)`,
    `${path}:14:54: warning: process "web": program /opt/nowhere/run does not exist ` +
      '(install it on this host, or keep service:web off the host with a restricted failoverdomain)',
  ]);
  expect(await onHost('alpha', await fileWith(lacking))).toMatchObject({ code: 0, stderr: '' });
});

test('unsupported and missing attributes of fence agents are reported', async () => {
  const wrong = GOOD.replace('fence_ipmilan" ipaddr="10.1.0.1"', 'fence_ipmilan" lanpls="1"');
  const path = await fileWith(wrong);
  const { code, stdout, stderr } = await runCli('picket', ['check', path]);
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr.trimEnd().split('\n')).toEqual([
    `${path}:10:5: error: fencedevice "bmc1": fence_ipmilan requires the attribute "ip" (or "ipaddr")`,
    `${path}:10:52: warning: fencedevice "bmc1": fence_ipmilan does not support the attribute "lanpls" (did you mean "lanplus"?)`,
    `${path}: 1 error, 1 warning`,
  ]);
});

test('--all-nodes lists problems under each node, and an offline node is not an error', async () => {
  const { socketPath } = await serve();
  const path = await fileWith(GOOD);
  const all = await runCli('picket', ['check', '--all-nodes', path], { socket: socketPath });
  expect(all).toEqual({
    code: 0,
    stdout: `${path}: no problems (nodes: 2, services: 1)\n`,
    stderr:
      'node2:\n  cluster.xml:9:5: warning: script "s": program /opt/x does not exist (install it)\n' +
      'node3: not checked: it is not a member of the cluster\n',
  });
  const json = await runCli('picket', ['check', '--all-nodes', '--json', path], { socket: socketPath });
  expect(JSON.parse(json.stdout)).toMatchObject({
    ok: true,
    node: null,
    nodes: [{ node: 'node2' }, { node: 'node3' }],
  });
  const alone = await runCli('picket', ['check', '--all-nodes', path], { socket: `${path}.nobody` });
  expect(alone).toMatchObject({ code: 1, stdout: `${path}: no problems (nodes: 2, services: 1)\n` });
  expect(alone.stderr).toContain('picketd');
});

test('--json reports the same problems', async () => {
  const path = await fileWith(GOOD.replace('nodeid="2"', 'nodeid="1"'));
  const { code, stdout } = await runCli('picket', ['check', path, '--json']);
  expect(code).toBe(1);
  const { ok, file, problems } = JSON.parse(stdout);
  expect({ ok, file }).toEqual({ ok: false, file: path });
  expect(problems[0]).toMatchObject({ severity: 'error', file: path, line: expect.any(Number) });
});

test('a path that is not a cluster.xml is reported without a stack trace', async () => {
  const directory = await tempDirectory();
  for (const path of [
    directory,
    join(directory, 'missing.xml'),
    await fileWith(''),
    await fileWith('not xml'),
  ]) {
    const { code, stdout, stderr } = await runCli('picket', ['check', path]);
    expect(code).toBe(1);
    expect(stdout).toBe('');
    expect(stderr).toContain(path);
    expect(stderr).not.toContain('    at ');
    expect(stderr).not.toContain('internal error');
  }
});

test('keygen creates a different key each time, readable only by its owner', async () => {
  const directory = await tempDirectory();
  const paths = [join(directory, 'one'), join(directory, 'two')];
  for (const path of paths) {
    const { code, stdout } = await runCli('picket', ['keygen', path]);
    expect(code).toBe(0);
    expect(stdout).toContain(path);
    expect((statSync(path).mode & 0o777).toString(8)).toBe('600');
    expect(stdout).not.toContain((await readFile(path, 'utf8')).trim().split(' ').at(-1));
  }
  const [one, two] = await Promise.all(paths.map((path) => readFile(path, 'utf8')));
  expect(one).toMatch(/[0-9a-f]{64}/);
  expect(one).not.toBe(two);
});

test('keygen overwrites a key only with --force', async () => {
  const path = join(await tempDirectory(), 'authkey');
  await writeFile(path, 'the old one');
  const { code, stderr } = await runCli('picket', ['keygen', path]);
  expect(code).toBe(1);
  expect(stderr).toContain('--force');
  expect(await readFile(path, 'utf8')).toBe('the old one');
  expect((await runCli('picket', ['keygen', path, '--force'])).code).toBe(0);
  expect(await readFile(path, 'utf8')).not.toContain('the old one');
});

test('keygen reports a missing directory', async () => {
  const directory = await tempDirectory();
  await mkdir(join(directory, 'sub'));
  const { code, stderr } = await runCli('picket', ['keygen', join(directory, 'nowhere', 'key')]);
  expect(code).toBe(1);
  expect(stderr).toMatch(/^picket: cannot .*\(ENOENT\)\n$/);
});

test('a world-readable or masked password is reported with its remedy', async () => {
  const path = await fileWith(GOOD.replace('passwd_script="/etc/picket/pw"', 'passwd="s3cret"'));
  await chmod(path, 0o644);
  const open = await runCli('picket', ['check', path]);
  expect(open).toMatchObject({ code: 0, stderr: expect.stringContaining(`chmod 600 ${path}\n`) });
  await chmod(path, 0o600);
  expect((await runCli('picket', ['check', path])).stderr).not.toContain('chmod');
  await writeFile(path, GOOD.replace('passwd_script="/etc/picket/pw"', 'passwd="***"'));
  const hidden = await runCli('picket', ['check', path]);
  expect(hidden.code).toBe(1);
  expect(hidden.stderr).toMatch(/:10:\d+: error: .*passwd is masked \(\*\*\*\).*picket config push/);
});
