/** Starting and stopping local services: ordering, failures, and the states that are reported. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import type { Agent } from '#src/config/agent.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalDeps } from '#src/resources/node/local-types.ts';
import { ports } from '#test/agents/fixture.ts';
import { until } from '#test/host/until.ts';
import { service } from '#test/resources/service-samples.ts';
import { type LocalFixture, makeLocalFixture, newRegistry, program, reasonOf, web } from './local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

const dummy: ResourceConfig = {
  ...RESOURCE_DEFAULTS,
  type: 'ocf',
  name: 'dummy',
  id: 'ocf:dummy',
  attributes: { agent: 'Dummy' },
};
/** The check never succeeds, so the start waits for the program to exit, however slow the machine is. */
const broken = program('broken', { command: 'echo "cannot bind port 80"; exit 1', check: 'exit 1' });

function stubborn(name: string): ResourceConfig {
  return { ...program(name), type: 'stubborn', id: `stubborn:${name}` };
}

/** A `process` agent whose stop fails until `obeys` returns true. */
function withStubborn(obeys: (attempt: number) => boolean) {
  const base = newRegistry();
  const processes = base.find('process');
  if (processes === undefined) throw new Error('no process agent');
  let attempts = 0;
  const agent: Agent = {
    ...processes,
    type: 'stubborn',
    stop: async (operation) => {
      attempts += 1;
      return obeys(attempts)
        ? processes.stop(operation)
        : { ok: false, reason: 'device is busy', timedOut: false };
    },
  };
  return { registry: createRegistry([processes, agent]), attempts: () => attempts };
}

describe('order', () => {
  it('starts a tree parents first and stops it in the exact reverse', async () => {
    const daemon = fixture.daemon([
      web(fixture.traced('disk', fixture.traced('mount', fixture.traced('db'))), fixture.traced('site')),
    ]);
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+disk', '+mount', '+db', '+site']);
    expect(daemon.localState(WEB)).toBe('running');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order').slice(4)).toEqual(['-site', '-db', '-mount', '-disk']);
    expect(daemon.localState(WEB)).toBe('stopped');
  });

  it('combines OCF agents with programs, and reports every step', async () => {
    const daemon = fixture.daemon([web(program('app'), dummy)]);
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    const steps = fixture.events.map((event) =>
      event.type === 'resource' ? `${event.op} ${event.resource} ${event.phase}` : '',
    );
    expect(steps).toEqual([
      'start process:app begin',
      'start process:app done',
      'start ocf:dummy begin',
      'start ocf:dummy done',
      'stop ocf:dummy begin',
      'stop ocf:dummy done',
      'stop process:app begin',
      'stop process:app done',
    ]);
  });

  it('a repeated start changes nothing', async () => {
    const daemon = fixture.daemon([web(fixture.traced('app'))]);
    await daemon.start(WEB);
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+app']);
    expect(daemon.localState(WEB)).toBe('running');
  });
});

describe('a start that fails', () => {
  it('reports the resource and the reason, goes no further, and leaves the service possibly running', async () => {
    const daemon = fixture.daemon([web(fixture.traced('one'), broken, fixture.traced('three'))]);
    expect(await daemon.start(WEB)).toEqual({
      ok: false,
      reason: 'process:broken: the program exited immediately, exit code 1: “cannot bind port 80”',
      dropped: false,
    });
    expect(fixture.lines('order')).toEqual(['+one']);
    expect(daemon.localState(WEB)).toBe('may-run');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+one', '-one']);
    expect(daemon.localState(WEB)).toBe('stopped');
  });

  it('does nothing if a type has no agent here, and the service is confirmed stopped', async () => {
    const guest = { ...program('guest'), type: 'vm', id: 'vm:guest' };
    const daemon = fixture.daemon([web(fixture.traced('disk'), guest)]);
    expect(await daemon.start(WEB)).toMatchObject({
      ok: false,
      reason: 'this version of Picket has no agent for vm:guest',
    });
    expect(fixture.lines('order')).toEqual([]);
    expect(await daemon.probe(WEB)).toEqual({ state: 'stopped', reason: '' });
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
  });

  it('reports that the service is not configured', async () => {
    const daemon = fixture.daemon([]);
    expect(await daemon.start('service:nope')).toMatchObject({ ok: false });
    expect(daemon.localState('service:other')).toBe('stopped');
  });
});

