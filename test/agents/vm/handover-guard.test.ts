/** Runs the real script of the guard against a virsh that reads its replies from files. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { openGuest } from '#src/agents/vm/guest.ts';
import { awaitHandover } from '#src/agents/vm/handover-guard.ts';
import { readHandoverNote, writeHandoverNote } from '#src/agents/vm/handover-note.ts';
import { HostError, type LaunchSpec } from '#src/base/ports.ts';
import { type Script, SILENCE, scriptLibvirt } from './scripted-libvirt.ts';

const SOURCE = { nodeName: 'n2', addresses: ['192.0.2.1', '192.0.2.2'] };
const ARRIVED = 'paused (user)';
const NOT_RUNNING = { error: 'Requested operation is not valid: domain is not running' };
const GONE = 'shut off (migrated)';

/** The output of `domjobinfo --completed --rawstats`. The elapsed time differs between the hosts of one migration. */
const completed = (bytes: number, elapsed: number): string =>
  `Job type: 3\n\ntime_elapsed: ${elapsed}\nsetup_time: 9\nmemory_processed: ${bytes}\nmemory_bps: 4199040\n`;
const [RECEIVED, SENT, SENT_LATER] = [completed(5000, 810), completed(5000, 815), completed(5100, 815)];
const NO_STATISTICS = 'Job type: 0\n';

/** The first address of the source is unreachable. Each state and job is used once, and the last one repeats. */
const VIRSH = `case $3 in *192.0.2.1*) exit 1 ;; *192.0.2.2*) host=source ;; *) host=here ;; esac
next() { head -n 1 $1 && { [ $(wc -l <$1) = 1 ] || sed -i 1d $1; }; }
case $4 in
  domstate) next $host ;;
  domjobinfo) if [ $5 = --completed ]; then cat $host.completed; else printf "Job type: $(next $host.job || echo None)\\n"; fi ;;
  *) echo $4 $host >>changes ;;
esac`;
/** The note changes in the fifth pause, as when picketd stops the guest. */
const SLEEP = 'echo >>pauses; [ $(wc -l <pauses) -lt 5 ] || echo {} >handovers/*';

async function changesOf(
  here: readonly string[],
  source: readonly string[],
  { job = 'None', received = RECEIVED, sent = SENT, hypervisor = 'qemu' } = {},
): Promise<string> {
  const directory = mkdtempSync(`${tmpdir()}/picket-guard-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { operation } = scriptLibvirt({}, { hypervisor });
  const launched: LaunchSpec[] = [];
  const launch = async (spec: LaunchSpec) => ({ pid: launched.push(spec), startTicks: 0 });
  const ports = { ...operation.ports, commands: { ...operation.ports.commands, launch } };
  await awaitHandover(await openGuest({ ...operation, ports }), SOURCE);
  mkdirSync(`${directory}/handovers`);
  const files = {
    virsh: `#!/bin/sh\n${VIRSH}`,
    sleep: `#!/bin/bash\n${SLEEP}`,
    here: here.join('\n'),
    source: source.join('\n'),
    'source.job': job,
    'here.completed': received,
    'source.completed': sent,
    'handovers/vm..g': JSON.stringify(await readHandoverNote(operation)),
    changes: '',
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(`${directory}/${name}`, `${text}\n`, { mode: 0o755 });
  const [{ file, args } = { file: '', args: [] }] = launched;
  const local = args.map((one) => one.replace('/nowhere', directory));
  const env = { PATH: `${directory}:/usr/bin:/bin` };
  expect(spawnSync(file, local, { cwd: directory, env, timeout: 20_000 }).signal).toBeNull();
  return readFileSync(`${directory}/changes`, 'utf8').trim();
}

test('the guest is resumed once the source has destroyed its copy', async () => {
  const here = ['shut off (unknown)', 'paused (migrating)', ARRIVED];
  expect(await changesOf(here, ['running (booted)', GONE])).toBe('resume here');
});

test('the copy is destroyed if the source has kept the guest, which may migrate elsewhere later', async () => {
  expect(await changesOf([ARRIVED], ['running (booted)', 'running (unpaused)', GONE])).toBe('destroy here');
});

test.each([
  ['the copy is incomplete', ['paused (migrating)'], ['running (booted)', GONE]],
  ['the guest was destroyed on the source', [ARRIVED], ['running (booted)', 'shut off (destroyed)']],
  ['the source has rebooted', [ARRIVED], ['running (booted)', 'shut off (unknown)']],
  ['the source is still paused', [ARRIVED], ['running (booted)', 'paused (migrating)']],
  ['an operator has paused the guest', [ARRIVED], ['paused (user)', GONE]],
  ['the note changes after the proof', ['', '', '', ARRIVED], ['running (booted)', GONE]],
])('the guest stays paused if %s', async (_, here, source) => {
  expect(await changesOf(here, source)).toBe('');
});

test('the guest stays paused while the source has a job', async () => {
  expect(await changesOf([ARRIVED], ['running (booted)', GONE], { job: 'Unbounded' })).toBe('');
});

test.each([
  ['a later migration has destroyed the source', { sent: SENT_LATER }],
  ['neither host has statistics', { sent: NO_STATISTICS, received: NO_STATISTICS }],
])('the guest stays paused if %s', async (_, statistics) => {
  expect(await changesOf([ARRIVED], ['running (booted)', '', GONE], statistics)).toBe('');
});

test.each([
  ['is resumed if the source was watched throughout', ['paused (unknown)', GONE], 'resume here'],
  ['stays paused if the source was unreachable for a while', ['', GONE], ''],
  ['is destroyed if the source has kept the guest', ['running (migration canceled)'], 'destroy here'],
])('under Xen, the copy %s', async (_, source, changes) => {
  const xen = { hypervisor: 'xen', sent: NO_STATISTICS, received: NO_STATISTICS };
  expect(await changesOf([ARRIVED], ['running (booted)', ...source], xen)).toBe(changes);
});

test.each([
  ['is resumed after one job', [9000, 9900, 11000, 11100], 'resume here'],
  ['stays paused if another job has begun between two polls', [9000, 9900, 300, 400], ''],
])('under Xen, the copy %s', async (_, times, changes) => {
  const job = [...times.map((ms) => `Unbounded\\nTime elapsed:     ${ms}         ms`), 'None'].join('\n');
  expect(await changesOf([ARRIVED], ['running (booted)', GONE], { hypervisor: 'xen', job })).toBe(changes);
});

test('the target refuses a migration whose guard cannot start', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: ['shut off (unknown)'] });
  const launch = () => Promise.reject(new HostError('EAGAIN', 'cannot start /usr/bin/env: EAGAIN'));
  const ports = { ...operation.ports, commands: { ...operation.ports.commands, launch } };
  const prepared = agent.migration?.prepare({
    ...operation,
    ports,
    arrivesFrom: SOURCE,
  });
  expect(await during(Promise.resolve(prepared))).toMatchObject({
    ok: false,
    reason: expect.stringContaining('EAGAIN'),
  });
});

