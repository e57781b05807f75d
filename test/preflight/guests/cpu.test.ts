/** Whether this host can provide the CPU of a stopped guest. */
import { expect, test } from 'vitest';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { standbyFit } from '#src/preflight/guests/fit-check.ts';
import { pretend } from '#test/preflight/pretended-host.ts';

const CAPABILITIES = `<domainCapabilities><cpu><mode name='custom' supported='yes'>
  <model usable='no'>Skylake-Server-IBRS</model><model usable='yes'>Nehalem</model>
</mode></cpu></domainCapabilities>`;
const INCOMPATIBLE =
  'CPU described in /dev/stdin is incompatible with the CPU provided by hypervisor on the host';
const DEVICES = '<devices><emulator>/usr/bin/kvm</emulator></devices>';
const WITHOUT_HLE = "<feature policy='disable' name='hle'/>";
const WITH_HLE = "<feature policy='require' name='hle'/>";

test.each([
  ['Skylake-Server-IBRS', WITHOUT_HLE, undefined, []],
  ['Skylake-Server-IBRS', WITHOUT_HLE, 'this function is not supported', []],
  ['Skylake-Server-IBRS', '', undefined, ['this host cannot provide CPU model Skylake-Server-IBRS']],
  [
    'Nehalem',
    WITH_HLE,
    INCOMPATIBLE,
    ["this host cannot provide CPU model Nehalem with the guest's features"],
  ],
  ['Future', WITH_HLE, 'Unknown CPU model Future', ['CPU model Future is unknown on this host']],
])('model %s with "%s" and the comparison error %s', async (model, features, message, expected) => {
  const cpu = `<cpu mode='custom'><model>${model}</model>${features}</cpu>`;
  const virsh: Virsh = async ([verb, ...args], input) =>
    verb === 'hypervisor-cpu-compare' && args.includes('--emulator') && input === cpu && message !== undefined
      ? { kind: 'refused', code: undefined, stderr: '', message }
      : { kind: 'done', stdout: CAPABILITIES };
  const ports = {
    ...pretend({ paths: {} }),
    files: { read: async () => undefined, stat: async () => undefined },
  };
  const fit = await standbyFit(
    ports,
    virsh,
    `<domain type='kvm'><name>g</name>${cpu}${DEVICES}</domain>`,
    'anything',
  );
  expect(fit?.findings).toMatchObject(expected.map((text) => ({ stops: 'start', text })));
});