describe('a stop', () => {
  it('interrupts a start and completes without waiting for it', async () => {
    const daemon = fixture.daemon([
      web(program('first'), program('slow', { check: 'false', start_timeout: '1h' })),
    ]);
    const start = daemon.start(WEB);
    await until('the slow resource', () =>
      fixture.events.some((event) => event.type === 'resource' && event.resource === 'process:slow'),
    );
    expect(daemon.localState(WEB)).toBe('may-run');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(reasonOf(await start)).toBe('the start was interrupted by a stop');
    expect(daemon.localState(WEB)).toBe('stopped');
    expect(await daemon.probe(WEB)).toEqual({ state: 'stopped', reason: '' });
  });

  it('overtakes starts that have not begun', async () => {
    const other = service({ id: 'service:other', name: 'other', resources: [fixture.traced('other')] });
    const daemon = fixture.daemon([web(program('a', { check: 'false' })), other], { maxParallel: () => 1 });
    const first = daemon.start(WEB);
    const second = daemon.start('service:other');
    const stop = daemon.stop('service:other');
    expect(await second).toMatchObject({ ok: false, dropped: true });
    await daemon.stop(WEB);
    await first;
    expect(await stop).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual([]);
  });

  it('that fails names the resource, stops all other resources, and leaves the service possibly running', async () => {
    const { registry, attempts } = withStubborn(() => false);
    const daemon = fixture.daemon([web(fixture.traced('disk'), stubborn('mount'), fixture.traced('site'))], {
      registry,
    });
    await daemon.start(WEB);
    expect(await daemon.stop(WEB)).toEqual({
      ok: false,
      reason: 'stubborn:mount: device is busy (tried twice)',
      dropped: false,
    });
    expect(attempts()).toBe(2);
    expect(fixture.lines('order')).toEqual(['+disk', '+site', '-site', '-disk']);
    expect(daemon.localState(WEB)).toBe('may-run');
    expect((await daemon.probe(WEB)).state).toBe('may-run');
  });

  it('that fails once is tried again', async () => {
    const { registry } = withStubborn((attempt) => attempt > 1);
    const daemon = fixture.daemon([web(stubborn('mount'))], { registry });
    await daemon.start(WEB);
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(daemon.localState(WEB)).toBe('stopped');
  });

  it('that succeeds after a failed stop confirms that the service is stopped', async () => {
    const { registry } = withStubborn((attempt) => attempt > 2);
    const daemon = fixture.daemon([web(stubborn('mount'))], { registry });
    await daemon.start(WEB);
    expect(await daemon.stop(WEB)).toMatchObject({ ok: false });
    // The service is found running, but it is not healthy because its stop failed.
    expect(await daemon.probe(WEB)).toEqual({
      state: 'may-run',
      reason: 'it runs, and its last stop failed',
      stillRuns: true,
    });
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(daemon.localState(WEB)).toBe('stopped');
  });

  it('an agent that throws has failed, and nothing else breaks', async () => {
    const registry = withStubborn(() => {
      throw new Error('a bug');
    }).registry;
    const daemon = fixture.daemon([web(stubborn('mount'))], { registry });
    await daemon.start(WEB);
    expect(reasonOf(await daemon.stop(WEB))).toContain('a bug');
    expect(daemon.localState(WEB)).toBe('may-run');
  });
});

