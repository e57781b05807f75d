/** The `systemd` type against a real systemd. */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { judgeUnit, parseSpan, parseUnit } from '#src/agents/systemd-unit.ts';
import { createUnitGuard } from '#src/agents/unit-guard.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';
import { makeSystemdFixture, type SystemdFixture } from '#test/agents/systemd-fixture.ts';

let fixture: Fixture;
let init: SystemdFixture;
beforeAll(async () => {
  init = await makeSystemdFixture();
});
afterAll(() => init.end());
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

const agent = agents.find('systemd');
if (agent === undefined) throw new Error('no agent for systemd');
const systemd = agent;

const of = (name: string, attributes: Record<string, string> = {}, timeout = 20_000): Operation =>
  fixture.operation({
    timeout,
    attributes,
    resource: { type: 'systemd', name, attributes },
    ports: init.ports,
  });

describe('a unit', () => {
  it('is started, monitored and stopped; start and stop are idempotent', async () => {
    await init.write('web.service', ['[Service]', 'ExecStart=/bin/sleep 1000']);
    const operation = of('web');
    expect(await systemd.monitor({ ...operation, probe: true }, 0)).toEqual({
      status: 'not-running',
      reason: '',
    });
    expect(await systemd.start(operation)).toEqual({ ok: true });
    expect(await systemd.start(operation)).toEqual({ ok: true });
    expect(await systemd.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    expect(await systemd.stop(operation)).toEqual({ ok: true });
    expect(await systemd.stop(operation)).toEqual({ ok: true });
    expect(await systemd.monitor(operation, 0)).toEqual({ status: 'not-running', reason: '' });
  });

  it('may have a different name from the resource', async () => {
    await init.write('other.target', []);
    const operation = of('any', { unit: 'other.target' });
    expect(await systemd.start(operation)).toEqual({ ok: true });
    expect(await init.run('systemctl', 'is-active', 'other.target')).toBe('active');
    expect(await systemd.stop(operation)).toEqual({ ok: true });
  });

  it('that died is not running, with systemd’s reason', async () => {
    await init.write('dies.service', ['[Service]', 'ExecStart=/bin/sleep 1000']);
    await systemd.start(of('dies'));
    await init.run('systemctl', 'kill', '--signal=KILL', 'dies.service');
    await expect
      .poll(() => systemd.monitor(of('dies'), 0))
      .toEqual({ status: 'not-running', reason: 'dies.service has failed (signal)' });
    expect(await systemd.stop(of('dies'))).toEqual({ ok: true });
  });

  it('that cannot start reports the failure', async () => {
    await init.write('broken.service', [
      '[Service]',
      'Type=oneshot',
      'RemainAfterExit=yes',
      'ExecStart=/bin/false',
    ]);
    expect(await systemd.start(of('broken'))).toMatchObject({
      ok: false,
      timedOut: false,
      reason: expect.stringMatching(/broken\.service/),
    });
  });

  it('that exits immediately by design fails to start', async () => {
    await init.write('once.service', ['[Service]', 'Type=oneshot', 'ExecStart=/bin/true']);
    expect(await systemd.start(of('once'))).toEqual({
      ok: false,
      timedOut: false,
      reason: expect.stringContaining(
        'once.service is not running after it was started (a Type=oneshot unit needs RemainAfterExit=yes)',
      ),
    });
  });

  it('whose stop takes too long is not stopped', async () => {
    await init.write('slow.service', ['[Service]', 'ExecStart=/bin/sleep 1000', 'ExecStop=/bin/sleep 1000']);
    await systemd.start(of('slow'));
    expect(await systemd.stop(of('slow', {}, 3_000))).toMatchObject({ ok: false, timedOut: true });
    // On a busy machine, the timeout can expire before systemd has received the request.
    await init.run('systemctl', 'stop', '--no-block', 'slow.service');
    await expect
      .poll(() => systemd.monitor({ ...of('slow'), probe: true }, 0))
      .toEqual({
        status: 'failed',
        reason: 'systemd is stopping slow.service',
      });
    await init.run('systemctl', 'kill', '--signal=KILL', 'slow.service');
  });

  it('that an upgrade restarts does not fail while it is stopping', async () => {
    await init.write('upgraded.service', [
      ...['[Service]', 'ExecStart=/bin/sleep 1000'],
      'ExecStop=/bin/sh -c "until [ -e /run/upgraded ]; do sleep 0.1; done"',
    ]);
    const monitor = (): Promise<MonitorResult> => systemd.monitor(of('upgraded'), 0);
    await systemd.start(of('upgraded'));
    await init.run('systemctl', 'restart', '--no-block', 'upgraded.service');
    await expect.poll(() => init.run('systemctl', 'is-active', 'upgraded.service')).toBe('deactivating');
    expect(await monitor()).toEqual({
      status: 'degraded',
      reason: 'systemd is stopping or restarting upgraded.service',
    });
    await init.run('touch', '/run/upgraded');
    await expect.poll(monitor).toEqual({ status: 'running', reason: '' });
    await init.run('systemctl', 'stop', 'upgraded.service');
    expect(await monitor()).toEqual({ status: 'not-running', reason: '' });
  });

  it('that leaves a process behind is not stopped', async () => {
    await init.write('leaves.service', [
      '[Service]',
      'KillMode=process',
      'ExecStart=/bin/sh -c "sleep 1000 & exec sleep 1000"',
    ]);
    await systemd.start(of('leaves'));
    await expect.poll(() => init.run('systemctl', 'status', 'leaves.service')).toMatch(/\d sleep 1000/);
    expect(await systemd.stop(of('leaves'))).toEqual({
      ok: false,
      timedOut: false,
      reason: 'leaves.service is still running: leaves.service is inactive, but still has processes',
    });
  });

  it('that does not exist is not running', async () => {
    expect(await systemd.monitor(of('nowhere'), 0)).toEqual({
      status: 'not-running',
      reason: 'nowhere.service does not exist on this node',
    });
    expect(await systemd.stop(of('nowhere'))).toEqual({ ok: true });
    expect(await systemd.start(of('nowhere'))).toMatchObject({
      ok: false,
      reason: expect.stringContaining('nowhere.service not found'),
    });
  });

  it('has shutdown ordering only while it runs and no operation is in progress', async () => {
    const order = (): Promise<string> => init.run('systemctl', 'show', '--property=Before', 'order.service');
    const names = ['picket-shutdown.service', 'resource-agents-deps.target', 'virt-guest-shutdown.target'];
    const stands = async (): Promise<void> =>
      expect((await order()).replace('Before=', '').split(' ').sort()).toEqual(names);
    const operation = of('order');
    await init.write('order.service', [
      ...['[Service]', 'Type=oneshot', 'RemainAfterExit=yes'],
      ...['ExecStart=/bin/sh -c "systemctl show --property=Before order.service >/run/at-start"'],
      ...['ExecStop=/bin/sh -c "systemctl show --property=Before order.service >/run/at-stop"'],
    ]);
    expect(await systemd.start(operation)).toEqual({ ok: true });
    await stands();
    expect(await systemd.stop(operation)).toEqual({ ok: true });
    expect(await order()).toBe('Before=');
    expect(await init.run('cat', '/run/at-start', '/run/at-stop')).toBe('Before=\nBefore=');
    // This simulates a unit that an earlier version started.
    await init.run('systemctl', 'start', 'order.service');
    expect(await systemd.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'running' });
    expect(await order()).toBe('Before=');
    expect(await systemd.monitor(operation, 0)).toMatchObject({ status: 'running' });
    await stands();
  });

  it('that restarts together with Picket does not delay the restart of Picket', async () => {
    const targets = 'virt-guest-shutdown.target resource-agents-deps.target';
    for (const target of targets.split(' ')) await init.write(target, []);
    await init.write('picket.service', [
      ...[`Wants=${targets}`, `After=${targets}`],
      ...['[Service]', 'ExecStart=/bin/sleep infinity'],
    ]);
    await init.write('flushes.service', [
      ...['[Service]', 'ExecStart=/bin/sleep infinity'],
      'ExecStop=/bin/sh -c "until [ -e /run/flushed ]; do sleep 0.1; done"',
    ]);
    const show = (unit: string, property: string): Promise<string> =>
      init.run('systemctl', 'show', '--value', `--property=${property}`, unit);
    await init.run('systemctl', 'start', 'picket.service');
    expect(await systemd.start(of('flushes'))).toEqual({ ok: true });
    const before = await show('picket.service', 'MainPID');
    await init.run('systemctl', 'restart', '--no-block', 'picket.service', 'flushes.service');
    await expect.poll(() => show('picket.service', 'MainPID')).not.toMatch(new RegExp(`^(?:0|${before})$`));
    expect(await show('flushes.service', 'ActiveState')).toBe('deactivating');
    await init.run('touch', '/run/flushed');
  });

  it('keeps its other processes after a crash while it is masked, with the drop-in of picket.service', async () => {
    const settings = readFileSync('packaging/masked.conf', 'utf8');
    for (const line of settings.match(/^\w+=.*/gm) ?? [])
      expect(readFileSync('packaging/picket.service', 'utf8')).toContain(`\n${line}\n`);
    const start = 'ExecStart=/bin/sh -c "sleep infinity & echo $$! >/run/resident; exec sleep infinity"';
    await init.write('masked.service', ['[Service]', start, 'KillMode=process']);
    const directory = '/run/systemd/system/masked.service.d';
    await init.run('sh', '-c', `mkdir ${directory} && echo "$0" >${directory}/00.conf`, settings);
    await init.run('systemctl', 'start', 'masked.service');
    await expect.poll(() => init.run('cat', '/run/resident')).not.toBe('');
    await init.run(
      'sh',
      '-c',
      'ln -sf /dev/null /etc/systemd/system/masked.service; systemctl daemon-reload',
    );
    await init.run('sh', '-c', 'kill -KILL $(systemctl show --value -p MainPID masked.service)');
    await expect.poll(() => init.run('systemctl', 'is-active', 'masked.service')).toBe('failed');
    expect(await init.run('sh', '-c', 'cat /proc/$(cat /run/resident)/comm')).toBe('sleep');
  });

  it('with a queued start job is not stopped, even if systemctl fails to cancel the job', async () => {
    await init.write('late.service', ['[Service]', 'Type=oneshot', 'ExecStart=/bin/sleep 1000']);
    await init.write('queued.service', [
      ...['Wants=late.service', 'After=late.service', 'RefuseManualStop=yes'],
      ...['[Service]', 'ExecStart=/bin/sleep 1000'],
    ]);
    expect(await systemd.start(of('queued', {}, 2_000))).toMatchObject({ ok: false, timedOut: true });
    // On a busy machine, the timeout can expire before systemd has received the request.
    await init.run('systemctl', 'start', '--no-block', 'queued.service');
    expect(await systemd.monitor({ ...of('queued'), probe: true }, 0)).toEqual({
      status: 'unknown',
      reason: 'systemd has queued a job for queued.service',
    });
    expect(await systemd.stop(of('queued'))).toMatchObject({ ok: false });
    await init.run('systemctl', 'cancel');
    expect(await systemd.stop(of('queued'))).toEqual({ ok: true });
  });

  it('is not started again by a path unit after its stop', async () => {
    await init.write('spool.service', ['[Service]', 'ExecStart=/bin/sleep 1000']);
    await init.write('spool.path', ['[Path]', 'PathExists=/etc/hostname']);
    const operation = of('spool');
    const state = (unit: string): Promise<string> => init.run('systemctl', 'is-active', unit);
    createUnitGuard(operation)(new Map([['spool.service', 'none']]));
    await expect
      .poll(() => init.run('systemctl', 'show', '--property=Documentation', 'spool.service'))
      .toContain('units.md');
    expect(await systemd.start(operation)).toEqual({ ok: true });
    await init.run('systemctl', 'start', 'spool.path');
    await systemd.stop(operation);
    await expect.poll(() => state('spool.path')).toBe('failed');
    expect(await systemd.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
  });

  it('that has triggered a service is stopped together with that service', async () => {
    await init.write('backup.service', ['[Service]', 'Type=oneshot', 'ExecStart=/bin/sleep 1000']);
    await init.write('backup.timer', ['[Timer]', 'OnActiveSec=1ms', 'AccuracySec=1ms']);
    const operation = of('nightly', { unit: 'backup.timer' });
    const pid = (): Promise<string> =>
      init.run('systemctl', 'show', '--value', '--property=MainPID', 'backup');
    expect(await systemd.start(operation)).toEqual({ ok: true });
    await expect.poll(pid).not.toBe('0');
    await init.run('systemctl', 'stop', 'backup.timer');
    expect(await systemd.monitor(operation, 0)).toMatchObject({ status: 'failed' });
    expect(await systemd.stop(operation)).toEqual({ ok: true });
    expect(await pid()).toBe('0');
  });

  it('gets the timeouts that it specifies', async () => {
    await init.write('patient.service', [
      ...['[Service]', 'ExecStart=/bin/sleep 1000'],
      ...['TimeoutStartSec=infinity', 'TimeoutStopSec=150'],
    ]);
    expect(await systemd.timingOf?.(of('patient'))).toMatchObject({
      startTimeout: 100_000,
      stopTimeout: 160_000,
    });
  });

  it.each(['--all', '../x', 'a b', ''])('cannot be named %j', async (unit) => {
    const operation = { ...of('x'), resource: { type: 'systemd', name: unit, attributes: { unit } } };
    if (unit !== '--all') expect(await systemd.start(operation)).toMatchObject({ ok: false });
    expect(await systemd.monitor(operation, 0)).not.toMatchObject({ status: 'running' });
  });
});

it('has an unknown state if systemd does not respond', async () => {
  const commands = {
    ...ports.commands,
    run: async () => ({ kind: 'exited', code: 1, stdout: '', stderr: 'Failed to connect to bus\n' }) as const,
  };
  const operation = { ...of('web'), ports: { ...ports, commands } };
  expect(await systemd.monitor(operation, 0)).toEqual({
    status: 'unknown',
    reason: 'systemctl: Failed to connect to bus (exit code 1)',
  });
  expect(await systemd.start(operation)).toMatchObject({ ok: false });
  expect(await systemd.stop(operation)).toMatchObject({ ok: false });
});

describe('the output of systemctl show', () => {
  it.each([
    ['ActiveState=reloading', 'running'],
    ['ActiveState=activating\nSubState=auto-restart', 'degraded'],
    ['ActiveState=failed\nMainPID=0\nTasksCurrent=[not set]', 'not-running'],
    ['ActiveState=inactive\nTasksCurrent=18446744073709551615', 'not-running'],
    ['ActiveState=failed\nTasksCurrent=2', 'failed'],
    ['ActiveState=maintenance', 'unknown'],
  ])('%j means %s', (text, status) => {
    expect(judgeUnit(parseUnit(text) ?? {})).toMatchObject({ status });
  });

  it('is rejected without a state', () => {
    expect(parseUnit('')).toBeUndefined();
    expect(parseUnit('Id=a')).toBeUndefined();
  });

  it.each([
    ['1min 30s', 90_000],
    ['2h 5ms', 7_200_005],
    ['500us', 0.5],
    ['infinity', undefined],
    ['', undefined],
  ])('the span %j is %s ms', (text, span) => {
    expect(parseSpan(text)).toBe(span);
  });
});
