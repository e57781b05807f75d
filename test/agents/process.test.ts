/** The `process` type against real programs. */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createProcessAgent } from '#src/agents/process.ts';
import { keepLogsSmall } from '#src/agents/process-log.ts';
import { readRecord, recordPath } from '#src/agents/process-record.ts';
import type { ProcessId } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { until } from '#test/host/until.ts';

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

const agent = createProcessAgent();

function running(attributes: Record<string, string>, fields: Partial<Operation> = {}): Operation {
  return fixture.operation({ attributes: { command: 'exec sleep 1000', ...attributes }, ...fields });
}

async function recordOf(operation: Operation): Promise<ProcessId> {
  const record = await readRecord(operation);
  if (record === undefined) throw new Error('no record of the program');
  return record;
}

/** The clock never advances, so a start waits for the program to exit, however slow the host is. */
const UNTIL_EXIT = { ports: { ...ports, clock: manualClock() } };

/** The kernel shows an exit before Node.js reports it. These ports widen that gap until the agent has seen the exit. */
function lateExitPorts(): Operation['ports'] {
  const seen = Promise.withResolvers<void>();
  const noted = (isAlive: boolean): boolean => {
    if (!isAlive) setImmediate(seen.resolve);
    return isAlive;
  };
  const commands: typeof ports.commands = {
    ...ports.commands,
    launch: (spec, ended) =>
      ports.commands.launch(spec, (...exit) => void seen.promise.then(() => ended?.(...exit))),
    alive: (process) => noted(ports.commands.alive(process)),
    groupAlive: (process) => noted(ports.commands.groupAlive(process)),
  };
  return { ...ports, commands };
}

describe('start', () => {
  it('runs the command line with its environment, working directory and log', async () => {
    const operation = running({
      command: 'echo "$PICKET_NODE $PICKET_SERVICE $PICKET_RESOURCE $COLOUR"; pwd; exec sleep 1000',
      env: 'COLOUR=blue SHAPE=round',
      cwd: fixture.directory,
      log: fixture.path('out.log'),
    });
    expect(await agent.start(operation)).toEqual({ ok: true });
    await until('output', () => fixture.lines('out.log').length === 2);
    expect(fixture.lines('out.log')).toEqual(['node1 service:web it blue', fixture.directory]);
    expect(await agent.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
  });

  it('completes only when a probe finds the program, however slowly the host starts it', async () => {
    const launch: typeof ports.commands.launch = (spec, ended) =>
      ports.commands.launch(
        { ...spec, file: '/bin/sh', args: ['-c', 'sleep 0.4; exec "$@"', 'sh', spec.file, ...spec.args] },
        ended,
      );
    const slow = running({}, { ports: { ...ports, commands: { ...ports.commands, launch } } });
    expect(await agent.start(slow)).toEqual({ ok: true });
    expect(await agent.monitor(slow, 0)).toEqual({ status: 'running', reason: '' });
  });

  it('keeps a program that is already running, even if another daemon started it', async () => {
    const operation = running({});
    await agent.start(operation);
    const first = await recordOf(operation);
    expect(await createProcessAgent().start(operation)).toEqual({ ok: true });
    expect(await recordOf(operation)).toEqual(first);
  });

  it('fails with the last output of a program that exits immediately', async () => {
    writeFileSync(fixture.path('app.log'), 'an old line\n');
    const operation = running(
      {
        command: 'echo trying; echo "no such database" >&2; exit 3',
        log: fixture.path('app.log'),
      },
      UNTIL_EXIT,
    );
    expect(await agent.start(operation)).toEqual({
      ok: false,
      timedOut: false,
      reason: 'the program exited immediately, exit code 3: “no such database”',
    });
  });

  it('explains the failure of a program that daemonizes', async () => {
    const result = await agent.start(running({ command: 'sleep 1000 &' }, UNTIL_EXIT));
    expect(result).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/exit code 0 \(it must stay in the for/),
    });
    expect(await agent.stop(running({}))).toEqual({ ok: true });
  });

  it('reports a missing working directory', async () => {
    const result = await agent.start(running({ cwd: '/no/such/directory' }));
    expect(result).toMatchObject({ ok: false, reason: expect.stringContaining('/no/such/directory') });
  });

  it('with check: waits until the program is healthy', async () => {
    const operation = running({
      command: `sleep 0.2; touch ${fixture.path('up')}; exec sleep 1000`,
      check: `test -e ${fixture.path('up')}`,
    });
    expect(await agent.start(operation)).toEqual({ ok: true });
    expect(existsSync(fixture.path('up'))).toBe(true);
  });

  it('with check: times out and reports the reason', async () => {
    // Only the checks advance the clock, so the timeout cannot expire during a check.
    const now = () => 10_000 * fixture.lines('checks').length;
    const check = `echo once >> ${fixture.path('checks')}; echo "still loading" >&2; exit 9`;
    const result = await agent.start(
      running({ check }, { timeout: 20_000, ports: { ...ports, clock: { ...ports.clock, now } } }),
    );
    expect(result).toEqual({
      ok: false,
      timedOut: true,
      reason: 'not healthy within 20 s: check exited with code 9: “still loading”',
    });
  });

  it('with check: detects that the program exited during startup', async () => {
    const command = `until [ -e ${fixture.path('checked')} ]; do sleep 0.02; done; echo crashed; exit 1`;
    const check = `touch ${fixture.path('checked')}; false`;
    const result = await agent.start(running({ command, check }, { ports: lateExitPorts() }));
    expect(result).toMatchObject({ ok: false, timedOut: false, reason: expect.stringContaining('crashed') });
  });

  it('returns when it is canceled', async () => {
    const cancel = new AbortController();
    const began = agent.start(
      running({ check: `touch ${fixture.path('asked')}; false` }, { cancel: cancel.signal, timeout: 60_000 }),
    );
    await until('the first check', () => existsSync(fixture.path('asked')));
    cancel.abort();
    expect(await began).toMatchObject({ ok: false, reason: 'canceled' });
  });

  it('first kills processes from the previous run', async () => {
    const operation = running({ command: `sleep 1000 & echo $! > ${fixture.path('pid')}; wait` });
    await agent.start(operation);
    await until('the helper', () => fixture.lines('pid').length === 1);
    const first = await recordOf(operation);
    process.kill(first.pid, 'SIGKILL');
    await until('end of the main program', () => !ports.commands.alive(first));
    expect(ports.commands.groupAlive(first)).toBe(true);
    expect(await agent.monitor(operation, 0)).toMatchObject({
      status: 'failed',
      reason: expect.stringContaining('other processes in its group'),
    });
    expect(await agent.start(operation)).toEqual({ ok: true });
    expect(ports.commands.groupAlive(first)).toBe(false);
  });
});