describe('a probe', () => {
  it('distinguishes stopped, running and mixed states, and changes nothing', async () => {
    const config = web(program('one'), program('two'), dummy);
    const before = fixture.daemon([config]);
    expect(before.localState(WEB)).toBe('may-run');
    expect(await before.probe(WEB)).toEqual({ state: 'stopped', reason: '' });
    expect(before.localState(WEB)).toBe('stopped');
    expect(existsSync(fixture.path('run/process'))).toBe(false);
    await before.start(WEB);
    await before.close();

    const after = fixture.daemon([config]);
    expect(await after.probe(WEB)).toEqual({ state: 'running', reason: '' });
    rmSync(fixture.path('run/ocf/Dummy-service.web.dummy.state'));
    expect(await after.probe(WEB)).toEqual({
      state: 'may-run',
      reason:
        'process:one running, process:two running, ocf:dummy not-running (“No process state file found”)',
      active: true,
    });
    expect(existsSync(fixture.path('run/ocf/Dummy-service.web.dummy.state'))).toBe(false);
    expect(fixture.events.every((event) => event.type === 'resource' && event.op === 'start')).toBe(true);
  });

  it('a program that is not installed does not run, unless the service was started here in this boot', async () => {
    const missing = { ...dummy, attributes: { agent: 'NotInstalledHere' } };
    expect((await fixture.daemon([web(missing)]).probe(WEB)).state).toBe('stopped');
    const daemon = fixture.daemon([web(dummy)]);
    await daemon.start(WEB);
    await daemon.close();
    const after = fixture.daemon([web(missing)]);
    await after.recover();
    expect((await after.probe(WEB)).state).toBe('may-run');
  });

  it('a requested probe waits for the operation in progress', async () => {
    const daemon = fixture.daemon([web(fixture.traced('a'), fixture.traced('b'))]);
    const start = daemon.start(WEB);
    expect(await daemon.probeAsOrdered(WEB)).toEqual({ state: 'running', reason: '' });
    expect(await start).toEqual({ ok: true });
  });
});

describe('many commands', () => {
  it('drops queued commands, and completes those in progress', async () => {
    const services = ['a', 'b', 'c'].map((name) =>
      service({ id: `service:${name}`, name, resources: [fixture.traced(name)] }),
    );
    const daemon = fixture.daemon(services, { maxParallel: () => 1 });
    const results = services.map(({ id }) => daemon.start(id));
    await until('the first to begin', () => fixture.events.length > 0);
    expect(daemon.localState('service:c')).toBe('may-run');
    daemon.dropQueued();
    expect(await Promise.all(results)).toMatchObject([{ ok: true }, { dropped: true }, { dropped: true }]);
    expect(fixture.lines('order')).toEqual(['+a']);
    await until('the end of all orders', () => daemon.idle());
    expect(await daemon.probe('service:c')).toEqual({ state: 'stopped', reason: '' });
  });

  it('starts a hundred services with a handful of writes to the disk', async () => {
    const services = Array.from({ length: 100 }, (_, at) =>
      service({ id: `service:s${at}`, name: `s${at}`, resources: [program('p')] }),
    );
    let writes = 0;
    // The journal also writes every 50 ms while it changes. Those writes measure the speed of the machine, so they are disabled.
    const after: typeof ports.clock.after = (delay, fn) =>
      delay === 50 ? () => {} : ports.clock.after(delay, fn);
    const clock = { ...ports.clock, after };
    const daemon = fixture.daemon(services, { ports: { ...countingWrites(() => (writes += 1)), clock } });
    const results = await Promise.all(services.map(({ id }) => daemon.start(id)));
    expect(results.every(({ ok }) => ok)).toBe(true);
    expect(writes).toBeLessThan(50);
    expect((await Promise.all(services.map(({ id }) => daemon.stop(id)))).every(({ ok }) => ok)).toBe(true);
  });

  it('respects the limit on concurrent services', async () => {
    const services = Array.from({ length: 10 }, (_, at) =>
      service({ id: `service:s${at}`, name: `s${at}`, resources: [program('p')] }),
    );
    let inProgress = 0;
    let most = 0;
    const daemon = fixture.daemon(services, {
      maxParallel: () => 3,
      reported: (event) => {
        if (event.type !== 'resource') return;
        inProgress += event.phase === 'begin' ? 1 : -1;
        most = Math.max(most, inProgress);
      },
    });
    await Promise.all(services.map(({ id }) => daemon.start(id)));
    expect(most).toBe(3);
  });
});

