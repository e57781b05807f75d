#!/bin/bash
# Adapts a stock Debian to the lab: customize.sh ROOT. The settings of libvirt, sshd, udev and LVM must stay unchanged.
set -eu
cd "$1"

# The host's own disk has its addresses and the test's key. No server outside the lab is configured.
mkdir disk shared
cat >etc/fstab <<END
/dev/vda  /        ext4  errors=remount-ro 0 0
/dev/vdb  /disk    ext4  x-systemd.device-timeout=15min 0 0
shared    /shared  9p    trans=virtio,msize=524288 0 0
END
echo 'source /disk/interfaces' >>etc/network/interfaces
cat >etc/tmpfiles.d/lab.conf <<END
C /etc/hosts 0644 - - - /disk/hosts
C /root/.ssh/authorized_keys 0600 - - - /disk/ssh/authorized
END
rm -f etc/{hosts,hostname,resolv.conf} etc/apt/sources.list etc/apt/sources.list.d/*
echo 'nameserver 127.0.0.1' >etc/resolv.conf
: >etc/machine-id
# The kernel would omit AppArmor's denials after a burst of other messages.
echo 'kernel.printk_ratelimit = 0' >etc/sysctl.d/lab.conf
# The test enables the firewall later.
systemctl --root=. --quiet disable firewalld

# The emulated hosts would miss DRBD's default timeouts.
sed -i 's/^\tnet {$/& timeout 100; ping-timeout 50; connect-int 5;/' etc/drbd.d/global_common.conf
# apt has chosen this mail server instead of the omitted one.
DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 chroot . apt-get --yes purge 'sendmail*' 'postfix*'
# These profiles are for programs that are not installed, and compiling them would delay each boot.
grep -ls 'flags=(unconfined)' etc/apparmor.d/* | xargs rm -f etc/apparmor.d/{sbuild*,Xorg,plasmashell,transmission}

# QEMU loads the initramfs from outside the disk, so an update on the host would take minutes and have no effect.
printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic >>etc/initramfs-tools/modules
TMPDIR=/tmp chroot . update-initramfs -u
sed -i 's/^update_initramfs=.*/update_initramfs=no/' etc/initramfs-tools/update-initramfs.conf
# systemd would otherwise rebuild its caches at the first boot.
touch etc/.updated var/.updated
