/** Monitoring services that run on this host. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createProcessAgent } from '#src/agents/process.ts';
import { parseRecord } from '#src/agents/process-record.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { ProcessId } from '#src/base/ports.ts';
import { effectiveTiming } from '#src/resources/node/resource-timing.ts';
import { until } from '#test/host/until.ts';
import { every, type LocalFixture, makeLocalFixture, program, web } from './local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

function recorded(name: string): ProcessId {
  const record = parseRecord(`${fixture.lines(`run/process/service.web.${name}.stat`)[0]}\n`);
  if (record === undefined) throw new Error(`no record of ${name}`);
  return record;
}

const kill = (name: string): void => {
  process.kill(recorded(name).pid, 'SIGKILL');
};

it('a program that dies is reported immediately, once, with the reason', async () => {
  const daemon = fixture.daemon([web(program('one', {}, every(50)), program('two', {}, every(3_600_000)))]);
  await daemon.start(WEB);
  kill('two');
  await until('the report', () => fixture.failures().length > 0);
  expect(fixture.failures()).toEqual([
    {
      type: 'failed',
      service: WEB,
      resource: 'process:two',
      reason: expect.stringMatching(/^not running: the program exited, signal SIGKILL$/),
    },
  ]);
  expect(daemon.localState(WEB)).toBe('may-run');
  kill('one');
  expect(await daemon.stop(WEB)).toEqual({ ok: true });
  expect(fixture.failures()).toHaveLength(1);
});

it('a check that fails is reported', async () => {
  writeFileSync(fixture.path('ok'), '');
  const daemon = fixture.daemon([web(program('app', { check: `test -e ${fixture.path('ok')}` }, every(30)))]);
  await daemon.start(WEB);
  rmSync(fixture.path('ok'));
  await until('the report', () => fixture.failures().length > 0);
  expect(fixture.failures()).toMatchObject([
    { resource: 'process:app', reason: 'failed: check exited with code 1' },
  ]);
});

it('a service that was adopted is monitored without being started', async () => {
  const config = web(program('app', {}, every(30)));
  const before = fixture.daemon([config]);
  await before.start(WEB);
  await before.close();
  const started = recorded('app');
  const after = fixture.daemon([config]);
  expect((await after.probe(WEB)).state).toBe('running');
  after.adopt(WEB);
  expect(after.localState(WEB)).toBe('running');
  expect(recorded('app')).toEqual(started);
  kill('app');
  await until('the report', () => fixture.failures().length > 0);
});

it('a requested stop is not a failure, and a running monitor does not delay it', async () => {
  const check = `test ! -e ${fixture.path('up')} || { touch ${fixture.path('looking')}; exec sleep 1000; }`;
  const daemon = fixture.daemon([web(program('app', { check }, every(10)))]);
  await daemon.start(WEB);
  writeFileSync(fixture.path('up'), '');
  await until('a monitor that hangs', () => existsSync(fixture.path('looking')));
  expect(await daemon.stop(WEB)).toEqual({ ok: true });
  expect(fixture.failures()).toEqual([]);
});

it('a degraded resource is reported once, and its progress is shown', async () => {
  const own = createProcessAgent();
  let percent = 0;
  const syncs = async () =>
    ({
      status: 'degraded',
      reason: 'resync in progress',
      progress: { percent, words: `${Math.min(percent++, 5)} %` },
    }) as const;
  const registry = createRegistry([{ ...own, monitor: syncs }]);
  const daemon = fixture.daemon([web(program('disk', {}, every(10)))], { registry });
  await daemon.start(WEB);
  await until('some progress', () =>
    daemon.warnings().some(({ text }) => text.endsWith('resync in progress (5 %)')),
  );
  expect(fixture.events.filter(({ type }) => type === 'degraded')).toHaveLength(1);
});

describe('a frozen service', () => {
  it('is not monitored, and is checked immediately when it is thawed', async () => {
    const counted = `echo >> ${fixture.path('looks')}; true`;
    const daemon = fixture.daemon([web(program('app', { check: counted }, every(10)))]);
    await daemon.start(WEB);
    await until('some looks', () => existsSync(fixture.path('looks')));
    daemon.setFrozen(WEB, true);
    kill('app');
    await until('the end of the program', () => !alive('app'));
    expect(fixture.failures()).toEqual([]);
    expect(daemon.localState(WEB)).toBe('running');
    daemon.setFrozen(WEB, false);
    await until('the report', () => fixture.failures().length > 0);
  });

  it('is not monitored after a start either', async () => {
    const daemon = fixture.daemon([web(program('app'))]);
    daemon.setFrozen(WEB, true);
    await daemon.start(WEB);
    kill('app');
    await until('the end of the program', () => !alive('app'));
    expect((await daemon.probe(WEB)).state).toBe('stopped');
    expect(fixture.failures()).toEqual([]);
  });
});

it('after release nothing is reported and nothing is confirmed', async () => {
  const daemon = fixture.daemon([web(program('app'))]);
  await daemon.start(WEB);
  daemon.release(WEB);
  expect(daemon.localState(WEB)).toBe('may-run');
  kill('app');
  await until('the end of the program', () => !alive('app'));
  expect((await daemon.probe(WEB)).state).toBe('stopped');
  expect(fixture.failures()).toEqual([]);
});

function alive(name: string): boolean {
  try {
    process.kill(recorded(name).pid, 0);
    return true;
  } catch {
    return false;
  }
}

describe('timing', () => {
  const agent = {
    startTimeout: 1000,
    stopTimeout: 2000,
    monitors: [
      { depth: 0, interval: 10, timeout: 100 },
      { depth: 20, interval: 0, timeout: 600 },
    ],
  };
  const action = { name: 'monitor', depth: 0 as number | '*', interval: undefined, timeout: undefined };

  it('comes from the agent unless the configuration overrides it', () => {
    expect(effectiveTiming(agent, [])).toEqual(agent);
  });

  it('start and stop use the configured timeout', () => {
    const actions = [
      { ...action, name: 'start', timeout: 7 },
      { ...action, name: 'stop', timeout: 8 },
    ];
    expect(effectiveTiming(agent, actions)).toEqual({ ...agent, startTimeout: 7, stopTimeout: 8 });
  });

  it('a depth is replaced, or added', () => {
    expect(effectiveTiming(agent, [{ ...action, interval: 5 }]).monitors[0]).toEqual({
      depth: 0,
      interval: 5,
      timeout: 100,
    });
    expect(effectiveTiming(agent, [{ ...action, depth: 20, interval: 5 }]).monitors[1]).toEqual({
      depth: 20,
      interval: 5,
      timeout: 600,
    });
    expect(effectiveTiming(agent, [{ ...action, depth: 10, interval: 5, timeout: 6 }]).monitors[2]).toEqual({
      depth: 10,
      interval: 5,
      timeout: 6,
    });
  });

  it('depth * applies to every monitor, but does not enable one that is disabled by default', () => {
    const all = [{ ...action, name: 'status', depth: '*' as const, interval: 5, timeout: 6 }];
    expect(effectiveTiming(agent, all).monitors).toEqual([
      { depth: 0, interval: 5, timeout: 6 },
      { depth: 20, interval: 0, timeout: 6 },
    ]);
  });
});
