/**
 * One guest for each hypervisor. Both count on their console and disk in the same format, and detect a second copy. The QEMU
 * guest is the boot sector from test/lab, and the Xen guest is a Linux system (image/xen-guest-init).
 */
import { readFile } from 'node:fs/promises';
import { assembleGuest, domainXml, guestDisk, guestUuid } from '#test/lab/guest/guest.ts';
import { QUICK_BOOT } from '#test/lab/pair/guest.ts';
import { XEN_GUEST } from './image/image.ts';
import type { Hardware } from './machine.ts';

export interface GuestKind {
  /** The hosts that can run it. */
  readonly hardware: Hardware;
  /** The file in the lab's shared directory that holds the guest's console output. */
  readonly console: (name: string) => string;
  /** libvirt's definition. `disk`: path on the host. */
  readonly definition: (name: string, disk: string) => string;
  /** The initial contents of the guest's disk. `directory` is a working directory. */
  readonly disk: (directory: string) => Promise<Buffer>;
}

const QEMU: GuestKind = {
  hardware: { memory: 1_024, guests: true },
  console: (name) => `${name}.console`,
  definition: (name, disk) =>
    domainXml(name, { disk, console: `/shared/${name}.console`, isFile: !disk.startsWith('/dev/') }, {}),
  // One tick per second. At its usual pace, the guest takes a third of an emulated host's CPU.
  disk: async (directory) =>
    guestDisk(await readFile(await assembleGuest(directory, undefined, ['PACE=18'])), {}),
};

const XEN: GuestKind = {
  hardware: { memory: 1_024, guests: true, xen: true },
  console: (name) => `guest-${name}.log`,
  definition: (name, disk) => `<domain type='xen'>
  <name>${name}</name>
  <uuid>${guestUuid(name)}</uuid>
  <memory unit='MiB'>128</memory>
  <vcpu>1</vcpu>
  <os>
    <type arch='x86_64' machine='xenpvh'>xenpvh</type>
    <kernel>${XEN_GUEST}/vmlinux</kernel>
    <initrd>${XEN_GUEST}/initrd</initrd>
    <cmdline>console=hvc0 ${QUICK_BOOT}</cmdline>
  </os>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>destroy</on_crash>
  <devices>
    <disk type='block' device='disk'>
      <driver name='phy'/>
      <source dev='${disk}'/>
      <target dev='xvda' bus='xen'/>
    </disk>
    <console type='pty'><target type='xen' port='0'/></console>
  </devices>
</domain>
`,
  disk: async () => Buffer.alloc(1 << 20),
};

export const GUEST_KINDS = { qemu: QEMU, xen: XEN } as const;
