/** Independent subtrees of local services, which are restarted or left stopped separately when they fail. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseRecord } from '#src/agents/process-record.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { Agent } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { until } from '#test/host/until.ts';
import { every, type LocalFixture, makeLocalFixture, newRegistry, program, web } from './local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

/** A continuously monitored program that logs its starts and exits. */
function traced(name: string, fields: Partial<ResourceConfig> = {}): ResourceConfig {
  return { ...fixture.traced(name), actions: every(30), ...fields };
}

const restart = { independent: 'restart' } as const;
const nonCritical = { independent: 'non-critical' } as const;

/** A program that only starts while the file `ok` exists. */
function fussy(name: string, fields: Partial<ResourceConfig> = {}): ResourceConfig {
  const command = `test -e ${fixture.path('ok')} || exit 3; echo +${name} >> ${fixture.path('order')}; exec sleep 1000`;
  const check = `test -e ${fixture.path('ok')} && grep -q +${name} ${fixture.path('order')}`;
  return { ...program(name, { command, check }, every(30)), ...fields };
}

function kill(name: string): void {
  const record = parseRecord(`${fixture.lines(`run/process/service.web.${name}.stat`)[0]}\n`);
  if (record === undefined) throw new Error(`no record of ${name}`);
  process.kill(record.pid, 'SIGKILL');
}

async function noted(...lines: readonly string[]): Promise<void> {
  await until(`the notes ${lines.join(' ')}`, () => fixture.lines('order').join(' ') === lines.join(' '));
}

/** The reported subtree events. */
function reports(): readonly string[] {
  return fixture.events.flatMap((event) =>
    event.type === 'part' ? [`${event.resource} ${event.state}`] : [],
  );
}

function downOf(daemon: LocalServices): readonly string[] {
  return daemon.parts(WEB).map(({ resource, state }) => `${resource} ${state}`);
}

