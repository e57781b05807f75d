/** Runs the real script of the guard against a virsh that reads its replies from files. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { openGuest } from '#src/agents/vm/guest.ts';
import { awaitHandover } from '#src/agents/vm/handover-guard.ts';
import { readHandoverNote, writeHandoverNote } from '#src/agents/vm/handover-note.ts';
import type { LaunchSpec } from '#src/host/ports.ts';
import { scriptLibvirt } from './scripted-libvirt.ts';

const SOURCE = { nodeName: 'n2', addresses: ['192.0.2.1', '192.0.2.2'] };
const ARRIVED = 'paused (user)';
const GONE = 'shut off (migrated)';

/** The first address of the source is unreachable. Each state is used once, and the last one repeats. */
const VIRSH = `case $3 in *192.0.2.1*) exit 1 ;; *192.0.2.2*) host=source ;; *) host=here ;; esac
case $4 in
  domstate) head -n 1 $host; [ $(wc -l <$host) = 1 ] || sed -i 1d $host ;;
  domjobinfo) echo "Job type: $(cat $host.job || echo None)" ;;
  *) echo $4 $host >>changes ;;
esac`;
/** The note changes in the fifth pause, as when picketd stops the guest. */
const SLEEP = 'echo >>pauses; [ $(wc -l <pauses) -lt 5 ] || echo {} >handovers/*';

async function changesOf(here: readonly string[], source: readonly string[], job = 'None'): Promise<string> {
  const directory = mkdtempSync(`${tmpdir()}/picket-guard-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { operation } = scriptLibvirt({});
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
  expect(await changesOf([ARRIVED], ['running (booted)', GONE], 'Unbounded')).toBe('');
});

test.each(['stop', 'pause', 'probe'])('a %s on the target dismisses the guard', async (action) => {
  const { agent, operation, during } = scriptLibvirt({ domstate: ['shut off (unknown)'] });
  await awaitHandover(await openGuest(operation), SOURCE);
  if (action === 'stop') await during(agent.stop(operation));
  else if (action === 'probe') await during(agent.monitor({ ...operation, probe: true }, 0));
  else await during(Promise.resolve(agent.migration?.control(operation, 'pause')));
  expect(await readHandoverNote(operation)).toEqual({ role: 'target' });
});

test.each([
  ['running (unpaused)', { status: 'not-running', handover: 'running' }],
  [ARRIVED, { status: 'unknown', reason: 'the guest is paused (user) on n2' }],
])('the source reports a guest that is %s on an absent target', async (state, result) => {
  const { agent, operation, during } = scriptLibvirt(
    { domstate: [GONE, state] },
    {},
    { coordinatorResumes: true },
  );
  await writeHandoverNote(operation, { role: 'source', guest: 'running' });
  const probe = { ...operation, probe: true, leftFor: { ...SOURCE, isAbsent: true } } as const;
  expect(await during(agent.monitor(probe, 0))).toMatchObject(result);
});
