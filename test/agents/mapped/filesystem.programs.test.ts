/** Real file systems: images on loop devices, and bind mounts. Requires root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseMounts } from '#src/agents/mapped/mount-table.ts';
import { agents } from '#src/agents/registry.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';

let fixture: Fixture;
const devices: string[] = [];
const visitors: ChildProcess[] = [];

beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => {
  for (const visitor of visitors.splice(0)) visitor.kill('SIGKILL');
  for (const mount of mounts().toReversed()) execFileSync('umount', ['--lazy', mount]);
  for (const device of devices.splice(0)) execFileSync('losetup', ['--detach', device]);
  fixture.clear();
});

/** The mounts below the test directory. */
function mounts(): readonly string[] {
  const listed = parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'));
  return listed.map(({ path }) => path).filter((path) => path.startsWith(`${fixture.directory}/`));
}

/** Starts a program with this working directory. */
function visit(directory: string): ChildProcess {
  const visitor = spawn('sleep', ['1000'], { cwd: fixture.path(directory), stdio: 'ignore' });
  visitors.push(visitor);
  return visitor;
}

function disk(name: string): string {
  const image = fixture.path(`${name}.img`);
  execFileSync('truncate', ['--size=8M', image]);
  execFileSync('mkfs.ext4', ['-q', image]);
  const device = execFileSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).trim();
  devices.push(device);
  return device;
}

function agentOf(type: string): Agent {
  const agent = agents.find(type);
  if (agent === undefined) throw new Error(`no agent for ${type}`);
  return agent;
}

/** Hides the lab hosts of other tests, which get a copy of this test's mounts when they boot. */
const files = {
  ...ports.files,
  list: async (path: string) =>
    path === '/proc' ? visitors.map(({ pid }) => String(pid)) : ports.files.list(path),
};

const of = (type: string, service: string, attributes: Record<string, string>, timeout = 20_000): Operation =>
  fixture.operation({
    attributes,
    service,
    timeout,
    ports: { ...ports, files },
    resource: { type, name: 'data', attributes },
  });