describe('stop', () => {
  it('terminates the whole group, and succeeds if nothing is running', async () => {
    const operation = running({ command: 'sleep 1000 & sleep 1000 & wait' });
    await agent.start(operation);
    const process = await recordOf(operation);
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(ports.commands.groupAlive(process)).toBe(false);
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(await agent.monitor(operation, 0)).toEqual({ status: 'not-running', reason: '' });
  });

  it('waits for a helper that outlives the main program', async () => {
    const helper = `trap 'sleep 0.3; echo flushed > ${fixture.path('end')}; exit' TERM; echo > ${fixture.path('up')}; while :; do sleep 0.02; done`;
    const operation = running({ command: `sh -c "${helper}" & exec sleep 1000` });
    await agent.start(operation);
    await until('the trap', () => existsSync(fixture.path('up')));
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(fixture.lines('end')).toEqual(['flushed']);
  });

  it('lets the program finish its work after SIGTERM', async () => {
    const operation = running({
      command: `trap 'echo saved > ${fixture.path('end')}; exit' TERM; echo > ${fixture.path('up')}; while :; do sleep 0.05; done`,
    });
    await agent.start(operation);
    await until('the trap', () => existsSync(fixture.path('up')));
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(fixture.lines('end')).toEqual(['saved']);
  });

  it('kills processes that ignore SIGTERM after stop_timeout, including helpers', async () => {
    const operation = running({
      command: `trap '' TERM; (trap '' TERM; while :; do sleep 1; done) & echo > ${fixture.path('up')}; while :; do sleep 1; done`,
      stop_timeout: '200ms',
    });
    await agent.start(operation);
    await until('the traps', () => existsSync(fixture.path('up')));
    const process = await recordOf(operation);
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(ports.commands.groupAlive(process)).toBe(false);
  });

  it('does not signal a later process with the same PID', async () => {
    const operation = running({});
    await agent.start(operation);
    const { pid } = await recordOf(operation);
    const path = recordPath(operation);
    const original = readFileSync(path, 'utf8');
    const fields = original.split(' ');
    writeFileSync(path, [...fields.slice(0, 21), '1', ...fields.slice(22)].join(' '));
    expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(() => process.kill(pid, 0)).not.toThrow();
    writeFileSync(path, original);
  });

  it('fails if the state of the program cannot be determined', async () => {
    writeFileSync(fixture.path('run'), 'a file in place of a directory');
    const operation = running({});
    expect(await agent.stop(operation)).toMatchObject({ ok: false });
    expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'unknown' });
    rmSync(fixture.path('run'));
  });
});