describe('queued services with a replicated disk', () => {
  /** Starts three services and then the important ones, by default with one slot. The guests' starts block until `finish` is called. */
  async function queued(
    important: readonly string[] = [],
    limits: Partial<LocalDeps> = { maxParallel: () => 1 },
    types = ['disk', 'guest'],
  ) {
    const started: string[] = [];
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
    const base = newRegistry();
    const ok = () => Promise.resolve({ ok: true } as const);
    const agent = (type: string): Agent => ({
      ...(base.find('process') as Agent),
      type,
      async start({ resource }) {
        started.push(`${type}:${resource.name}`);
        if (type === 'guest') await finished;
        return { ok: true };
      },
      stop: ok,
      monitor: () => Promise.resolve({ status: 'not-running', reason: '' }),
      ...(type === 'guest' && { migration: {} as NonNullable<Agent['migration']> }),
      ...(type === 'disk' && {
        prerequisites: { restore: ok, takeDown: ok, check: () => Promise.resolve({}) },
      }),
    });
    const services = ['a', 'b', 'c', ...important].map((name) => {
      const resources = types.map((type) => ({ ...program(name), type, id: `${type}:${name}` }));
      return service({ id: `service:${name}`, name, resources, priority: important.includes(name) ? 1 : 0 });
    });
    const registry = { types: base.types, find: agent };
    const daemon = fixture.daemon(services, { registry, ...limits });
    const results = Promise.all(services.map(({ id }) => daemon.start(id)));
    await until('the first guest, and any second disk', () =>
      types.every((type) => started.includes(type === 'guest' ? 'guest:a' : 'disk:b')),
    );
    return { daemon, started, results, finish };
  }

  it('promotes the next disk in advance, and starts the guests in order within the limit', async () => {
    const { started, results, finish } = await queued();
    expect(started.toSorted()).toEqual(['disk:a', 'disk:b', 'guest:a']);
    finish();
    expect(await results).toEqual([{ ok: true }, { ok: true }, { ok: true }]);
    expect(started.filter((id) => id.startsWith('guest'))).toEqual(['guest:a', 'guest:b', 'guest:c']);
  });

  it('promotes and starts important services before those that were queued earlier', async () => {
    const { started, results, finish } = await queued(['x', 'y']);
    finish();
    await results;
    const order = (type: string) => started.flatMap((id) => id.split(`${type}:`).slice(1));
    expect(order('disk').slice(2)).toEqual(['x', 'y', 'c']);
    expect(order('guest')).toEqual(['a', 'x', 'y', 'b', 'c']);
  });

  it('does not start the guest after a stop, and passes its slot on', async () => {
    const { daemon, started, results, finish } = await queued();
    const stopped = daemon.stop('service:b');
    finish();
    expect(await stopped).toEqual({ ok: true });
    expect(await results).toMatchObject([{ ok: true }, { ok: false }, { ok: true }]);
    expect(started).not.toContain('guest:b');
  });

  /** One CPU. A turn ends only when the test calls its timer. */
  function oneCpu() {
    const turns: (() => void)[] = [];
    const after: typeof ports.clock.after = (delay, fn) => {
      if (delay !== 2_000) return ports.clock.after(delay, fn);
      turns.push(fn);
      return () => {};
    };
    return { turns, limits: { cpus: 1, ports: { ...ports, clock: { ...ports.clock, after } } } };
  }

  it('drops a guest that is still waiting for a CPU when the view ends', async () => {
    const { daemon, started, results, finish } = await queued([], oneCpu().limits, ['guest']);
    daemon.dropQueued();
    finish();
    expect(await results).toMatchObject([{ ok: true }, { dropped: true }, { dropped: true }]);
    expect(await daemon.start('service:c')).toEqual({ ok: true });
    expect(started).toEqual(['guest:a', 'guest:c']);
  });

  it('starts one guest per CPU, and the next one when a start hangs', async () => {
    const { turns, limits } = oneCpu();
    const { started, results, finish } = await queued(['x'], limits);
    const guests = () => started.filter((id) => id.startsWith('guest'));
    await until('all disks', () => started.length >= 5);
    expect(guests()).toEqual(['guest:a']);
    turns[0]?.();
    await until('the next guest', () => guests().length > 1);
    expect(guests()).toEqual(['guest:a', 'guest:x']);
    finish();
    expect(await results).toEqual(Array(4).fill({ ok: true }));
  });
});

