<!-- Guest definition for "virsh define" on both servers. Its disk is a volume. The host cache is disabled, because
     everything that the guest has written must be on both servers when it migrates.
     See examples/guests-on-gfs2 for a guest whose disk is a file. -->
<domain type='kvm'>
  <name>web0</name>
  <uuid>5a1c9f52-7a35-4f4b-9d0e-1f6d0c6f2b10</uuid>
  <memory unit='GiB'>2</memory>
  <vcpu>2</vcpu>
  <os>
    <type arch='x86_64' machine='q35'>hvm</type>
    <boot dev='hd'/>
  </os>
  <features><acpi/></features>
  <!-- Both servers must support this model. host-passthrough requires identical CPUs. -->
  <cpu mode='custom'><model>qemu64</model></cpu>
  <devices>
    <disk type='block' device='disk'>
      <driver name='qemu' type='raw' cache='none' io='native'/>
      <source dev='/dev/shared/web0'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <interface type='bridge'>
      <source bridge='br0'/>
      <model type='virtio'/>
    </interface>
    <serial type='pty'/>
    <console type='pty'/>
    <graphics type='vnc' port='-1' listen='127.0.0.1'/>
  </devices>
</domain>
