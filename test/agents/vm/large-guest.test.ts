/** The default timeouts of the `vm` agent cover the time to allocate, free, save and restore a large guest's memory. */
import { describe, expect, it } from 'vitest';
import type { Files, Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { LATE, type Script, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';
const NO_JOB = 'Job type:         None        \n';
const GIB = 2 ** 30;
const SNAPSHOT = { snapshot: '/srv/saved' };

function guestOf(gibibytes: number, script: Script, attributes = {}): ScriptedLibvirt {
  return scriptLibvirt({ domjobinfo: [NO_JOB], ...script }, { memory: `${gibibytes * 1024}`, ...attributes });
}

function withFiles({ operation }: ScriptedLibvirt, files: Partial<Files>): Operation {
  return { ...operation, ports: { ...operation.ports, files: { ...operation.ports.files, ...files } } };
}

/** Runs the operation with the agent's default timeout. */
async function perform(world: ScriptedLibvirt, op: 'start' | 'stop', operation = world.operation) {
  const timing = await world.agent.timingOf?.(operation, op);
  const timeout = timing?.[`${op}Timeout`] ?? 0;
  const result = world.agent[op]({ ...operation, timeout });
  await world.advance(timeout);
  return world.during(result);
}

/** A state that changes some time after a call. libvirt blocks every query during the last `blocked` ms. */
function changing(from: string, to: string, after: Millis, blocked = 0) {
  let end = Infinity;
  return {
    state: (now: Millis) => (now >= end ? to : now >= end - blocked ? LATE : from),
    call(now: Millis) {
      end = Math.min(end, now + after);
      return { takes: end - now };
    },
  };
}

function pressOf({ call }: ReturnType<typeof changing>): (now: Millis) => string {
  return (now) => {
    call(now);
    return '';
  };
}

describe('a stop waits until the memory is freed', () => {
  it('after a destroy', async () => {
    const { state, call } = changing(RUNS, OFF, 64_000, 64_000);
    const world = guestOf(64, { domstate: [state], destroy: [call] });
    expect(await perform(world, 'stop')).toEqual({ ok: true });
  });

  it('after a shutdown', async () => {
    const guest = changing(RUNS, OFF, 60_000 + 128_000, 128_000);
    const world = guestOf(128, { domstate: [guest.state], shutdown: [pressOf(guest)] });
    expect(await perform(world, 'stop')).toEqual({ ok: true });
    expect(world.calls).not.toContain('destroy g');
  });

  it('after a save that timed out and a destroy', async () => {
    const { state, call } = changing(RUNS, OFF, 64_000, 64_000);
    const world = guestOf(64, { domstate: [state], save: [LATE], destroy: [call] }, SNAPSHOT);
    expect(await perform(world, 'stop')).toEqual({ ok: true });
  });

  it('and fails if QEMU never exits', async () => {
    const { state, call } = changing(RUNS, OFF, 1e9, 1e9);
    const world = guestOf(64, { domstate: [state], destroy: [call] });
    expect(await perform(world, 'stop')).toMatchObject({ ok: false, timedOut: true });
  });
});

describe('a guest that libvirt leaves in the state `in shutdown`', () => {
  it.each([
    ['is not reported as destroyed if its QEMU has exited', true, {}, true, 0],
    ['stops despite no_kill if its QEMU has exited', true, { no_kill: 'yes' }, true, 0],
    ['is reported as destroyed if its QEMU is still running', false, {}, true, 1],
    ['is spared by no_kill if its QEMU is still running', false, { no_kill: 'yes' }, false, 0],
  ])('%s', async (_, exits, attributes, ok, count) => {
    const state = (now: Millis): string =>
      world.calls.includes('destroy g') ? OFF : now < 5_000 ? RUNS : 'in shutdown (user)';
    const world = guestOf(128, { domstate: [state] }, attributes);
    const operation = withFiles(world, {
      async read(path) {
        if (path === '/run/libvirt/qemu/g.pid') return Buffer.from('42');
        if (path !== '/proc/42/stat' || (exits && world.now() > 60_000)) return undefined;
        return Buffer.from(`42 (qemu) S ${'0 '.repeat(18)}1000 0\n`);
      },
    });
    const reports: string[] = [];
    const forcedOff = (reason: string) => reports.push(reason);
    expect(await perform(world, 'stop', { ...operation, forcedOff })).toMatchObject({ ok });
    expect(reports).toHaveLength(count);
  });
});

describe('a start waits', () => {
  it('until the memory is allocated', async () => {
    const { state, call } = changing(OFF, RUNS, 384_000);
    expect(await perform(guestOf(384, { domstate: [state], start: [call] }), 'start')).toEqual({ ok: true });
  });

  it('until the memory of a leftover instance is freed', async () => {
    const { state, call } = changing('paused (migrating)', OFF, 128_000, 128_000);
    const domstate = [(now: Millis) => (world.calls.includes('start g --force-boot') ? RUNS : state(now))];
    const world = guestOf(128, { domstate, destroy: [call] });
    expect(await perform(world, 'start')).toEqual({ ok: true });
  });
});

describe('with snapshot', () => {
  /** Eight guests of 16 GiB share a link of 1 Gbit/s. */
  const SHARED_MS = 1_075_000;

  it.each([
    [16, SHARED_MS],
    [256, 2 * SHARED_MS],
  ])('a guest of %i GiB is saved', async (gibibytes, takes) => {
    const { state, call } = changing(RUNS, 'shut off (saved)', takes);
    const world = guestOf(gibibytes, { domstate: [state], save: [call] }, SNAPSHOT);
    expect(await perform(world, 'stop')).toEqual({ ok: true });
    expect(world.calls.filter((line) => /^(shutdown|destroy)/.test(line))).toEqual([]);
  });

  it('a short explicit timeout is not reduced by the time to free the memory', async () => {
    const { state, call } = changing(RUNS, 'shut off (saved)', 730_000);
    const world = guestOf(64, { domstate: [state], save: [call] }, SNAPSHOT);
    const result = world.agent.stop({ ...world.operation, timeout: 900_000 });
    await world.advance(900_000);
    expect(await result).toEqual({ ok: true });
    expect(world.calls.filter((line) => /^(shutdown|destroy)/.test(line))).toEqual([]);
  });

  it('an image is restored even if the size of the guest is unknown', async () => {
    const { state, call } = changing(OFF, RUNS, SHARED_MS);
    const world = guestOf(0, { domstate: [state], restore: [call] }, SNAPSHOT);
    const operation = withFiles(world, {
      stat: async (path) => ({
        size: 16 * GIB,
        mode: 0o600,
        uid: 0,
        kind: path === SNAPSHOT.snapshot ? 'directory' : 'file',
      }),
      rename: async () => {},
    });
    expect(await perform(world, 'start', operation)).toEqual({ ok: true });
  });

  it('a start without an image has the timeout of a boot', async () => {
    const { agent, operation } = guestOf(16, {}, SNAPSHOT);
    expect(await agent.timingOf?.(operation, 'start')).toMatchObject({ startTimeout: 332_000 });
  });

  it('a directory that hangs delays only a start, which then allows for a restore', async () => {
    const world = guestOf(16, {}, SNAPSHOT);
    const operation = withFiles(world, { stat: () => new Promise(() => {}) });
    for (const op of [undefined, 'stop'] as const)
      expect(await world.agent.timingOf?.(operation, op)).toMatchObject({ stopTimeout: 1_277_000 });
    const timing = world.agent.timingOf?.(operation, 'start');
    await world.advance(1_000);
    expect(await timing).toMatchObject({ startTimeout: 1_412_000 });
    expect(world.calls).toEqual([]);
  });
});