describe('__independent_subtree="1"', () => {
  it('restarts only the independent subtree that contains the failure, stopping children first', async () => {
    const inner = { ...traced('mount', restart), children: [traced('db')] };
    const daemon = fixture.daemon([web(traced('ip'), inner, traced('site'))]);
    await daemon.start(WEB);
    await noted('+ip', '+mount', '+db', '+site');
    kill('db');
    await noted('+ip', '+mount', '+db', '+site', '-mount', '+mount', '+db');
    await until('the report', () => reports().includes('process:mount restored'));
    expect(daemon.localState(WEB)).toBe('running');
    expect(daemon.parts(WEB)).toEqual([]);
    expect(fixture.failures()).toEqual([]);
    // The restarted resources are monitored again, and the others were monitored throughout.
    kill('mount');
    await until('the next restart', () => reports().filter((word) => word.endsWith('restored')).length === 2);
    kill('ip');
    await until('the failure of the service', () => fixture.failures().length > 0);
    expect(fixture.failures()).toMatchObject([{ resource: 'process:ip' }]);
  });

  it('fails the service after __max_restarts', async () => {
    const counted = { ...restart, maxRestarts: 2, restartExpireTime: 3_600_000 };
    const daemon = fixture.daemon([web(traced('ip'), traced('app', counted))]);
    await daemon.start(WEB);
    for (const times of [1, 2]) {
      kill('app');
      await until(
        'the restart',
        () => reports().filter((word) => word.endsWith('restored')).length === times,
      );
    }
    kill('app');
    await until('the failure of the service', () => fixture.failures().length > 0);
    expect(fixture.failures()).toMatchObject([
      { resource: 'process:app', reason: expect.stringContaining('restart limit of 2 reached') },
    ]);
    expect(daemon.localState(WEB)).toBe('may-run');
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
  });

  it('that fails to restart is retried at its interval, and shown as down until it starts', async () => {
    writeFileSync(fixture.path('ok'), '');
    const daemon = fixture.daemon([web(traced('ip'), fussy('app', restart))]);
    await daemon.start(WEB);
    rmSync(fixture.path('ok'));
    kill('app');
    await until('the report', () => downOf(daemon).includes('process:app retried'));
    expect(daemon.parts(WEB)[0]?.why).toContain('process:app failed to start');
    expect(daemon.localState(WEB)).toBe('running');
    expect(fixture.failures()).toEqual([]);
    writeFileSync(fixture.path('ok'), '');
    await until('the next try', () => daemon.parts(WEB).length === 0);
    await noted('+ip', '+app', '+app');
  });

  it('whose stop fails causes the service to fail, because it may still be running', async () => {
    const { registry } = stubborn();
    const app = { ...program('app', {}, every(30)), ...restart, type: 'stubborn', id: 'stubborn:app' };
    const daemon = fixture.daemon([web(traced('ip'), app)], { registry });
    await daemon.start(WEB);
    kill('app');
    await until('the failure of the service', () => fixture.failures().length > 0);
    expect(fixture.failures()).toMatchObject([
      { resource: 'stubborn:app', reason: expect.stringContaining('device is busy') },
    ]);
    expect(daemon.localState(WEB)).toBe('may-run');
    expect(await daemon.stop(WEB)).toMatchObject({ ok: false });
  });

  it('that fails to start with the service fails the service', async () => {
    const daemon = fixture.daemon([web(traced('ip'), fussy('app', restart))]);
    expect(await daemon.start(WEB)).toMatchObject({ ok: false });
  });

  it('is not recovered while the service is frozen, and is once it is thawed', async () => {
    const daemon = fixture.daemon([web(traced('ip'), traced('app', restart))]);
    await daemon.start(WEB);
    daemon.setFrozen(WEB, true);
    kill('app');
    await until('its end', () => !existsSync(`/proc/${pidOf('app')}`));
    expect(reports()).toEqual([]);
    daemon.setFrozen(WEB, false);
    await until('the restart', () => reports().includes('process:app restored'));
  });

  it('waits while the node is not sure that it still owns the service', async () => {
    let sure = false;
    const daemon = fixture.daemon([web(traced('ip'), traced('app', restart))], {
      mayRestartResources: () => sure,
    });
    await daemon.start(WEB);
    kill('app');
    await until('its end', () => !existsSync(`/proc/${pidOf('app')}`));
    await daemon.probeAsOrdered(WEB);
    expect(reports()).toEqual([]);
    expect(daemon.localState(WEB)).toBe('running');
    sure = true;
    await until('the restart', () => reports().includes('process:app restored'));
  });

  it('yields to a concurrent stop', async () => {
    const slow = { start_timeout: '60s', check: `test -e ${fixture.path('ok')}` };
    writeFileSync(fixture.path('ok'), '');
    const app = { ...program('app', slow, every(30)), ...restart };
    const daemon = fixture.daemon([web(traced('ip'), app)]);
    await daemon.start(WEB);
    rmSync(fixture.path('ok'));
    await until('the restart that waits for its check', () => reports().includes('process:app restarting'));
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(daemon.localState(WEB)).toBe('stopped');
    expect(fixture.failures()).toEqual([]);
  });
});

