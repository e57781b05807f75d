/** The `script` type, with small LSB init scripts. */
import { chmodSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture } from '#test/agents/fixture.ts';

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

const agent = agents.find('script');
if (agent === undefined) throw new Error('no agent for script');
const script = agent;

/** A script that represents its service as a file, and logs each call. */
const SERVICE = `
  echo "$1" >> calls
  case $1 in
    start) touch up ;;
    stop) rm -f up ;;
    status) test -e up || exit 3 ;;
  esac`;

function write(body: string): void {
  writeFileSync(fixture.path('it'), `#!/bin/sh\ncd ${fixture.directory}\n${body}\n`);
  chmodSync(fixture.path('it'), 0o755);
}

const of = (service = 'service:web', timeout = 10_000): Operation => {
  const attributes = { file: fixture.path('it') };
  return fixture.operation({
    service,
    timeout,
    attributes,
    resource: { type: 'script', name: 'daemon', attributes },
  });
};

describe('a script', () => {
  it('is started, monitored and stopped', async () => {
    write(SERVICE);
    expect(await script.monitor({ ...of(), probe: true }, 0)).toEqual({ status: 'not-running', reason: '' });
    expect(await script.start(of())).toEqual({ ok: true });
    expect(await script.monitor(of(), 0)).toEqual({ status: 'running', reason: '' });
    expect(await script.stop(of())).toEqual({ ok: true });
    expect(await script.stop(of())).toEqual({ ok: true });
    expect(await script.monitor(of(), 0)).toEqual({ status: 'not-running', reason: '' });
    expect(fixture.lines('calls')).toEqual(['status', 'start', 'status', 'stop', 'stop', 'status']);
  });

  it('gets the name of its service as under rgmanager', async () => {
    write('echo "$OCF_RESKEY_service_name $OCF_RESKEY_name" > names');
    await script.start(of());
    expect(fixture.lines('names')).toEqual(['web daemon']);
  });

  it.each([
    [0, 'running'],
    [1, 'failed'],
    [2, 'failed'],
    [3, 'not-running'],
    [4, 'failed'],
    [150, 'failed'],
  ])('whose status exits with %i is %s', async (code, status) => {
    write(`exit ${code}`);
    expect(await script.monitor(of(), 0)).toMatchObject({ status });
  });

  it('reports why it failed, and only succeeds with exit code 0', async () => {
    write('echo "no licence" >&2; exit 1');
    const reason = `${fixture.path('it')} start: “no licence” (exit code 1)`;
    expect(await script.start(of())).toEqual({ ok: false, reason, timedOut: false });
    write('exit 5');
    expect(await script.stop(of())).toMatchObject({ ok: false });
  });

  it('that hangs is killed at its timeout, and the state is unknown', async () => {
    write('sleep 1000');
    expect(await script.stop(of('service:web', 200))).toMatchObject({ ok: false, timedOut: true });
    expect(await script.monitor(of('service:web', 200), 0)).toMatchObject({ status: 'unknown' });
  });

  it('that is missing and was never started is treated as stopped', async () => {
    expect(await script.stop(of())).toEqual({ ok: true });
    expect(await script.monitor(of(), 0)).toMatchObject({ status: 'unknown', notInstalled: true });
    expect(await script.start(of())).toMatchObject({ ok: false });
  });

  it('that was removed after its start cannot be stopped', async () => {
    write(SERVICE);
    await script.start(of());
    rmSync(fixture.path('it'));
    expect(await script.stop(of())).toMatchObject({
      ok: false,
      reason: expect.stringContaining('no longer exists'),
    });
  });

  it('that two services of a node use is stopped by the last one', async () => {
    write(SERVICE);
    const [a, b] = [of('service:a'), of('service:b')];
    await script.start(a);
    await script.start(b);
    expect(await script.stop(a)).toEqual({ ok: true });
    expect(existsSync(fixture.path('up'))).toBe(true);
    expect(await script.monitor(a, 0)).toMatchObject({ status: 'not-running' });
    expect(await script.monitor(b, 0)).toMatchObject({ status: 'running' });
    expect(await script.stop(b)).toEqual({ ok: true });
    expect(existsSync(fixture.path('up'))).toBe(false);
  });

  it('is detected as running even if no service started it', async () => {
    write(SERVICE);
    writeFileSync(fixture.path('up'), '');
    expect(await script.monitor({ ...of(), probe: true }, 0)).toMatchObject({ status: 'running' });
  });
});
