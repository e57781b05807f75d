/** The Debian packages that the virtual machine lab needs, on the test machine and in the virtual hosts. */

/** The Debian release of the virtual hosts. */
export const SUITE: string = process.env['PICKET_LAB_SUITE'] ?? 'trixie';

/** Installed by `npm run test:lab` if it is root and they are missing. */
export const HOST_PACKAGES: readonly string[] = [
  ...['qemu-system-x86', 'mmdebstrap', 'squashfs-tools', 'busybox-static', 'cpio', 'kmod', 'e2fsprogs'],
  ...['openipmi', 'ipmitool', 'fence-agents', 'iproute2', 'nftables', 'openssh-client', 'xz-utils'],
  ...['iputils-ping', 'binutils', 'curl', 'lintian', 'gcc', 'libc6-dev', 'openssh-server', 'qemu-utils'],
  'libfaketime',
];

/** Installed on every virtual host. Picket itself comes from the checkout (install.ts). */
export const NODE_PACKAGES: readonly string[] = [
  ...['systemd', 'systemd-sysv', 'udev', 'kmod', 'iproute2', 'iputils-ping', 'procps', 'psmisc'],
  ...['openssh-server', 'e2fsprogs', 'util-linux', 'drbd-utils', 'mdadm'],
  ...['resource-agents', 'ipmitool', 'python3-minimal', 'libatomic1'],
  // Since Debian 13, fence-agents pulls in every agent and the libraries of several clouds.
  SUITE === 'bookworm' ? 'fence-agents' : 'fence-agents-ipmilan',
  ...['libvirt-daemon-system', 'libvirt-clients', 'qemu-system-x86', 'systemd-container'],
  ...[SUITE === 'bookworm' ? 'virtinst' : 'virt-install', 'qemu-utils', 'xorriso'],
  // Not dlm-controld, which brings corosync.
  ...['gfs2-utils', 'lvm2', 'lvm2-lockd'],
  // These are inactive until a test starts the server or mounts an export.
  ...['nfs-kernel-server', 'nfs-common'],
  // These are inactive unless a host boots with Xen.
  ...['xen-system-amd64', 'qemu-system-xen', 'libvirt-daemon-driver-xen'],
];

/** Their dependencies are included automatically. */
export const KERNEL_MODULES: readonly string[] = [
  ...['virtio_pci', 'virtio_blk', 'virtio_net', 'virtio_rng', 'squashfs', 'overlay', '9pnet_virtio', '9p'],
  ...['ext4', 'crypto-crc32c', 'drbd', 'i6300esb', 'softdog', 'button', 'autofs4'],
  ...['configfs', 'dlm', 'gfs2', 'dm_mod', 'dm_snapshot'],
  ...['nfsd', 'nfsv3', 'nfsv4'],
  ...['raid1', 'loop', 'bonding', 'veth', 'bridge', 'tun'],
  ...['ipmi_si', 'ipmi_devintf', 'ipmi_watchdog'],
  ...['xenfs', 'xen-privcmd', 'xen-evtchn', 'xen-gntdev', 'xen-gntalloc', 'xen-blkback'],
];
/** For the Xen guest. */
export const XEN_GUEST_MODULES: readonly string[] = ['xen-blkfront'];
/** The ones the initial file system needs to find the real one. */
export const EARLY_MODULES: readonly string[] = [
  'virtio_pci',
  'virtio_blk',
  'squashfs',
  'overlay',
  '9pnet_virtio',
  '9p',
];

/** A metapackage that depends on the current kernel. */
export const KERNEL_PACKAGE = 'linux-image-amd64';
