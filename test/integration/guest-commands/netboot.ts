/** The files of an installation server for the tests of `picket guest create`. */
import { must } from '#test/lab/run.ts';
import { installPackages } from '#test/runner/packages.ts';
import { cached } from '#test/vm/image/cache.ts';

/** Debian's network installer, in the layout of a mirror's `installer-amd64` directory. */
const DEBIAN = `apt-get download "$(apt-cache pkgnames debian-installer- | grep -m1 'netboot-amd64$')"
dpkg-deb -x ./*.deb package
mkdir -p debian/current/images
mv package/usr/lib/debian-installer/images/*/amd64/text debian/current/images/netboot
rm -r package ./*.deb`;

/** Reports its drives, copies its second CD to its first disk, and reboots. */
const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc; mount -t devtmpfs dev /dev
depmod; modprobe -a virtio_pci virtio_blk ahci sr_mod
until [ -e /dev/sr2 ]; do sleep 0.1; done
echo "PARAMETERS $(cat /proc/cmdline)"
echo "DRIVES $(head -c 6 /dev/vdb) $(head -c 5 /dev/vdc) $(grep -aom1 drivers /dev/sr2)"
dd if=/dev/sr1 of=/dev/vda bs=1M conv=fsync
reboot -f`;

/** An installer with the layout of RHEL. Debian's installer would have to download its disk drivers. */
const MINIMAL = `apt-get download "$(apt-cache depends linux-image-amd64 | awk '/Depends/ { print $2; exit }')"
dpkg-deb --fsys-tarfile ./*.deb | tar -x --wildcards '*/vmlinuz-*' '*/virtio*.ko*' '*/*ahci.ko*' '*/libata.ko*' \\
  '*/scsi_mod.ko*' '*/scsi_common.ko*' '*/sr_mod.ko*' '*/cdrom.ko*' --one-top-level=root
mkdir -p minimal/images/pxeboot root/bin root/dev root/proc root/lib
mv root/boot/vmlinuz-* minimal/images/pxeboot/vmlinuz
[ -d root/lib/modules ] || mv root/usr/lib/modules root/lib
cp /bin/busybox root/bin
printf '%s\\n' "$0" >root/init; chmod +x root/init
(cd root; find . | cpio --quiet -o -H newc) >minimal/images/pxeboot/initrd.img
rm -r root ./*.deb`;

/** Each of these boot loaders prints its name on the serial console. */
const LOADERS = `script() { printf 'serial\\nterminal_output serial\\necho %s\\nsleep 3600\\n' "$1"; }
mkdir -p system/boot/grub
script INSTALLED >system/boot/grub/grub.cfg
grub-mkrescue --fonts= --locales= --themes= -o system.iso system
script NETWORK >pxe.cfg
grub-mkimage -c pxe.cfg -p / -O i386-pc-pxe -o bios.pxe serial terminal echo sleep
grub-mkimage -c pxe.cfg -p / -O x86_64-efi -o uefi.pxe serial terminal echo sleep
rm -r system pxe.cfg`;

/** An installation of this package would start the server on this machine. */
const TFTP = `apt-get download tftpd-hpa
dpkg-deb -x ./*.deb package
mv package/usr/sbin/in.tftpd .
rm -r package ./*.deb`;

/** Also installs the packages that the command requires. Resolves with the directory. */
export function obtainNetboot(): Promise<string> {
  installPackages([
    'virtinst',
    'xorriso',
    'ovmf',
    'ipxe-qemu',
    'grub-pc-bin',
    'grub-efi-amd64-bin',
    'mtools',
  ]);
  const script = [DEBIAN, MINIMAL, LOADERS, TFTP].join('\n');
  return cached(
    'netboot',
    [script, INIT],
    async (cwd) => void (await must(['sh', '-ec', script, INIT], { cwd, timeout: 600_000 })),
  );
}
