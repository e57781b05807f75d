/** Definitions for the tests of trial starts. */

export function plainGuest(devices = ''): string {
  return `<domain type='qemu'><name>plain</name><memory unit='MiB'>64</memory><vcpu>1</vcpu>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices><emulator>/usr/bin/qemu-system-x86_64</emulator>${devices}</devices></domain>`;
}

/** A guest like those of virt-install, with many things that only one domain can hold. Its files are in `data`. */
export function busyGuest(data: string): string {
  return `<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <name>busy</name>
  <uuid>11111111-2222-4333-8444-555555555555</uuid>
  <metadata><os xmlns='http://example.org/os' id='debian/12'/></metadata>
  <memory unit='GiB'>8</memory>
  <currentMemory unit='GiB'>4</currentMemory>
  <vcpu placement='static'>2</vcpu>
  <iothreads>1</iothreads>
  <sysinfo type='smbios'><system><entry name='uuid'>11111111-2222-4333-8444-555555555555</entry></system></sysinfo>
  <os><type arch='x86_64' machine='q35'>hvm</type><smbios mode='sysinfo'/></os>
  <features><acpi/><apic/><vmport state='off'/></features>
  <cpu mode='custom' check='none'>
    <model>qemu64</model><topology sockets='1' cores='2' threads='1'/>
    <numa><cell id='0' cpus='0-1' memory='8' unit='GiB'/></numa>
  </cpu>
  <clock offset='utc'><timer name='rtc' tickpolicy='catchup'/><timer name='hpet' present='no'/></clock>
  <on_crash>restart</on_crash>
  <pm><suspend-to-mem enabled='no'/></pm>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='qcow2' discard='unmap' iothread='1'/>
      <source file='${data}/root.qcow2'/><target dev='vda' bus='virtio'/><serial>root</serial><boot order='1'/>
    </disk>
    <disk type='file' device='disk'><source file='${data}/data.raw'/><target dev='sda' bus='scsi'/></disk>
    <disk type='file' device='cdrom'><source file='${data}/tools.iso'/><target dev='sdb' bus='sata'/><readonly/></disk>
    <disk type='file' device='cdrom'><target dev='sdc' bus='sata'/><readonly/></disk>
    <controller type='scsi' model='virtio-scsi'/>
    <controller type='usb' model='qemu-xhci' ports='15'/>
    <interface type='bridge'>
      <mac address='52:54:00:12:34:56'/><source bridge='br0'/><target dev='busy0'/>
      <model type='virtio'/><driver name='qemu'/>
    </interface>
    <serial type='file'><source path='${data}/serial.log'/><log file='${data}/copy.log'/></serial>
    <channel type='unix'>
      <source mode='bind' path='${data}/agent.sock'/><target type='virtio' name='org.qemu.guest_agent.0'/>
    </channel>
    <input type='tablet' bus='usb'/>
    <graphics type='vnc' port='5900' autoport='no' passwd='hidden'><listen type='address' address='127.0.0.1'/></graphics>
    <video><model type='vga'/></video>
    <sound model='ich9'/>
    <watchdog model='i6300esb' action='reset'/>
    <memballoon model='virtio'><stats period='5'/></memballoon>
    <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
  </devices>
  <qemu:commandline><qemu:arg value='-D'/><qemu:arg value='${data}/qemu.log'/></qemu:commandline>
</domain>`;
}
