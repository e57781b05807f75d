import { expect, test } from 'vitest';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';

const NVRAM = '/var/lib/libvirt/qemu/nvram';

test.each([
  ['<os><type>hvm</type></os>', []],
  ["<os firmware='bios'><type>hvm</type></os>", []],
  ["<os firmware='efi'><type>hvm</type></os>", [`${NVRAM}/web0_VARS.fd`]],
  [`<os firmware='efi'><nvram>${NVRAM}/other.fd</nvram></os>`, [`${NVRAM}/other.fd`]],
  ["<os firmware='efi'><nvram>/shared/web0.fd</nvram></os>", []],
])('the UEFI variables to copy for %s are %j', (os, paths) => {
  expect(firmwarePaths(`<domain type='kvm'><name>web0</name>${os}</domain>`)).toEqual(paths);
});
