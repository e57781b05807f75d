/** `picket test`: dry runs of a file, and real operations on this host without a daemon. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, service } from '#test/api/sample-status.ts';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { type Ran, runCli } from './run-cli.ts';

const CONF = 'test/rgmanager';

async function fileWith(rm: string, around = ''): Promise<string> {
  const path = join(await tempDirectory(), 'cluster.xml');
  await writeFile(path, `<cluster name="lab" config_version="1">${around}<rm>${rm}</rm></cluster>\n`);
  return path;
}

describe('noop', () => {
  test('prints one line per operation, the service first, even for a file without nodes and fencing', async () => {
    const ran = await runCli('picket', ['test', 'noop', 'start', `${CONF}/005.conf`, 'service:test1']);
    expect(ran).toEqual({
      code: 0,
      stdout: [
        ...['[start] service:test1', '[start] ip:192.168.10.1', '[start] ip:192.168.10.2'],
        ...['[start] script:initscript', ''],
      ].join('\n'),
      stderr: '',
    });
  });

  test('prints a stop in reverse order, the service last', async () => {
    const { stdout } = await runCli('picket', ['test', 'noop', 'stop', `${CONF}/levels.conf`, 'nested']);
    expect(stdout).toBe('[stop] vm:inside\n[stop] fs:vmdisk\n[stop] drbd:r1\n[stop] service:nested\n');
  });

  test('treats a guest as its own resource', async () => {
    const path = await fileWith('<vm name="g"/>');
    const { stdout, stderr } = await runCli('picket', ['test', 'noop', 'start', path, 'vm:g']);
    expect([stdout, stderr]).toEqual(['[start] vm:g\n', '']);
  });

  test('requires neither a daemon nor valid cluster settings', async () => {
    const domains =
      '<failoverdomains><failoverdomain name="d"><failoverdomainnode name="n1"/></failoverdomain></failoverdomains>';
    const path = await fileWith(
      `${domains}<service name="web" domain="d"><process name="p" command="x"/></service>`,
    );
    const { code, stdout, stderr } = await runCli('picket', ['test', 'noop', 'start', path, 'web']);
    expect([code, stdout, stderr]).toEqual([0, '[start] service:web\n[start] process:p\n', '']);
  });

  test('prints the same result as JSON', async () => {
    const ran = await runCli('picket', ['test', 'noop', 'stop', `${CONF}/003.conf`, 'test1', '--json']);
    expect(JSON.parse(ran.stdout)).toEqual({
      ok: true,
      service: 'service:test1',
      op: 'stop',
      resources: ['script:initscript', 'ip:192.168.10.1', 'service:test1'],
    });
  });

  test('prints the valid part of a file with an error, and the error with its location', async () => {
    const { code, stdout, stderr } = await runCli('picket', [
      ...['test', 'noop', 'start', `${CONF}/016.conf`, 'service:test2'],
    ]);
    expect(code).toBe(0);
    expect(stdout).not.toContain('192.168.10.3');
    expect(stdout.split('\n')).toContain('[start] ip:192.168.10.4');
    expect(stderr).toMatch(/^test\/rgmanager\/016\.conf:\d+:\d+: error: .*192\.168\.10\.3.*\n$/);
  });

  test('reports invalid arguments', async () => {
    const ask = async (...args: readonly string[]): Promise<string> => {
      const { code, stdout, stderr } = await runCli('picket', ['test', 'noop', ...args]);
      expect([code === 0, stdout]).toEqual([false, '']);
      expect(stderr).not.toContain('internal error');
      return stderr;
    };
    expect(await ask('start', `${CONF}/005.conf`, 'service:tset1')).toBe(
      `picket: ${CONF}/005.conf has no service:tset1 (did you mean "service:test1"?)\n`,
    );
    expect(await ask('start', `${CONF}/999.conf`, 'x')).toBe(`picket: ${CONF}/999.conf does not exist\n`);
    expect(await ask('start', CONF, 'x')).toContain('is a directory');
    expect(await ask('start', 'package.json', 'x')).toContain('package.json');
    expect(await ask('restart', `${CONF}/005.conf`, 'x')).toContain('start, stop, status');
    expect(await ask('start', await fileWith(''), 'x')).toContain('the file defines no services');
    const { stdout } = await runCli('picket', ['test', 'noop', 'start', `${CONF}/005.conf`, 'x', '--json']);
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, error: expect.stringContaining('service:x') });
  });
});

describe('delta', () => {
  test('prints what stops and what starts, and why', async () => {
    const { code, stdout, stderr } = await runCli('picket', [
      'test',
      'delta',
      `${CONF}/006.conf`,
      `${CONF}/007.conf`,
    ]);
    expect([code, stderr]).toEqual([0, '']);
    expect(stdout.split('\n')).toEqual([
      '=== Changes ===',
      'service:test1, ip:192.168.10.2: removed',
      'service:test1, ip:192.168.10.3: added',
      '=== Operations (down-phase) ===',
      'Node service:test1 - CONDSTOP',
      '[stop] ip:192.168.10.2',
      '=== Operations (up-phase) ===',
      'Node service:test1 - CONDSTART',
      '[start] ip:192.168.10.3',
      '',
    ]);
  });

  test('prints added and removed services in full, and does not stop a removed guest', async () => {
    const before = await fileWith(
      '<service name="old"><process name="o" command="x"/></service><vm name="g"/>',
    );
    const after = await fileWith(
      '<service name="new" priority="2"><process name="n" command="x"/></service>',
    );
    const { stdout } = await runCli('picket', ['test', 'delta', before, after]);
    expect(stdout.split('\n').slice(4)).toEqual([
      '=== Operations (down-phase) ===',
      '[kill] service:old',
      '[stop] process:o',
      '[stop] service:old',
      '[no-op] vm:g was removed; it is not stopped if it is running',
      '=== Operations (up-phase) ===',
      '[init] service:new',
      '[start] service:new',
      '[start] process:n',
      '',
    ]);
  });

  test('never prints a value, which may be a password', async () => {
    const node = (password: string): string =>
      `<service name="s"><ocf name="o" agent="mysql" passwd="${password}"/></service>`;
    const files = [await fileWith(node('hunter2')), await fileWith(node('hunter3'))];
    for (const json of [[], ['--json']]) {
      const { stdout } = await runCli('picket', ['test', 'delta', ...files, ...json]);
      expect(stdout).toContain('passwd');
      expect(stdout).not.toContain('hunter');
    }
  });
});

describe('real operations', () => {
  const SERVICE =
    '<service name="web"><ocf name="d" agent="Dummy"/><process name="p" command="exec sleep 100000"/></service>';

  /** Runs the service in its own directory without a daemon, and stops it when the test ends. */
  async function lab(
    rm = SERVICE,
  ): Promise<{ readonly run: (op: string, ...more: readonly string[]) => Promise<Ran> }> {
    const path = await fileWith(rm);
    const directory = join(await tempDirectory(), 'run');
    const run = (op: string, ...more: readonly string[]): Promise<Ran> =>
      runCli('picket', ['test', op, path, 'service:web', '--run', directory, ...more], {
        socket: `${directory}/none.sock`,
      });
    onTestFinished(async () => {
      await run('stop');
    });
    return { run };
  }

  test('starts, shows and stops a service with its real agents', async () => {
    const { run } = await lab();
    expect(await run('status')).toMatchObject({
      code: 1,
      stdout: '[status] ocf:d: not running\n[status] process:p: not running\n',
    });
    expect(await run('start')).toEqual({
      code: 0,
      stdout: '[start] ocf:d\n[start] process:p\nservice:web: started\n',
      stderr: '',
    });
    expect(await run('status')).toMatchObject({
      code: 0,
      stdout: '[status] ocf:d: running\n[status] process:p: running\n',
    });
    expect(JSON.parse((await run('status', '--json')).stdout)).toMatchObject({
      ok: true,
      service: 'service:web',
    });
    expect(await run('stop')).toEqual({
      code: 0,
      stdout: '[stop] process:p\n[stop] ocf:d\nservice:web: stopped\n',
      stderr: '',
    });
    expect((await run('status')).code).toBe(1);
  });

  test('a failed start reports the resource, the cause, and that the others are still running', async () => {
    // The check never succeeds, so the start waits for the program to exit, however slow the machine is.
    const broken = SERVICE.replace('"exec sleep 100000"', '"echo no such port; exit 3" check="false"');
    const { run } = await lab(broken);
    const { code, stdout, stderr } = await run('start');
    expect([code, stdout]).toEqual([1, '[start] ocf:d\n[start] process:p\n']);
    expect(stderr).toMatch(/picket: start of service:web failed: process:p: .*no such port.*still running/);
    expect((await run('status')).stdout).toContain('[status] ocf:d: running');
  });

  test('stops a service that the daemon reports as failed, but does not start it', async () => {
    const failed = { ...service('service:web'), state: 'failed' } as const;
    const daemon = await serve({ cluster: memoryCluster(healthy({ services: [failed] })) });
    const args = [await fileWith(SERVICE), 'service:web', '--run', await tempDirectory()];
    const run = (op: string) => runCli('picket', ['test', op, ...args], { socket: daemon.socketPath });
    expect((await run('stop')).code).toBe(0);
    expect((await run('start')).stderr).toContain('manages service:web (failed');
  });

  test('without a file, uses the active version, or the older version that the service still uses', async () => {
    const named = (name: string) =>
      fileWith(`<service name="web"><process name="${name}" command="true"/></service>`);
    const [before, now] = [await named('before'), await named('now')];
    const failed = { ...service('service:web'), state: 'failed' } as const;
    const cluster = memoryCluster(healthy({ services: [failed] }));
    const [document, [entry]] = [await cluster.config.show(), await cluster.config.history()];
    if (document === undefined || entry === undefined) throw new Error('no version is active');
    let changing: readonly string[] = [];
    const daemon = await serve({
      cluster: {
        ...cluster,
        config: {
          ...cluster.config,
          show: (version) => Promise.resolve({ ...document, changing, stored: version === 8 ? before : now }),
          history: () => Promise.resolve([entry, { ...entry, version: 8, inUse: false }]),
        },
      },
    });
    const args = ['test', 'stop', 'web', '--run', await tempDirectory()];
    const stop = async () => (await runCli('picket', args, { socket: daemon.socketPath })).stdout;
    expect(await stop()).toBe('[stop] process:now\nservice:web: stopped\n');
    changing = ['service:web'];
    expect(await stop()).toBe('[stop] process:before\nservice:web: stopped\n');
  });

  test('does not start or stop a service that the local daemon manages, but shows its status', async () => {
    const daemon = await serve({ cluster: memoryCluster(healthy({ services: [service('service:web')] })) });
    const path = await fileWith(SERVICE);
    const directory = await tempDirectory();
    const args = [path, 'service:web', '--run', directory];
    for (const op of ['start', 'stop']) {
      const ran = await runCli('picket', ['test', op, ...args], { socket: daemon.socketPath });
      expect([ran.code, ran.stdout]).toEqual([1, '']);
      expect(ran.stderr).toContain('picketd on this node manages service:web (started on node1)');
    }
    const check = await runCli('picket', ['test', 'status', ...args], { socket: daemon.socketPath });
    expect(check.stdout).toContain('[status] ocf:d: not running');
    const other = await serve({ cluster: memoryCluster(healthy({ services: [service('service:db')] })) });
    expect((await runCli('picket', ['test', 'start', ...args], { socket: other.socketPath })).code).toBe(0);
    expect((await runCli('picket', ['test', 'stop', ...args], { socket: other.socketPath })).code).toBe(0);
  });

  test('does nothing with a file that has an error in its services', async () => {
    const { run } = await lab(SERVICE.replace('agent="Dummy"', 'agentt="Dummy"').replace('<ocf', '<odd'));
    const { code, stdout, stderr } = await run('start');
    expect([code, stdout]).toEqual([1, '']);
    expect(stderr).toContain('nothing was done');
  });

  test('warns before a start that other nodes may run it', async () => {
    const nodes =
      '<clusternodes><clusternode name="a" nodeid="1"/><clusternode name="b" nodeid="2"/></clusternodes>';
    const path = await fileWith('<service name="web"><ocf name="d" agent="Dummy"/></service>', nodes);
    const directory = await tempDirectory();
    const args = (op: string): string[] => ['test', op, path, 'web', '--run', directory, '--node', 'a'];
    const { code, stderr } = await runCli('picket', args('start'), { socket: `${directory}/none.sock` });
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining('service:web is not running on another node'),
    ]);
    expect((await runCli('picket', args('stop'), { socket: `${directory}/none.sock` })).code).toBe(0);
  });

  test('Ctrl-C interrupts a slow start', async () => {
    const path = await fileWith(
      '<service name="web"><process name="p" command="sleep 1000" check="false" start_timeout="60s"/></service>',
    );
    const directory = await tempDirectory();
    const args = (op: string): string[] => ['test', op, path, 'web', '--run', directory];
    const ran = await runCli('picket', args('start'), {
      socket: `${directory}/none.sock`,
      enough: (stdout) => stdout.includes('[start] process:p'),
    });
    expect([ran.code, ran.stderr]).toEqual([1, expect.stringContaining('interrupted')]);
    expect((await runCli('picket', args('stop'), { socket: `${directory}/none.sock` })).code).toBe(0);
    expect(await readFile(path, 'utf8')).toContain('start_timeout');
  });
});
