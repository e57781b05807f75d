/** A guest keeps its CPU features in a migration, and can boot without one. */
import { expect, test } from 'vitest';
import { capabilities, liveXml, MODEL, PASSTHROUGH } from '#test/libvirt/cpu-samples.ts';
import { LATE, type Script, type ScriptedLibvirt, SILENCE, scriptLibvirt } from './scripted-libvirt.ts';

const RUNS = 'running (booted)';
const TARGET = { nodeName: 'n2', addresses: ['10.0.0.2', '10.0.1.2'] };
const LESSER = [capabilities(), capabilities('', 'popcnt')];
const DISABLED = "<cpu mode='host-passthrough'><feature policy='disable' name='popcnt'/></cpu>";

/** `domcapabilities` has the reply of the source, and then those of the target. */
function hosts(script: Script, attributes = {}): ScriptedLibvirt {
  const usual = {
    domstate: [RUNS],
    dumpxml: [liveXml(PASSTHROUGH)],
    'cpu-baseline': [MODEL],
    domcapabilities: LESSER,
  };
  return scriptLibvirt({ ...usual, ...script }, attributes);
}

async function migrate({ agent, operation, during, calls }: ScriptedLibvirt): Promise<string> {
  calls.length = 0;
  const result = await during(Promise.resolve(agent.migration?.migrate(operation, TARGET, () => {})));
  if (calls.some((call) => call.startsWith('migrate '))) return 'migrated';
  return result?.ok === false ? result.reason : '';
}

test.each<[string, Script, RegExp]>([
  ['a feature of the model is missing', {}, /n2 lacks the feature popcnt .*picket relocate vm:g n2/],
  ['the microcode is older', { domcapabilities: [capabilities('md-clear'), capabilities()] }, /md-clear/],
  ['the target does not respond', { domcapabilities: [capabilities(), LATE] }, /cannot check the CPU of n2/],
  ['the differing CPUs cannot be compared', { 'cpu-baseline': [{ error: 'broken' }] }, /broken/],
  ['the mode of the CPU is unknown', { dumpxml: [LATE] }, /cannot determine/],
])('a guest stays if %s', async (_case, script, reason) => {
  expect(await migrate(hosts(script))).toMatch(reason);
});

test.each<[string, Script]>([
  ['the hosts are equal', { domcapabilities: [capabilities()], 'cpu-baseline': [{ error: 'broken' }] }],
  ['the target has more features', { domcapabilities: LESSER.toReversed() }],
  [
    'the target has an older libvirt',
    { domcapabilities: [capabilities('vmx vmx-ept'), capabilities('vmx')] },
  ],
  ['only the second address works', { domcapabilities: [capabilities(), SILENCE, capabilities()] }],
  ['the target is slow at first', { domcapabilities: [capabilities(), LATE, LATE, capabilities()] }],
  ['the query fails twice', { domcapabilities: [{ error: 'busy' }, { error: 'busy' }, capabilities()] }],
  ['it has the feature disabled', { dumpxml: [liveXml(DISABLED)] }],
  [
    'libvirt checks its CPU',
    { dumpxml: [liveXml("<cpu mode='custom' check='full'><model>Haswell</model></cpu>")] },
  ],
  ['libvirt reports no CPU', { domcapabilities: [capabilities(), '<domainCapabilities/>'] }],
])('a guest migrates if %s', async (_case, script) => {
  expect(await migrate(hosts(script))).toBe('migrated');
});

test('ignore_cpu_features exempts only the named features', async () => {
  expect(await migrate(hosts({}, { ignore_cpu_features: 'mpx, popcnt' }))).toBe('migrated');
  expect(await migrate(hosts({}, { ignore_cpu_features: 'mpx' }))).toContain('popcnt');
});

test('a guest keeps a feature that an update has removed from both hosts, until it restarts', async () => {
  let id = 1;
  const world = hosts({ dumpxml: [() => liveXml(PASSTHROUGH, id)] });
  await migrate(world);
  expect(await migrate(world)).toContain('popcnt');
  id = 2;
  expect(await migrate(world)).toBe('migrated');
});

const CREATED = '<metadata><picket:created xmlns:picket="urn:picket:guest" request="1"/></metadata>';

test.each([
  ['that Picket created', CREATED, 'partial', true],
  ['that an operator defined', '', 'partial', false],
  ['with a strict check', CREATED, 'full', false],
])('a start without a required feature, of a guest %s', async (_case, metadata, check, ok) => {
  const { agent, operation, during } = scriptLibvirt({
    domstate: ['shut off', RUNS],
    dumpxml: [liveXml(`${metadata}<cpu mode='custom' match='exact' check='${check}'/>`)],
    start: [{ error: 'Host CPU does not provide required features: mpx', code: 91 }, ''],
  });
  expect(await during(agent.start(operation))).toMatchObject({ ok });
});
