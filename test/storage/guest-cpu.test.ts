/** The CPU of a created or imported guest. */
import { expect, test } from 'vitest';
import { commonCpu } from '#src/admin/storage/guest-cpu.ts';
import { guestCreate } from './commands.ts';
import { guestImport, withOriginal } from './copies.ts';
import { run } from './model/run.ts';
import type { World } from './model/state.ts';
import { populatedWorld, succeed } from './worlds.ts';

const TOPOLOGY = "<topology sockets='1' cores='2' threads='1'></topology>";
const ORIGINAL = `<cpu mode='host-passthrough' migratable='on'>${TOPOLOGY}<cache mode='passthrough'></cache></cpu>`;

async function withPassthrough(): Promise<World> {
  const world = await populatedWorld();
  withOriginal(world);
  const [local, peer] = world.hosts;
  local.definitions.set('old', local.definitions.get('old')?.replace('<devices>', `${ORIGINAL}$&`) ?? '');
  local.hypervisor = { ...local.hypervisor, features: ['aes', 'avx2'] };
  peer.hypervisor = { ...peer.hypervisor, features: ['aes'] };
  return world;
}

const libvirtReplying = (code: number, stdout: string) =>
  ({ write: async () => {}, attempt: async () => ({ code, stdout, stderr: '' }) }) as never;

test('a created guest boots without a missing feature, unless the operator chose its CPU', async () => {
  const world = await populatedWorld();
  await succeed(world, guestCreate('new'));
  await succeed(world, guestCreate('own', { cpu: 'Skylake-Server' }));
  expect(world.hosts[0].definitions.get('new')).toContain('<cpu check="none"');
  expect(world.hosts[0].definitions.get('own')).not.toContain('check=');
});

test('the common CPU has neither TSX nor MPX', async () => {
  const baseline = "<cpu><model>Skylake-Server</model><feature name='rtm'/><feature name='vmx'/></cpu>";
  expect(await commonCpu(libvirtReplying(0, baseline), ['<c><arch>x86_64</arch></c>'])).toMatchObject({
    required: ['vmx'],
    disabled: ['hle', 'rtm', 'mpx'],
  });
});

test('for CPUs of two vendors, the error names the best model that both can run', async () => {
  const reports = ['yes', 'no'].map(
    (usable) =>
      `<c><cpu><mode><model usable='yes'>qemu64</model><model usable='yes'>Westmere</model><model usable='${usable}'>IvyBridge</model></mode></cpu></c>`,
  );
  await expect(commonCpu(libvirtReplying(1, ''), reports)).rejects.toThrow('--cpu Westmere');
});

test('an import keeps the CPU, and offers the common model', async () => {
  const world = await withPassthrough();
  await succeed(world, async (cluster) => {
    const plan = await guestImport()(cluster);
    expect(plan.warnings?.join()).toContain('--cpu common');
    return plan;
  });
  expect(world.hosts[0].definitions.get('old')).toContain(ORIGINAL);
});

test.each([
  [
    'common',
    "<cpu mode='custom' check='none'><model>Nehalem</model><feature policy='require' name='aes'></feature>",
  ],
  ['Westmere', "<cpu mode='custom'><model fallback='forbid'>Westmere</model>"],
  ['host-model', "<cpu mode='host-model'>"],
])('an import with --cpu %s keeps the topology, and saves the original', async (cpu, expected) => {
  const world = await withPassthrough();
  await succeed(world, guestImport('old', { cpu }));
  const [{ definitions, files }] = world.hosts;
  expect(definitions.get('old')).toContain(`${expected}${TOPOLOGY}</cpu>`);
  expect(files.get('/var/lib/libvirt/images/picket/old/before-import/definition.xml')?.content).toContain(
    ORIGINAL,
  );
});

test('an import refuses the suboptions of virt-install', async () => {
  const outcome = await run(await withPassthrough(), guestImport('old', { cpu: 'EPYC,+avx' }));
  expect(outcome.message).toContain('--cpu requires');
});