describe('fs', () => {
  const fs = agentOf('fs');

  it('mounts, detects the mount, and unmounts; start and stop are idempotent', async () => {
    const operation = of('fs', 'service:web', {
      device: disk('a'),
      mountpoint: fixture.path('srv'),
      fstype: 'ext4',
    });
    expect(await fs.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'not-running' });
    expect(await fs.start(operation)).toEqual({ ok: true });
    expect(await fs.start(operation)).toEqual({ ok: true });
    expect(mounts()).toEqual([fixture.path('srv')]);
    expect(await fs.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    expect(await fs.stop(operation)).toEqual({ ok: true });
    expect(await fs.stop(operation)).toEqual({ ok: true });
    expect(mounts()).toEqual([]);
    expect(await fs.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
  });

  it('is detected and unmounted at a mount point that the agent interprets as a pattern', async () => {
    const attributes = { device: disk('a'), mountpoint: fixture.path('a[b] *'), fstype: 'ext4' };
    const operation = of('fs', 'service:web', attributes);
    expect(await fs.start(operation)).toEqual({ ok: true });
    expect(await fs.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    const user = visit('a[b] *');
    expect(await fs.stop(operation)).toMatchObject({
      ok: false,
      reason: expect.stringContaining('is still mounted: umount: '),
    });
    user.kill('SIGKILL');
    await new Promise((resolve) => user.on('exit', resolve));
    expect(await fs.stop(operation)).toEqual({ ok: true });
    expect(mounts()).toEqual([]);
  });

  it.each(['fs', 'ocf'])('as <%s>, does not stop while a container has it mounted', async (type) => {
    const fs = agentOf(type);
    const path = fixture.path('srv');
    const own: Record<string, string> =
      type === 'fs' ? { mountpoint: path } : { agent: 'ocf:heartbeat:Filesystem', directory: path };
    const operation = of(type, 'service:web', { device: disk('a'), fstype: 'ext4', ...own });
    await fs.start(operation);
    const container = spawn('unshare', ['--mount', 'sh', '-c', 'echo; exec sleep 1000']);
    visitors.push(container);
    await once(container.stdout, 'data');
    const failure = { ok: false, reason: expect.stringContaining(`namespace of process ${container.pid}`) };
    expect(await fs.stop(operation)).toMatchObject(failure);
    expect(await fs.stop(operation)).toMatchObject(failure);
    container.kill('SIGKILL');
    await once(container, 'exit');
    expect(await fs.stop(operation)).toEqual({ ok: true });
  });

  it('does not stop while a process still uses it after a lazy unmount', async () => {
    const operation = of('fs', 'service:web', {
      device: disk('a'),
      mountpoint: fixture.path('srv'),
      fstype: 'ext4',
    });
    await fs.start(operation);
    const user = visit('srv');
    execFileSync('umount', ['--lazy', fixture.path('srv')]);
    expect(await fs.stop(operation)).toMatchObject({
      ok: false,
      reason: expect.stringContaining(`${user.pid}`),
    });
    user.kill('SIGKILL');
    await once(user, 'exit');
    expect(await fs.stop(operation)).toEqual({ ok: true });
  });

  it('detects the type automatically, and mounts read-only if the options request it', async () => {
    const operation = of('fs', 'service:web', {
      device: disk('a'),
      mountpoint: fixture.path('srv'),
      options: 'ro',
    });
    expect(await fs.start(operation)).toEqual({ ok: true });
    expect(() => writeFileSync(fixture.path('srv/file'), '')).toThrow(/EROFS/);
  });

  it('without force_unmount, a stop fails while the mount is in use, and kills no process', async () => {
    const operation = of('fs', 'service:web', {
      device: disk('a'),
      mountpoint: fixture.path('srv'),
      fstype: 'ext4',
    });
    await fs.start(operation);
    const user = visit('srv');
    expect(await fs.stop({ ...operation, timeout: 3_000 })).toMatchObject({ ok: false });
    expect(user.exitCode).toBeNull();
    expect(user.signalCode).toBeNull();
    expect(mounts()).toEqual([fixture.path('srv')]);
  });

  it('with force_unmount, a stop kills the processes that use the mount', async () => {
    const attributes = {
      device: disk('a'),
      mountpoint: fixture.path('srv'),
      fstype: 'ext4',
      force_unmount: '1',
    };
    const operation = of('fs', 'service:web', attributes);
    await fs.start(operation);
    const user = visit('srv');
    const ended = new Promise((resolve) => user.on('exit', (_, signal) => resolve(signal)));
    expect(await fs.stop(operation)).toEqual({ ok: true });
    expect(await ended).toMatch(/SIGTERM|SIGKILL/);
    expect(mounts()).toEqual([]);
  });

  it('reports why it cannot mount', async () => {
    const operation = of('fs', 'service:web', {
      device: '/dev/nowhere',
      mountpoint: fixture.path('srv'),
      fstype: 'ext4',
    });
    expect(await fs.start(operation)).toMatchObject({
      ok: false,
      reason: expect.stringContaining('/dev/nowhere'),
    });
  });

  it('takes its timing from the OCF agent', async () => {
    const operation = of('fs', 'service:web', { device: '/dev/nowhere', mountpoint: '/srv' });
    expect(await fs.timingOf?.(operation)).toEqual({
      startTimeout: 60_000,
      stopTimeout: 60_000,
      monitors: [{ depth: 0, interval: 20_000, timeout: 40_000 }],
    });
  });
});

describe('bind-mount', () => {
  it('mounts a directory at a second path', async () => {
    const agent = agentOf('bind-mount');
    mkdirSync(fixture.path('source'));
    writeFileSync(fixture.path('source/file'), '');
    const operation = of('bind-mount', 'service:web', {
      source: fixture.path('source'),
      mountpoint: fixture.path('seen'),
    });
    expect(await agent.start(operation)).toEqual({ ok: true });
    expect(readdirSync(fixture.path('seen'))).toEqual(['file']);
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(existsSync(fixture.path('source/file'))).toBe(true);
  });
});

describe('another service on the same disk', () => {
  /** Starts a program in each directory, and returns the directories whose programs survive the stop. */
  async function leftAfter(stop: () => Promise<unknown>, directories: readonly string[]): Promise<string[]> {
    const users = directories.map((directory) => ({ directory, program: visit(directory) }));
    expect(await stop()).toEqual({ ok: true });
    // Once a later signal has arrived, any earlier signal has arrived too.
    await Promise.all(users.map(({ program }) => signalled(program)));
    return users.filter(({ program }) => program.signalCode === 'SIGUSR1').map(({ directory }) => directory);
  }

  function signalled(program: ChildProcess): Promise<void> {
    if (program.signalCode !== null) return Promise.resolve();
    const ended = new Promise<void>((resolve) => program.once('exit', () => resolve()));
    program.kill('SIGUSR1');
    return ended;
  }

  it('keeps its programs when a bind-mount with force_unmount stops', async () => {
    const disks = of('fs', 'service:db', {
      device: disk('a'),
      mountpoint: fixture.path('disk'),
      fstype: 'ext4',
    });
    expect(await agentOf('fs').start(disks)).toEqual({ ok: true });
    mkdirSync(fixture.path('disk/db'));
    mkdirSync(fixture.path('disk/www'));
    const www = of('bind-mount', 'service:www', {
      source: fixture.path('disk/www'),
      mountpoint: fixture.path('my data'),
      force_unmount: '1',
    });
    expect(await agentOf('bind-mount').start(www)).toEqual({ ok: true });
    const left = await leftAfter(() => agentOf('bind-mount').stop(www), ['disk/db', 'my data']);
    expect(left).toEqual(['disk/db']);
    expect(mounts()).toEqual([fixture.path('disk')]);
  });

  it('keeps its own disk, whose name starts with the name of this disk', async () => {
    const [web, other] = ['vg-web', 'vg-web2'].map((name) => {
      // These are device mapper names. The kernel shows a device by the name that was passed to mount.
      const numbers = execFileSync('stat', ['--format=%Hr %Lr', disk(name)], { encoding: 'utf8' });
      execFileSync('mknod', [fixture.path(name), 'b', ...numbers.trim().split(' ')]);
      const attributes = {
        device: fixture.path(name),
        mountpoint: fixture.path(`on-${name}`),
        fstype: 'ext4',
      };
      return of('fs', `service:${name}`, { ...attributes, force_unmount: '1' });
    }) as [Operation, Operation];
    for (const each of [web, other]) expect(await agentOf('fs').start(each)).toEqual({ ok: true });
    const left = await leftAfter(() => agentOf('fs').stop(web), ['on-vg-web', 'on-vg-web2']);
    expect(left).toEqual(['on-vg-web2']);
    expect(mounts()).toEqual([fixture.path('on-vg-web2')]);
  });

  it('a disk that is also mounted elsewhere is either free after the stop, or the stop fails', async () => {
    const fs = agentOf('fs');
    const attributes = { device: disk('a'), mountpoint: fixture.path('srv'), fstype: 'ext4' };
    const operation = of('fs', 'service:web', attributes);
    await fs.start(operation);
    mkdirSync(fixture.path('srv/b'));
    mkdirSync(fixture.path('seen'));
    execFileSync('mount', ['--bind', fixture.path('srv/b'), fixture.path('seen')]);
    const user = visit('seen');
    for (const _attempt of [1, 2])
      expect(await fs.stop({ ...operation, timeout: 2_000 })).toMatchObject({ ok: false });
    user.kill('SIGKILL');
    await new Promise((resolve) => user.once('exit', resolve));
    expect(await fs.stop(operation)).toEqual({ ok: true });
    expect(mounts()).toEqual([]);
  });
});

describe('a cluster file system', () => {
  const clusterfs = agentOf('clusterfs');
  const users = (rest: Record<string, string>): readonly [Operation, Operation] => {
    // The type is not tested here, because a kernel without a lock manager cannot mount gfs2.
    const attributes = { device: disk('g'), mountpoint: fixture.path('g'), fstype: 'ext4', ...rest };
    return [of('clusterfs', 'service:a', attributes), of('clusterfs', 'service:b', attributes)];
  };

  it('is unmounted when the last service that uses it stops', async () => {
    const [a, b] = users({ force_unmount: '1' });
    expect(await clusterfs.start(a)).toEqual({ ok: true });
    expect(await clusterfs.start(b)).toEqual({ ok: true });
    const program = visit('g');
    expect(await clusterfs.stop(a)).toEqual({ ok: true });
    expect(program.signalCode).toBeNull();
    expect(await clusterfs.monitor(b, 0)).toEqual({ status: 'running', reason: '' });
    expect(await clusterfs.monitor(a, 0)).toEqual({ status: 'not-running', reason: '' });
    expect(await clusterfs.stop(b)).toEqual({ ok: true });
    expect(mounts()).toEqual([]);
  });

  it('stays mounted without force_unmount, but no service is then reported as running', async () => {
    const [a] = users({});
    await clusterfs.start(a);
    expect(await clusterfs.stop(a)).toEqual({ ok: true });
    expect(mounts()).toEqual([fixture.path('g')]);
    expect(await clusterfs.monitor({ ...a, probe: true }, 0)).toEqual({ status: 'not-running', reason: '' });
  });

  it('can be started and stopped by two services concurrently', async () => {
    const [a, b] = users({ force_unmount: '1' });
    await clusterfs.start(a);
    const results = await Promise.all([clusterfs.stop(a), clusterfs.start(b)]);
    expect(results).toEqual([{ ok: true }, { ok: true }]);
    expect(mounts()).toEqual([fixture.path('g')]);
    expect(await clusterfs.monitor(b, 0)).toEqual({ status: 'running', reason: '' });
  });

  it('fails to stop if its users cannot be determined', async () => {
    const [a] = users({ force_unmount: '1' });
    writeFileSync(fixture.path('run'), 'a file in place of a directory');
    expect(await clusterfs.start(a)).toMatchObject({ ok: false });
    expect(await clusterfs.stop(a)).toMatchObject({ ok: false });
    expect(await clusterfs.monitor(a, 0)).toMatchObject({ status: 'unknown' });
  });
});
