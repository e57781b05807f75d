/** The host requirements of a guest, parsed from its libvirt XML. */
import { expect, test } from 'vitest';
import { parseDomain } from '#src/libvirt/domain-xml.ts';

const XML = `<domain type='kvm'>
  <name>web0</name>
  <uuid>AAAAAAAA-0000-0000-0000-000000000001</uuid>
  <memory unit='GiB'>2</memory>
  <vcpu placement='static'>4</vcpu>
  <os><type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
    <loader readonly='yes' type='pflash'>/usr/share/OVMF.fd</loader><nvram>/var/lib/web0.fd</nvram></os>
  <cpu mode='custom' match='exact'><model fallback='forbid'>Skylake-Server</model></cpu>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='block' device='disk'><source dev='/dev/drbd0'/><target dev='vda' bus='virtio'/></disk>
    <disk type='file' device='cdrom'><target dev='sda' bus='sata'/><readonly/></disk>
    <disk type='file' device='cdrom'><source file='/iso/x.iso' startupPolicy='optional'/><target dev='sdb'/></disk>
    <disk type='volume' device='disk'><source pool='p' volume='v'/><target dev='vdb'/></disk>
    <disk type='network' device='disk'><source protocol='rbd' name='pool/img'/><target dev='vdc'/></disk>
    <interface type='bridge'><source bridge='br0'/></interface>
    <interface type='network'><source network='default'/></interface>
    <interface type='direct'><source dev='eth1' mode='bridge'/></interface>
    <hostdev mode='subsystem' type='pci'><source><address domain='0x0000' bus='0x3b' slot='0x02' function='0x1'/></source></hostdev>
    <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0' state='connected'/></channel>
  </devices>
</domain>`;

test('parses a definition', () => {
  expect(parseDomain(XML)).toEqual({
    name: 'web0',
    tpm: undefined,
    secrets: [],
    uuid: 'aaaaaaaa-0000-0000-0000-000000000001',
    type: 'kvm',
    arch: 'x86_64',
    machine: 'pc-q35-7.2',
    emulator: '/usr/bin/qemu-system-x86_64',
    memoryKiB: 2 ** 21,
    hugePages: false,
    vcpus: 4,
    cpu: {
      mode: 'custom',
      model: 'Skylake-Server',
      xml: "<cpu mode='custom' match='exact'><model fallback='forbid'>Skylake-Server</model></cpu>",
    },
    disks: [
      disk('vda', 'block', '/dev/drbd0', 'disk'),
      { ...disk('sda', 'none', '', 'cdrom'), readonly: true },
      { ...disk('sdb', 'file', '/iso/x.iso', 'cdrom'), optional: true },
      disk('vdb', 'volume', 'p/v', 'disk'),
      disk('vdc', 'network', 'rbd:pool/img', 'disk'),
    ],
    networks: [
      { kind: 'bridge', source: 'br0' },
      { kind: 'network', source: 'default' },
      { kind: 'direct', source: 'eth1' },
    ],
    files: [
      { what: 'loader', path: '/usr/share/OVMF.fd' },
      { what: 'nvram', path: '/var/lib/web0.fd' },
    ],
    hostPaths: [{ what: 'PCI device 0000:3b:02.1', path: '/sys/bus/pci/devices/0000:3b:02.1' }],
    tied: ['a host pci device is passed through to the guest'],
    agent: 'connected',
  });
});

function disk(target: string, kind: string, source: string, device: string) {
  return { target, kind, source, device, readonly: false, optional: false };
}

test.each([
  ['<memory>4096</memory>', 4096],
  ["<memory unit='MB'>1000</memory>", 976_563],
  ['', 0],
])('memory: %s', (memory, size) => {
  expect(parseDomain(`<domain><name>a</name>${memory}</domain>`)?.memoryKiB).toBe(size);
});

test('values that libvirt chooses stay unset, and XML entities in names are decoded', () => {
  expect(parseDomain('<domain><name>web &amp; more</name></domain>')).toMatchObject({
    name: 'web & more',
    arch: undefined,
    machine: undefined,
    emulator: undefined,
    agent: 'none',
  });
});

test.each([
  ...['', 'no xml', '<domain>', '<domain/>', '<domain type="kvm"/>', '<domain><name>a</name>'],
  '<pool><name>x</name></pool>',
])('%j is not a definition', (text) => {
  expect(parseDomain(text)).toBeUndefined();
});