describe('a new configuration', () => {
  it('a running service is stopped with the configuration it was started with', async () => {
    const daemon = fixture.daemon([web(fixture.traced('old'))]);
    await daemon.start(WEB);
    daemon.reconfigure([web(fixture.traced('new'))]);
    expect(daemon.localState(WEB)).toBe('running');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+old', '-old', '+new']);
  });

  it('a removed service can still be stopped', async () => {
    const daemon = fixture.daemon([web(fixture.traced('app'))]);
    await daemon.start(WEB);
    daemon.reconfigure([]);
    expect(daemon.localState(WEB)).toBe('running');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+app', '-app']);
  });
});

describe('a disk that hangs', () => {
  const files = { ...ports.files, writeDurably: () => new Promise<void>(() => {}) };
  // The journal times out immediately. No other step of these commands needs that long.
  const clock = {
    ...ports.clock,
    after: (delay: number, fn: () => void) => ports.clock.after(delay === 10_000 ? 0 : delay, fn),
  };

  it('blocks neither the result of a start nor a stop', async () => {
    const before = fixture.daemon([web(fixture.traced('app'))]);
    await before.start(WEB);
    await before.close();
    const daemon = fixture.daemon([web(fixture.traced('app'))], { ports: { ...ports, files, clock } });
    expect(reasonOf(await daemon.start(WEB))).toBe(
      'cannot write the operation journal: the write timed out after 10 s',
    );
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+app', '-app']);
  });
});

describe.runIf(process.getuid?.() === 0)('a full disk', () => {
  let disk: string;
  beforeEach(() => {
    disk = fixture.path('disk');
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', disk]);
  });
  afterEach(() => {
    execFileSync('umount', [disk]);
  });

  function fill(): void {
    try {
      writeFileSync(`${disk}/filler`, Buffer.alloc(65_536));
    } catch {
      // The disk is now full.
    }
  }

  it('rejects a start with a reason, executes a stop, and recovers when space is available', async () => {
    const daemon = fixture.daemon([web(fixture.traced('app'))], { journalDirectory: disk });
    await daemon.probe(WEB);
    fill();
    expect(await daemon.start(WEB)).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/^cannot write the operation journal: .*no space/),
    });
    expect(daemon.localState(WEB)).toBe('stopped');
    expect(fixture.lines('order')).toEqual([]);
    expect(daemon.warnings()).toHaveLength(1);
    rmSync(`${disk}/filler`);
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    expect(daemon.warnings()).toEqual([]);
    fill();
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+app', '-app']);
    await daemon.close();
  });
});

function countingWrites(counted: () => void) {
  return {
    ...ports,
    files: {
      ...ports.files,
      writeDurably: (path: string, data: Uint8Array, mode?: number) => {
        counted();
        return ports.files.writeDurably(path, data, mode);
      },
    },
  };
}