describe('the log', () => {
  const MEGABYTE = 1024 * 1024;
  const log = 'run/process/service.web.it.log';
  const size = (name: string): number =>
    existsSync(fixture.path(name)) ? statSync(fixture.path(name)).size : 0;

  it('is rotated when it grows large, without lost lines or a restart', async () => {
    const operation = running({
      command: `seq 200000; while [ ! -e ${fixture.path('more')} ]; do sleep 0.02; done; echo last; exec sleep 1000`,
    });
    const lines = Array.from({ length: 200_000 }, (_, index) => `${index + 1}\n`).join('');
    await agent.start(operation);
    // A line that is written during the rotation itself may be lost.
    await until('all is written', () => size(log) === lines.length);
    const end = keepLogsSmall({ ...ports, log: SILENT }, operation.runDirectory);
    await until('the lines are moved', () => size(`${log}.1`) === lines.length);
    writeFileSync(fixture.path('more'), '');
    await until('logging continues', () => fixture.lines(log).at(-1) === 'last');
    const text = [`${log}.1`, log].map((name) => readFileSync(fixture.path(name), 'utf8')).join('');
    expect(text === `${lines}last\n`).toBe(true);
    end();
  });

  it('is not rotated if the user specified its path', async () => {
    const operation = running({
      command: `head -c ${2 * MEGABYTE} /dev/zero; touch ${fixture.path('up')}; exec sleep 1000`,
      log: fixture.path('own.log'),
      check: `test -e ${fixture.path('up')}`,
    });
    writeFileSync(fixture.path('own.log'), 'before');
    await agent.start(operation);
    await agent.stop(operation);
    expect(size('own.log')).toBe(2 * MEGABYTE + 'before'.length);
  });
});

describe('monitor and watch', () => {
  it('immediately reports how the program exited', async () => {
    const operation = running({});
    await agent.start(operation);
    const reports = Promise.withResolvers<void>();
    const end = agent.watch?.(operation, reports.resolve);
    process.kill((await recordOf(operation)).pid, 'SIGKILL');
    await reports.promise;
    expect(await agent.monitor(operation, 0)).toMatchObject({
      status: 'not-running',
      reason: expect.stringMatching(/^the program exited, signal SIGKILL$/),
    });
    end?.();
  });

  it('reports how the program exited, even if the monitor detects the exit first', async () => {
    const operation = running({}, { ports: lateExitPorts() });
    await agent.start(operation);
    const program = await recordOf(operation);
    process.kill(program.pid, 'SIGKILL');
    await until('the exit', () => !existsSync(`/proc/${program.pid}`));
    expect(await agent.monitor(operation, 0)).toEqual({
      status: 'not-running',
      reason: 'the program exited, signal SIGKILL',
    });
  });

  it('reports the result of the check', async () => {
    const operation = running({ check: `test -e ${fixture.path('healthy')}` });
    writeFileSync(fixture.path('healthy'), '');
    await agent.start(operation);
    expect(await agent.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    rmSync(fixture.path('healthy'));
    expect(await agent.monitor(operation, 0)).toEqual({
      status: 'failed',
      reason: 'check exited with code 1',
    });
  });

  it('leaves the state unknown if the check hangs', async () => {
    const operation = running({ check: 'sleep 1000' });
    await agent.start(running({}));
    expect(await agent.monitor({ ...operation, timeout: 100 }, 0)).toEqual({
      status: 'unknown',
      reason: 'check timed out after 100 ms',
    });
  });
});