test.each(['stop', 'pause', 'probe'])('a %s on the target dismisses the guard', async (action) => {
  const { agent, operation, during } = scriptLibvirt({ domstate: ['shut off (unknown)'] });
  await awaitHandover(await openGuest(operation), SOURCE);
  if (action === 'stop') await during(agent.stop(operation));
  else if (action === 'probe')
    await during(agent.monitor({ ...operation, probe: true, migrationEnded: true }, 0));
  else await during(Promise.resolve(agent.migration?.control(operation, 'pause')));
  expect(await readHandoverNote(operation)).toEqual({ role: 'target' });
});

test('a probe before the guest begins to arrive, as by a restarted daemon, keeps the guard', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: ['shut off (unknown)'] });
  await awaitHandover(await openGuest(operation), SOURCE);
  await during(agent.monitor({ ...operation, probe: true, migrationEnded: false }, 0));
  expect(await readHandoverNote(operation)).toHaveProperty('guard');
});

test.each([
  ['running (unpaused)', { status: 'not-running', handover: 'running' }],
  [ARRIVED, { status: 'unknown', reason: 'the guest is paused (user) on n2' }],
])('the source reports a guest that is %s on an absent target', async (state, result) => {
  const { agent, operation, during } = scriptLibvirt({ domstate: [GONE, state] });
  await writeHandoverNote(operation, { role: 'source', guest: 'running', gone: true });
  const probe = { ...operation, probe: true, leftFor: { ...SOURCE, isAbsent: true } } as const;
  expect(await during(agent.monitor(probe, 0))).toMatchObject(result);
});

/** A source whose daemon has missed the end of the migration. libvirt reports the guest as migrated. */
async function returnedSource(script: Script, attributes = {}, isAbsent = false) {
  const { agent, operation, during } = scriptLibvirt({ shutdown: [NOT_RUNNING], ...script }, attributes);
  await writeHandoverNote(operation, { role: 'source', guest: 'running' });
  const leftFor = { nodeName: 'n2', addresses: ['192.0.2.2'], ...(isAbsent && { isAbsent }) };
  return {
    probe: async () => (await during(agent.monitor({ ...operation, probe: true, leftFor }, 0))).handover,
    stop: () => during(agent.stop(operation)),
  };
}

test.each([
  ['its copy stems from the migration that destroyed the source', ARRIVED, RECEIVED],
  ['it runs the guest after post-copy', 'running (migrated)', NO_STATISTICS],
])('a returned source hands the guest to the target if %s', async (_, state, received) => {
  const { probe, stop } = await returnedSource({
    domstate: [GONE, state, GONE],
    domjobinfo: [received, SENT],
  });
  expect(await probe()).toBe('running');
  expect(await stop()).toEqual({ ok: true });
});

test.each([
  ['its copy stems from an earlier migration', ARRIVED, [RECEIVED, SENT_LATER]],
  ['it has never received the guest', 'shut off (failed)', [NO_STATISTICS, SENT_LATER]],
  ['neither host has statistics', ARRIVED, [NO_STATISTICS]],
  ['it does not respond', SILENCE, [SILENCE]],
])('a guest may be running on a third host, and not on the target, if %s', async (_, state, domjobinfo) => {
  const { probe, stop } = await returnedSource({ domstate: [GONE, state, GONE], domjobinfo });
  expect(await probe()).toBeUndefined();
  expect(await stop()).toMatchObject({ ok: false, movedAway: true });
});

test('a target that has died does not prevent the recovery of the guest', async () => {
  const { probe, stop } = await returnedSource({ domstate: [GONE, SILENCE, GONE] }, {}, true);
  expect(await probe()).toBeUndefined();
  expect(await stop()).toEqual({ ok: true });
});

test('under Xen, a returned source waits until the guard has resumed the guest', async () => {
  const domstate = [GONE, GONE, ARRIVED, GONE, GONE, 'running (unpaused)', GONE];
  const { probe, stop } = await returnedSource({ domstate, list: [''] }, { hypervisor: 'xen' });
  expect([await probe(), await probe()]).toEqual([undefined, 'running']);
  expect(await stop()).toEqual({ ok: true });
});