describe('__independent_subtree="2"', () => {
  it('leaves the failed subtree stopped, and the service keeps running until an operator restores it', async () => {
    const inner = { ...traced('stats', nonCritical), children: [traced('graph')] };
    const daemon = fixture.daemon([web(traced('ip'), inner)]);
    await daemon.start(WEB);
    kill('graph');
    await until('the report', () => downOf(daemon).length > 0);
    expect(daemon.parts(WEB)).toEqual([
      {
        resource: 'process:stats',
        state: 'stopped',
        why: expect.stringMatching(/^process:graph .*SIGKILL/),
      },
    ]);
    await noted('+ip', '+stats', '+graph', '-stats');
    expect(daemon.localState(WEB)).toBe('running');
    expect(await daemon.convalesce(WEB)).toEqual({ ok: true });
    await noted('+ip', '+stats', '+graph', '-stats', '+stats', '+graph');
    expect(daemon.parts(WEB)).toEqual([]);
    // The resource is monitored again.
    kill('stats');
    await until('the report', () => downOf(daemon).length > 0);
    expect(fixture.failures()).toEqual([]);
  });

  it('is restarted up to __max_restarts before it is left stopped', async () => {
    const counted = { ...nonCritical, maxRestarts: 1, restartExpireTime: 3_600_000 };
    const daemon = fixture.daemon([web(traced('ip'), traced('stats', counted))]);
    await daemon.start(WEB);
    kill('stats');
    await until('the restart', () => reports().includes('process:stats restored'));
    kill('stats');
    await until('the report', () => downOf(daemon).includes('process:stats stopped'));
    expect(daemon.localState(WEB)).toBe('running');
  });

  it('once left stopped, is neither monitored nor restarted, whatever else happens to the service', async () => {
    const counted = { ...nonCritical, maxRestarts: 1, restartExpireTime: 3_600_000 };
    const check = `echo look >> ${fixture.path('looks')}`;
    const daemon = fixture.daemon([web(program('ip', { check }, every(10)), traced('stats', counted))]);
    await daemon.start(WEB);
    for (const state of ['restored', 'stopped']) {
      kill('stats');
      await until('the end of it', () => reports().includes(`process:stats ${state}`));
    }
    const before = reports().length;
    daemon.setFrozen(WEB, true);
    daemon.setFrozen(WEB, false);
    const probes = fixture.lines('looks').length;
    await until('more looks', () => fixture.lines('looks').length > probes + 5);
    expect(reports()).toHaveLength(before);
  });

  it('that fails to start with the service is skipped, and the service starts', async () => {
    const daemon = fixture.daemon([web(traced('ip'), fussy('stats', nonCritical), traced('site'))]);
    expect(await daemon.start(WEB)).toEqual({ ok: true });
    await noted('+ip', '+site');
    expect(downOf(daemon)).toEqual(['process:stats stopped']);
    expect(await daemon.convalesce(WEB)).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/^process:stats failed to start: /),
    });
    expect(downOf(daemon)).toEqual(['process:stats stopped']);
    writeFileSync(fixture.path('ok'), '');
    expect(await daemon.convalesce(WEB)).toEqual({ ok: true });
    expect(daemon.parts(WEB)).toEqual([]);
  });

  it('whose stop fails is reported, and the service fails to stop because the subtree may be running', async () => {
    const { registry, obey } = stubborn();
    const app = { ...program('app', {}, every(30)), ...nonCritical, type: 'stubborn', id: 'stubborn:app' };
    const daemon = fixture.daemon([web(traced('ip'), app)], { registry });
    await daemon.start(WEB);
    kill('app');
    await until('the report', () => downOf(daemon).includes('stubborn:app may-run'));
    expect(daemon.localState(WEB)).toBe('running');
    expect(fixture.failures()).toEqual([]);
    expect(await daemon.stop(WEB)).toMatchObject({ ok: false });
    expect(daemon.localState(WEB)).toBe('may-run');
    obey();
    expect(await daemon.stop(WEB)).toEqual({ ok: true });
    expect(daemon.localState(WEB)).toBe('stopped');
  });

  it('inside another independent resource stays stopped when that is restarted', async () => {
    const inner = traced('stats', nonCritical);
    const outer = { ...traced('mount', restart), children: [inner, traced('db')] };
    const daemon = fixture.daemon([web(traced('ip'), outer)]);
    await daemon.start(WEB);
    kill('stats');
    await until('the report', () => downOf(daemon).includes('process:stats stopped'));
    kill('db');
    await until('the restart', () => reports().includes('process:mount restored'));
    await noted('+ip', '+mount', '+stats', '+db', '-mount', '+mount', '+db');
    expect(downOf(daemon)).toEqual(['process:stats stopped']);
  });
});

it('a new configuration starts nothing inside a stopped subtree, unless it changes the subtree itself', async () => {
  const stats = traced('stats', nonCritical);
  const daemon = fixture.daemon([web(traced('ip'), stats)]);
  await daemon.start(WEB);
  kill('stats');
  await until('the report', () => downOf(daemon).includes('process:stats stopped'));
  const wider = { ...stats, children: [traced('graph')] };
  daemon.reconfigure([web(traced('ip'), wider)]);
  expect(await daemon.change(WEB, 'start-changed')).toEqual({ ok: true });
  await noted('+ip', '+stats');
  expect(downOf(daemon)).toEqual(['process:stats stopped']);
  const changed = { ...wider, attributes: { ...wider.attributes, stop_timeout: '19s' } };
  daemon.reconfigure([web(traced('ip'), changed)]);
  expect(await daemon.change(WEB, 'stop-changed')).toEqual({ ok: true });
  expect(await daemon.change(WEB, 'start-changed')).toEqual({ ok: true });
  await noted('+ip', '+stats', '+stats', '+graph');
  expect(daemon.parts(WEB)).toEqual([]);
});

