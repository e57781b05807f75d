/** Applying a new configuration to a running service. Unchanged resources keep their processes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { every, type LocalFixture, makeLocalFixture, program, reasonOf, web } from './local-fixture.ts';

let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

const ID = 'service:web';

function order(): readonly string[] {
  return readFileSync(fixture.path('order'), 'utf8').trim().split('\n');
}

test('only changed resources and their children are restarted', async () => {
  const [a, b, c] = [fixture.traced('a'), fixture.traced('b', fixture.traced('b1')), fixture.traced('c')];
  const local = fixture.daemon([web(a, b, c)], { configId: 'one' });
  expect(await local.start(ID)).toEqual({ ok: true });
  const changed = { ...b, attributes: { ...b.attributes, env: 'X=1' } };
  local.reconfigure([web(a, changed, fixture.traced('d'))], 'two');
  expect(await local.change(ID, 'stop-changed')).toEqual({ ok: true });
  expect(order()).toEqual(['+a', '+b', '+b1', '+c', '-c', '-b1', '-b']);
  expect(local.localState(ID)).toBe('running');
  expect(await local.change(ID, 'start-changed')).toEqual({ ok: true });
  expect(order().slice(7)).toEqual(['+b', '+b1', '+d']);
  expect(await local.probe(ID)).toEqual({ state: 'running', reason: '' });
  expect(await local.stop(ID)).toEqual({ ok: true });
  expect(order().slice(10)).toEqual(['-d', '-b1', '-b', '-a']);
});

test('a service that is stopped or unchanged is not touched', async () => {
  const local = fixture.daemon([web(fixture.traced('a'))], { configId: 'one' });
  local.reconfigure([web(fixture.traced('b'))], 'two');
  expect(await local.change(ID, 'stop-changed')).toEqual({ ok: true });
  expect(await local.change(ID, 'start-changed')).toEqual({ ok: true });
  expect(await local.start(ID)).toEqual({ ok: true });
  expect(await local.change(ID, 'start-changed')).toEqual({ ok: true });
  expect(order()).toEqual(['+b']);
});

test('a failed start leaves the whole service possibly running, until the whole service is stopped', async () => {
  const a = fixture.traced('a');
  const local = fixture.daemon([web(a)], { configId: 'one' });
  await local.start(ID);
  local.reconfigure([web(a, program('bad', { command: 'exit 1', check: 'false' }))], 'two');
  expect(await local.change(ID, 'stop-changed')).toEqual({ ok: true });
  expect(reasonOf(await local.change(ID, 'start-changed'))).toMatch(/process:bad failed to start/);
  expect(local.localState(ID)).toBe('may-run');
  expect(await local.stop(ID)).toEqual({ ok: true });
  expect(order()).toEqual(['+a', '-a']);
});

test('the service is monitored with the new configuration afterward', async () => {
  const a = fixture.traced('a');
  const local = fixture.daemon([web(a)], { configId: 'one' });
  await local.start(ID);
  local.reconfigure([web(a, program('short', { command: 'exec sleep 1000' }, every(100)))], 'two');
  await local.change(ID, 'stop-changed');
  await local.change(ID, 'start-changed');
  expect(fixture.failures()).toEqual([]);
  const command = `until [ -e ${fixture.path('exit')} ]; do sleep 0.02; done`;
  local.reconfigure([web(a, program('short', { command }, every(100)))], 'three');
  await local.change(ID, 'stop-changed');
  await local.change(ID, 'start-changed');
  writeFileSync(fixture.path('exit'), '');
  await expect.poll(() => fixture.failures().length).toBe(1);
});

test('after a daemon crash, a service is stopped with the configuration it was started with', async () => {
  const old = web(fixture.traced('a'), fixture.traced('b'));
  const first = fixture.daemon([old], { configId: 'one' });
  await first.start(ID);
  await first.close();
  const now = web(fixture.traced('a'));
  const earlier = async (configId: string) => (configId === 'one' ? old : undefined);
  const second = fixture.daemon([now], { configId: 'two', earlier });
  await second.recover();
  expect(await second.probe(ID)).toEqual({ state: 'running', reason: '' });
  expect(await second.change(ID, 'stop-changed')).toEqual({ ok: true });
  expect(order()).toEqual(['+a', '+b', '-b']);
  expect(await second.stop(ID)).toEqual({ ok: true });
  expect(order().at(-1)).toBe('-a');
});

test('a removed service is stopped with its original configuration, even after a daemon crash', async () => {
  const old = web(fixture.traced('a'));
  const first = fixture.daemon([old], { configId: 'one' });
  await first.start(ID);
  await first.close();
  const second = fixture.daemon([], { configId: 'two', earlier: async () => old });
  await second.recover();
  expect(await second.probeAsOrdered(ID)).toEqual({ state: 'running', reason: '' });
  expect(await second.stop(ID)).toEqual({ ok: true });
  expect(order()).toEqual(['+a', '-a']);
  expect(second.localState(ID)).toBe('stopped');
});

test('a service that was found stopped after a daemon crash is still confirmed stopped after its removal', async () => {
  const config = web(program('a'));
  const before = fixture.daemon([config], { configId: 'one' });
  expect((await before.start(config.id)).ok).toBe(true);
  // The daemon died during the stop, so its success was never recorded.
  const other = fixture.daemon([config], { configId: 'one', journalDirectory: fixture.path('other') });
  await other.stop(config.id);
  const after = fixture.daemon([config], { configId: 'one' });
  await after.recover();
  expect(await after.probe(config.id)).toMatchObject({ state: 'stopped' });
  after.reconfigure([], 'two');
  expect(await after.probeAsOrdered(config.id)).toMatchObject({ state: 'stopped' });
  expect(await after.stop(config.id)).toEqual({ ok: true });
});
