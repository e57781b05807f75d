/** The local side of a live migration: what may be running here, and the effect of a stop or a restart. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import type { Agent, Migration } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { until } from '#test/host/until.ts';
import {
  every,
  type LocalFixture,
  makeLocalFixture,
  newRegistry,
  program,
  reasonOf,
  web,
} from './local-fixture.ts';

const WEB = 'service:web';
const TARGET = { nodeName: 'node2', addresses: ['10.0.0.2'] };
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

const guest: ResourceConfig = { ...program('guest', {}, every(100)), type: 'guest', id: 'guest:guest' };

/** A `process` agent with a fake `migrate`, which returns when the test releases or cancels it. */
function host(more: Partial<Migration> = {}) {
  const processes = newRegistry().find('process');
  if (processes === undefined) throw new Error('no process agent');
  const calls: string[] = [];
  const { promise: let_, resolve: release } = Promise.withResolvers<void>();
  const agent: Agent = {
    ...processes,
    type: 'guest',
    start: (operation) => {
      calls.push('start');
      return processes.start(operation);
    },
    migration: {
      control: async () => ({ ok: true }),
      prepare: async () => {
        calls.push('prepare');
        return { ok: true };
      },
      migrate: async ({ cancel }, target, progress) => {
        calls.push(`migrate to ${target.nodeName} at ${target.addresses.join(', ')}`);
        progress({ percent: 40, words: '10 MiB left' });
        const { promise: cancelled, resolve } = Promise.withResolvers<void>();
        cancel.addEventListener('abort', () => resolve());
        await Promise.race([let_, cancelled]);
        return cancel.aborted ? { ok: false, reason: 'aborted', timedOut: false } : { ok: true };
      },
      timeout: () => 60_000,
      ...more,
    },
  };
  const registry = createRegistry([agent]);
  return { calls, release, daemon: (): LocalServices => fixture.daemon([web(guest)], { registry }) };
}

it('an incoming service may be running here, regardless of probes, until it is no longer expected', async () => {
  const { calls, daemon } = host();
  const local = daemon();
  await local.probe(WEB);
  expect(local.localState(WEB)).toBe('stopped');
  expect(await local.prepare(WEB)).toEqual({ ok: true });
  expect(calls).toEqual(['prepare']);
  expect(local.localState(WEB)).toBe('may-run');
  expect(await local.probeAsOrdered(WEB)).toMatchObject({ state: 'stopped' });
  expect(local.localState(WEB)).toBe('may-run');
  local.release(WEB);
  expect(local.localState(WEB)).toBe('may-run');
  expect(await local.probeAsOrdered(WEB)).toMatchObject({ state: 'stopped' });
  expect(local.localState(WEB)).toBe('stopped');
});

it('a service that has arrived is detected, adopted and monitored', async () => {
  const { daemon } = host();
  const [local, outside] = [daemon(), daemon()];
  await local.probe(WEB);
  await local.prepare(WEB);
  await outside.start(WEB);
  expect(await local.probeAsOrdered(WEB)).toMatchObject({ state: 'running' });
  local.adopt(WEB);
  await outside.stop(WEB);
  await until('it is missed', () => fixture.failures().length > 0);
});

it('nothing is prepared if the service is already running here', async () => {
  const { calls, daemon } = host();
  const local = daemon();
  await local.start(WEB);
  expect(reasonOf(await local.prepare(WEB))).toContain('running');
  expect(calls).not.toContain('prepare');
  expect(local.localState(WEB)).toBe('running');
});

it('a refusal includes its reason', async () => {
  const { daemon } = host({ prepare: async () => ({ ok: false, reason: 'no such CPU', timedOut: false }) });
  const local = daemon();
  await local.probe(WEB);
  expect(reasonOf(await local.prepare(WEB))).toBe('guest:guest: no such CPU');
});

it('an outgoing service is not monitored, and only a probe confirms that it has left', async () => {
  const { calls, release, daemon } = host();
  const [local, outside] = [daemon(), daemon()];
  await local.start(WEB);
  const moved = local.migrate(WEB, TARGET);
  await until('the migration', () => calls.some((call) => call.startsWith('migrate')));
  expect(calls.at(-1)).toBe('migrate to node2 at 10.0.0.2');
  expect(fixture.events.at(-1)).toMatchObject({
    type: 'migrating',
    target: 'node2',
    percent: 40,
    words: '10 MiB left',
  });
  expect(local.localState(WEB)).toBe('may-run');
  await outside.stop(WEB);
  release();
  expect(await moved).toEqual({ ok: true });
  expect(local.localState(WEB)).toBe('may-run');
  expect(await local.probeAsOrdered(WEB)).toMatchObject({ state: 'stopped' });
  expect(local.localState(WEB)).toBe('stopped');
  expect(fixture.failures()).toEqual([]);
});

it('a service that stayed is monitored again once it is adopted', async () => {
  const { daemon } = host({ migrate: async () => ({ ok: false, reason: 'no route', timedOut: false }) });
  const [local, outside] = [daemon(), daemon()];
  await local.start(WEB);
  expect(reasonOf(await local.migrate(WEB, TARGET))).toBe('guest:guest: no route');
  expect(await local.probeAsOrdered(WEB)).toMatchObject({ state: 'running' });
  local.adopt(WEB);
  await outside.stop(WEB);
  await until('it is missed', () => fixture.failures().length > 0);
});

it('a stop aborts the migration and stops the service', async () => {
  const { calls, daemon } = host();
  const local = daemon();
  await local.start(WEB);
  const moved = local.migrate(WEB, TARGET);
  await until('the migration', () => calls.some((call) => call.startsWith('migrate')));
  expect(await local.stop(WEB)).toEqual({ ok: true });
  expect(reasonOf(await moved)).toBe('guest:guest: aborted');
  expect(local.localState(WEB)).toBe('stopped');
});

it('a service cannot migrate from a node where it is not known to be running', async () => {
  const { calls, daemon } = host();
  const local = daemon();
  await local.probe(WEB);
  expect(reasonOf(await local.migrate(WEB, TARGET))).toContain('not known to be running');
  expect(calls).toEqual([]);
});

it('an abandoned migration is aborted, and the queued probe runs', async () => {
  const { calls, daemon } = host();
  const local = daemon();
  local.breakOff(WEB);
  await local.start(WEB);
  const moved = local.migrate(WEB, TARGET);
  await until('the migration', () => calls.some((call) => call.startsWith('migrate')));
  const seen = local.probeAsOrdered(WEB);
  local.breakOff(WEB);
  expect(reasonOf(await moved)).toContain('aborted');
  expect(await seen).toMatchObject({ state: 'running' });
});