describe('__max_failures', () => {
  it('monitor failures are tolerated and shown until they exceed the limit', async () => {
    writeFileSync(fixture.path('ok'), '');
    const tolerant = { maxFailures: 2, failureExpireTime: 3_600_000 };
    const check = `test -e ${fixture.path('ok')}`;
    const daemon = fixture.daemon([web({ ...program('app', { check }, every(30)), ...tolerant })]);
    await daemon.start(WEB);
    rmSync(fixture.path('ok'));
    await until('the failure of the service', () => fixture.failures().length > 0);
    const degraded = fixture.events.flatMap((event) => (event.type === 'degraded' ? [event.reason] : []));
    expect(degraded).toEqual([
      expect.stringContaining('tolerated monitor failure 1 of 2'),
      expect.stringContaining('tolerated monitor failure 2 of 2'),
    ]);
  });

  it('a degraded resource is listed in the status until it recovers or is stopped', async () => {
    const tolerant = { maxFailures: 1_000_000, failureExpireTime: 3_600_000 };
    const check = `test -e ${fixture.path('ok')}`;
    const daemon = fixture.daemon([web({ ...program('app', { check }, every(30)), ...tolerant })]);
    const warned = (): boolean =>
      /^process:app of service:web is degraded: /.test(daemon.warnings()[0]?.text ?? '');
    writeFileSync(fixture.path('ok'), '');
    await daemon.start(WEB);
    expect(daemon.warnings()).toEqual([]);
    rmSync(fixture.path('ok'));
    await until('the warning', warned);
    writeFileSync(fixture.path('ok'), '');
    await until('its end', () => daemon.warnings().length === 0);
    rmSync(fixture.path('ok'));
    await until('the warning', warned);
    await daemon.stop(WEB);
    expect(daemon.warnings()).toEqual([]);
  });
});

describe('a restarted daemon', () => {
  it('reads the stopped subtrees from the ledger, and leaves them stopped', async () => {
    const config = web(traced('ip'), traced('stats', nonCritical));
    const before = fixture.daemon([config]);
    await before.start(WEB);
    kill('stats');
    await until('the report', () => downOf(before).length > 0);
    const parts = before.parts(WEB);
    await before.close();
    const after = fixture.daemon([config]);
    expect(await after.probe(WEB)).toEqual({ state: 'running', reason: '' });
    after.adopt(WEB, parts);
    expect(after.parts(WEB)).toEqual(parts);
    // The other resources are monitored.
    kill('ip');
    await until('the failure of the service', () => fixture.failures().length > 0);
    await noted('+ip', '+stats');
  });

  it('recovers subtrees that failed while it was down', async () => {
    const config = web(traced('ip'), traced('app', restart), traced('stats', nonCritical));
    const before = fixture.daemon([config]);
    await before.start(WEB);
    await before.close();
    kill('app');
    kill('stats');
    await until(
      'their end',
      () => !existsSync(`/proc/${pidOf('app')}`) && !existsSync(`/proc/${pidOf('stats')}`),
    );
    const after = fixture.daemon([config]);
    expect((await after.probe(WEB)).state).toBe('running');
    after.adopt(WEB);
    await until('the restart', () => reports().includes('process:app restored'));
    await until('the report', () => downOf(after).includes('process:stats stopped'));
    expect(after.localState(WEB)).toBe('running');
  });

  it('reports a service as stopped only if no resource runs, and as possibly running if its base is down', async () => {
    const config = web(traced('ip'), traced('app', restart));
    const daemon = fixture.daemon([config]);
    expect((await daemon.probe(WEB)).state).toBe('stopped');
    await daemon.start(WEB);
    daemon.release(WEB);
    kill('ip');
    await until('its end', () => !existsSync(`/proc/${pidOf('ip')}`));
    expect(await daemon.probe(WEB)).toMatchObject({
      state: 'may-run',
      reason: expect.stringContaining('process:app running'),
    });
  });
});

function pidOf(name: string): number {
  return parseRecord(`${fixture.lines(`run/process/service.web.${name}.stat`)[0]}\n`)?.pid ?? 0;
}

/** A `process` agent whose stop fails until the test allows it to succeed. */
function stubborn() {
  const base = newRegistry();
  const processes = base.find('process');
  if (processes === undefined) throw new Error('no process agent');
  let obeys = false;
  const agent: Agent = {
    ...processes,
    type: 'stubborn',
    stop: async (operation) =>
      obeys ? processes.stop(operation) : { ok: false, reason: 'device is busy', timedOut: false },
    // A resource that fails to stop is not confirmed down.
    monitor: async (operation, depth) => {
      const seen = await processes.monitor(operation, depth);
      return seen.status === 'not-running' ? { status: 'failed', reason: 'half of it is gone' } : seen;
    },
  };
  return { registry: createRegistry([processes, agent]), obey: () => (obeys = true) };
}
